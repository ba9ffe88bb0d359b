// Planted bugs in the change log on disk.
import { ChangeLog } from "../../node/log/change_log.ts";
import type { LogState, Segment } from "../../node/log/segment.ts";
import { Sweep } from "../../node/log/sweep.ts";
import type { NodeState } from "../../node/node_state.ts";
import type { Cursor, InstanceChanges } from "../../store/rows/changes.ts";
import type { Contents } from "../../store/rows/contents.ts";
import type { Subject } from "../storms/subject.ts";
import { Host } from "../world/host.ts";
import { SimSegments } from "../world/segments.ts";
import { type BugDefinition, PLAIN, withChange } from "./bug.ts";

export const WITH_LOG: Subject = { ...PLAIN, faults: ["log"] };

/**
 * Plants a bug in the host. It shows as an error at a restart, when the node finds a wrong digest or a missing segment.
 */
function bugInHost(hostClass: typeof Host): Omit<BugDefinition, "name" | "rule"> {
  return { ruleRef: "S11", ...withChange({ hostClass }, WITH_LOG), kinds: ["error"] };
}

function hostWith(Log: typeof ChangeLog): typeof Host {
  return class extends Host {
    protected override get changeLogClass(): typeof ChangeLog {
      return Log;
    }
  };
}

function hostWithSweep(Kind: typeof Sweep): typeof Host {
  return hostWith(
    class extends ChangeLog {
      protected override createSweep(contents: Contents, generation: number): Sweep {
        return new Kind(contents, generation, this.node.sizes);
      }
    },
  );
}

/** Leaves the changes of the segment that is being written out of the state file. */
class CutsTailEarly extends Sweep {
  #inFlight = 0;

  override cut(isSaveWaiting: boolean, filled: Cursor | null): Segment | null {
    const segment = super.cut(isSaveWaiting, filled);
    this.#inFlight = segment?.changes.length ?? 0;
    return segment;
  }

  override written(segment: Segment): void {
    this.#inFlight = 0;
    super.written(segment);
  }

  override save(directory: string, instanceNumber: number): readonly [LogState, string[]] {
    const [log, dropped] = super.save(directory, instanceNumber);
    return [{ ...log, tail: log.tail.slice(this.#inFlight) }, dropped];
  }
}

/** Also drops the changes that arrived while the segment was being written. */
class ClearsTail extends Sweep {
  protected override dropFromTail(): void {
    super.dropFromTail(Infinity);
  }
}

class OmitsTombstones extends Sweep {
  protected override append([instanceNumber, changes]: InstanceChanges, weight: number): void {
    super.append([instanceNumber, changes.filter((change) => !Array.isArray(change) || change[1] !== null)], weight);
  }
}

class DropsSegmentsEarly extends Sweep {
  protected override isCovered(segment: { sweeps: number }, now: { sweeps: number }): boolean {
    return now.sweeps > segment.sweeps;
  }
}

class DropsHistory extends Sweep {
  protected override keepsForHistory(): boolean {
    return false;
  }
}

class DeletesBeforeSave extends ChangeLog {
  protected override saveAndDelete(state: NodeState, remove: () => void, done: (error: Error | null) => void): void {
    remove();
    super.saveAndDelete(state, () => {}, done);
  }
}

/** Reports a segment as durable when its write begins. The next write completes it. */
class SkipsSegmentSyncHost extends Host {
  protected override createSegments(began: () => void): SimSegments {
    return new class extends SimSegments {
      override write(directory: string, name: string, segment: Segment, done: (error: Error | null) => void): void {
        if (this.isWriting) this.complete();
        super.write(directory, name, segment, () => {});
        done(null);
      }
    }(began);
  }
}

class SingleSegmentCopyHost extends Host {
  protected override createSegments(began: () => void): SimSegments {
    return new SimSegments(began, 1);
  }
}

export const CHANGE_LOG_BUGS: readonly BugDefinition[] = [
  {
    name: "tail-cut-early",
    rule: "changes leave the state file only when their segment is durable",
    ...bugInHost(hostWithSweep(CutsTailEarly)),
  },
  {
    name: "tail-cleared",
    rule: "changes that arrive while a segment is written stay in the state file",
    ...bugInHost(hostWithSweep(ClearsTail)),
  },
  {
    name: "no-tombstones",
    rule: "the change log records deletions",
    ...bugInHost(hostWithSweep(OmitsTombstones)),
  },
  {
    name: "segment-dropped-early",
    rule: "a segment is dropped only when later pages have covered every key",
    ...bugInHost(hostWithSweep(DropsSegmentsEarly)),
  },
  {
    name: "restart-shortens-history",
    rule: "a segment stays while the history has its changes",
    ...bugInHost(hostWithSweep(DropsHistory)),
    ruleRef: "C10",
    kinds: ["liveness"],
  },
  {
    name: "delete-before-save",
    rule: "a segment is deleted only after a durable save has dropped it",
    ...bugInHost(hostWith(DeletesBeforeSave)),
  },
  {
    name: "segment-unsynced",
    rule: "a saved state names only durable segments",
    ...bugInHost(SkipsSegmentSyncHost),
  },
  {
    name: "one-copy-per-segment",
    rule: "a segment has two copies, so one damaged copy loses nothing",
    ...bugInHost(SingleSegmentCopyHost),
  },
];
