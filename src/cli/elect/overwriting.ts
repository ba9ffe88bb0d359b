// Warns when the key of an election seems to hold somebody's data.
import type { ClaimRead } from "../../client/leases/claim.ts";
import type { ValueCalls } from "../../client/same_cluster.ts";
import type { Log } from "../../jobs/contender.ts";
import { parseRecord } from "../../jobs/record.ts";
import { excerptOf } from "../../state/limits.ts";
import { commandLine, type StartOptions } from "../diagnosis/findings.ts";

/** Returns the warning about a value, or `null` if it needs none. */
type Warning = (value: string, found: ClaimRead) => string | null;

/** Warns at the first read of such a value. The takeover waits for a TTL, so the user can still stop it. */
export function warningOfData(calls: ValueCalls, own: string, log: Log, warning: Warning): ValueCalls {
  let hasWarned = false;
  return {
    propose: calls.propose,
    async get(options) {
      const found = await calls.get(options);
      const value = found.outcome === "value" ? found.value : null;
      if (hasWarned || value === null || value === own || parseRecord(value) !== null) return found;
      const text = warning(value, found);
      hasWarned = text !== null;
      if (hasWarned) log(`warning: ${text}`, true);
      return found;
    },
  };
}

/** Without `--key` the lease shares the unnamed value with `paxos propose`. */
export function unnamedValueWarning(value: string): string {
  const shown = JSON.stringify(value.length > 100 ? excerptOf(value) : value);
  return `without --key, elect replaces the unnamed value ${shown} unless another elect renews it; to keep it, add the same --key on all hosts`;
}

/** A service before release 0.4 stores a plain value too. `target` has the key, and the options that reach the cluster. */
export function keyWarning(target: StartOptions, isJob: boolean): Warning {
  return (_value, { unclaimedRevision: revision }) => {
    if (revision === undefined) return null;
    // A rollback refuses to replace the record of a job.
    const undo = [...isJob ? ["kv del"] : [], `kv rollback --revision ${revision}`];
    return "--key holds an ordinary value, which elect will overwrite unless another elect renews it. To keep it, " +
      "stop elect now and choose another key. To get it back later, while it is in the history, run: " +
      undo.map((words) => commandLine(words, target)).join("; ");
  };
}
