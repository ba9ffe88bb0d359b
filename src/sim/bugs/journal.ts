// Planted bugs in the journal and its checkpoints.
import { Checkpoints } from "../../node/log/checkpoints.ts";
import type { Segment } from "../../node/log/files.ts";
import { Journal, type LoggedNode } from "../../node/log/journal.ts";
import { JournalScan } from "../../node/log/journal_scan.ts";
import type { Weighed } from "../../node/log/segment_source.ts";
import type { SegmentWriter } from "../../node/log/segment_writer.ts";
import type { NodeState } from "../../node/node_state.ts";
import type { Contents } from "../../store/rows/contents.ts";
import type { Subject } from "../storms/subject.ts";
import { Host } from "../world/host.ts";
import { SimLogFiles } from "../world/log_files.ts";
import { type BugDefinition, PLAIN, SOURCES, withChange } from "./bug.ts";

export const WITH_LOG: Subject = { ...PLAIN, faults: ["log"] };

const PROTOCOL_AWARE = "Alagappan and others, Protocol-Aware Recovery for Consensus-Based Storage, FAST 2018";

/** Plants a bug that shows as an error at a restart, when the node finds a wrong digest or a missing file. */
function unreadable(hostClass: typeof Host, subject: Subject = WITH_LOG): Omit<BugDefinition, "name" | "rule"> {
  return { ruleRef: "S11", ...withChange({ hostClass }, subject), kinds: ["error"] };
}

/** Plants a bug with which a node restarts without a promise or a vote that others have seen. */
function forgetful(hostClass: typeof Host): Omit<BugDefinition, "name" | "rule" | "ruleRef"> {
  return { ...withChange({ hostClass }, WITH_LOG), kinds: ["promises", "agreement", "proposals", "chain"] };
}

function hostWithJournal(Kind: typeof Journal): typeof Host {
  return class extends Host {
    protected override get journalClass(): typeof Journal {
      return Kind;
    }
  };
}

function hostWithCheckpoints(Kind: typeof Checkpoints): typeof Host {
  return hostWithJournal(
    class extends Journal {
      protected override createCheckpoints(node: LoggedNode, writer: SegmentWriter): Checkpoints {
        return new Kind(node, writer);
      }
    },
  );
}

function hostWithFiles(Kind: typeof SimLogFiles): typeof Host {
  return class extends Host {
    protected override get filesClass(): typeof SimLogFiles {
      return Kind;
    }
  };
}

/** Reports a record as durable when its write begins. The next write completes it. */
class SkipsRecordSync extends SimLogFiles {
  override append(text: string, done: (bytes: number) => void): void {
    this.disk.complete();
    super.append(text, () => {});
    done(text.length);
  }

  override replaceStateFile(state: NodeState, done: () => void): void {
    this.disk.complete();
    super.replaceStateFile(state, done);
  }
}

/** The same for a segment. */
class SkipsSegmentSync extends SimLogFiles {
  override write(directory: string, name: string, segment: Segment, copies: number, done: (error: null) => void): void {
    if (this.isWriting) this.complete();
    super.write(directory, name, segment, copies, () => {});
    done(null);
  }
}

/** Takes the first unreadable record for the end of the journal. */
class DropsDamagedRecords extends SimLogFiles {
  protected override get scanClass(): typeof JournalScan {
    return class extends JournalScan {
      protected override isEnd(): boolean {
        return true;
      }
    };
  }
}

class WritesOneCopy extends SimLogFiles {
  protected override copiesFor(): number {
    return 1;
  }
}

class DropsHistory extends Checkpoints {
  protected override historyToKeep(_: Contents, instanceNumber: number): { changes: Weighed[]; historyFrom: number } {
    return { changes: [], historyFrom: instanceNumber };
  }
}

class DeletesBeforeSave extends Journal {
  protected override replaceAndDelete(state: NodeState, obsolete: readonly string[], finished: () => void): void {
    for (const name of obsolete) this.files.remove(this.directory, name);
    super.replaceAndDelete(state, [], finished);
  }
}

export const JOURNAL_BUGS: readonly BugDefinition[] = [
  {
    name: "reply-before-sync",
    rule: "a record of the journal is durable before any message reveals it",
    ruleRef: "S1",
    source: SOURCES.storage,
    ...forgetful(hostWithFiles(SkipsRecordSync)),
  },
  {
    name: "damaged-vote-dropped",
    rule: "only a record with a sector that was never written counts as torn",
    ruleRef: "S6",
    source: PROTOCOL_AWARE,
    ...forgetful(hostWithFiles(DropsDamagedRecords)),
  },
  {
    name: "one-copy-without-peers",
    rule: "a node whose peers cannot readmit it writes two copies, so one damaged copy loses nothing",
    source: PROTOCOL_AWARE,
    ...unreadable(hostWithFiles(WritesOneCopy), { ...WITH_LOG, nodes: 2 }),
    ruleRef: "S10",
  },
  {
    name: "restart-shortens-history",
    rule: "a checkpoint has the changes in the history",
    ...unreadable(hostWithCheckpoints(DropsHistory)),
    ruleRef: "C10",
    kinds: ["liveness"],
  },
  {
    name: "delete-before-save",
    rule: "a file is deleted only after a state file that does not need it is durable",
    ...unreadable(hostWithJournal(DeletesBeforeSave)),
  },
  {
    name: "segment-unsynced",
    rule: "a state file names only durable segments",
    ...unreadable(hostWithFiles(SkipsSegmentSync)),
  },
];
