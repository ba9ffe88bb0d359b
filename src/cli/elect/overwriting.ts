// Warns when the key of an election seems to hold somebody's data.
import type { ValueCalls } from "../../client/same_cluster.ts";
import type { Log } from "../../jobs/contender.ts";
import { parseRecord } from "../../jobs/record.ts";
import { excerptOf } from "../../state/limits.ts";
import { commandLine, type StartOptions } from "../diagnosis/findings.ts";

/** Without `--key` the lease shares the unnamed value with `paxos propose`, so what is stored there may be somebody's data. */
export function warningOfValue(calls: ValueCalls, own: string, log: Log): ValueCalls {
  let hasWarned = false;
  return {
    propose: calls.propose,
    async get(options) {
      const found = await calls.get(options);
      const value = found.outcome === "value" ? found.value : null;
      if (hasWarned || value === null || value === own || parseRecord(value) !== null) return found;
      hasWarned = true;
      const shown = JSON.stringify(value.length > 100 ? excerptOf(value) : value);
      log(
        `warning: without --key, elect replaces the unnamed value ${shown} unless another elect renews it; to keep it, add the same --key on all hosts`,
        true,
      );
      return found;
    },
  };
}

/**
 * A service before release 0.4 stores a plain value too. So this waits until the takeover, and stays silent if it has seen a
 * renewal by then. `target` has the key, and the options that reach the cluster.
 */
export function warningOfKey(calls: ValueCalls, own: string, log: Log, target: StartOptions): ValueCalls {
  let lastValue: string | null = null;
  let data: { readonly instanceNumber: number | null; readonly revision: number } | null = null;
  return {
    async get(options) {
      const found = await calls.get(options);
      if (found.outcome !== "value" || found.unclaimedRevision === undefined) return found;
      const { value, instanceNumber, unclaimedRevision: revision } = found;
      const isHolder = value === own || value === lastValue || parseRecord(value ?? "") !== null;
      data = isHolder ? null : { instanceNumber, revision };
      lastValue = value;
      return found;
    },
    propose(value, options) {
      if (data !== null && options.expectInstance === data.instanceNumber) {
        // A rollback refuses to replace the record of a job, so that is deleted first.
        const undo = ["kv del", `kv rollback --revision ${data.revision}`].map((words) => commandLine(words, target));
        log(
          "warning: elect is overwriting an ordinary value in its --key, unless a service before release 0.4 left it there. " +
            `To get it back while it is in the history, move elect to another key on all hosts, and run: ${
              undo.join("; ")
            }`,
          true,
        );
        data = null;
      }
      return calls.propose(value, options);
    },
  };
}
