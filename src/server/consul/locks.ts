// Lets a lock take the key of an election whose holder has died. The store refuses to lock the key of any election.
import type { KvStep } from "../../client/client.ts";
import type { Access } from "../http/access/access.ts";
import { revisionOfDeadHolder } from "./elections.ts";
import { commit, type Committed } from "./protocol.ts";

/** Like `commit`. If a dead holder blocks a lock, it tries again with a step that first deletes that key. */
export async function commitWithLocks(access: Access, steps: readonly KvStep[]): Promise<Committed> {
  const outcome = await commit(access, steps);
  if (outcome.outcome === "chosen" || outcome.failure !== "locked") return outcome;
  const index = outcome.failedStep!;
  const { key } = steps[index] as KvStep & { op: "set" };
  const before = steps[index - 1];
  // A lock delay outlasts the deletion.
  if (before?.op === "delete" && before.key === key) return outcome;
  const ifRevision = await revisionOfDeadHolder(access, key);
  if (ifRevision === null) return outcome;
  const again = await commitWithLocks(access, steps.toSpliced(index, 0, { op: "delete", key, ifRevision }));
  if (again.outcome === "chosen" || again.failedStep! < index) return again;
  return again.failedStep === index ? outcome : { ...again, failedStep: again.failedStep! - 1 };
}
