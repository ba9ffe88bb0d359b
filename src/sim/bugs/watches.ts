// Planted bugs in watches from a revision.
import { PlainNode } from "../../mod.ts";
import { ChangeReader } from "../../node/execution/watch/change_reader.ts";
import { Watchers } from "../../node/execution/watchers.ts";
import { type InstanceChanges, isKeyChange } from "../../store/rows/changes.ts";
import { type BugDefinition, PLAIN, withChange } from "./bug.ts";
import { withParts } from "../world/with_parts.ts";

/** Treats the deletions of the oldest instance as compacted already. */
class SkipsOldestDeletion extends ChangeReader {
  protected override *recordsSince(start: number): Iterable<readonly [InstanceChanges]> {
    const oldest = this.node.state.store.history.since(0).next().value?.[0];
    for (const [record] of super.recordsSince(start)) {
      const kept = record[1].map((change) => isKeyChange(change) && change[1] === null ? "forgotten" : change);
      yield [record === oldest ? [record[0], kept] : record];
    }
  }
}

/** Ends a full answer after any change. */
class SplitsTransaction extends ChangeReader {
  protected override mayEndBetween(): boolean {
    return true;
  }
}

/** Answers with whatever its history still has. */
class SilentGap extends ChangeReader {
  protected override reaches(): boolean {
    return true;
  }
}

/** Leaves the watcher of a quiet key at its revision, however much else is written. */
class ReportsNoProgress extends ChangeReader {
  override ageOf(): number {
    return 0;
  }
}

function withReader(Reader: typeof ChangeReader): Omit<BugDefinition, "name" | "rule" | "source"> {
  const nodeClass = withParts(PlainNode, {
    Watchers: class extends Watchers {
      override readonly reader: ChangeReader = new Reader(this.node);
    },
  });
  return {
    ruleRef: "C10",
    kinds: ["linearizability"],
    ...withChange({ nodeClass }, { ...PLAIN, faults: ["log", "store"] }),
  };
}

export const WATCH_BUGS: readonly BugDefinition[] = [
  {
    name: "watch-skips-oldest-deletion",
    rule: "the oldest instance in the history is delivered with its deletions",
    source: "https://github.com/etcd-io/etcd/issues/18089",
    ...withReader(SkipsOldestDeletion),
  },
  {
    name: "watch-splits-transaction",
    rule: "an answer to a watcher ends between two revisions",
    ...withReader(SplitsTransaction),
  },
  {
    name: "silent-gap",
    rule: "a node whose history does not reach back to a watcher's revision says so",
    ...withReader(SilentGap),
  },
  {
    name: "idle-watcher-left-behind",
    rule: "a waiting watcher gets a new revision before its own leaves the history",
    ...withReader(ReportsNoProgress),
    kinds: ["liveness"],
  },
];
