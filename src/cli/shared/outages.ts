// What long-running commands do while no quorum answers.
import type { ClientOptions, PaxosClient } from "../../client/client.ts";
import { outageText } from "../../client/calls/outages.ts";
import { duration } from "./arguments.ts";
import { escapeForTerminal } from "../../system/platform/escape.ts";
import type { Terminal } from "./terminal.ts";

export const MAX_OUTAGE = {
  "max-outage TIME": "fail after this long without a quorum (default: no limit)",
} as const;

const MAX_OUTAGE_SECONDS = 366 * 86_400;
const REMINDER_MS = 600_000;

/** Converts the value of `--max-outage` to the client's option. */
export function outageLimit(time: string | undefined): Pick<ClientOptions, "maxOutageMs"> {
  return time === undefined ? {} : { maxOutageMs: duration("--max-outage", time, 1, MAX_OUTAGE_SECONDS) };
}

/** Notes on standard error when an outage begins, lasts, gets a new cause and ends, until the result is disposed. */
export function noteOutages(client: PaxosClient, terminal: Terminal, node?: string): Disposable {
  let notedMs: number | null = null;
  const notedCauses = new Set<string>();
  const stop = client.outages.observe(node, (outageMs, cause) => {
    // Print nothing for a final cause, because the command exits with that reason itself.
    if (cause?.isFinal) return;
    if (outageMs === null) {
      if (notedMs !== null) terminal.note("a quorum answers again");
      notedMs = null;
      return notedCauses.clear();
    }
    const hasNewCause = cause !== null && !notedCauses.has(cause.text);
    // Say nothing after the first failed check, which reports 0 ms, because a node may just be restarting.
    if (notedMs === null ? outageMs > 0 : hasNewCause || outageMs >= notedMs + REMINDER_MS) {
      notedMs = outageMs;
      if (cause !== null) notedCauses.add(cause.text);
      terminal.note(escapeForTerminal(`still waiting: ${outageText(outageMs, node, cause)}`));
    }
  });
  return { [Symbol.dispose]: stop };
}
