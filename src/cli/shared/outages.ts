// What long-running commands do while no quorum answers.
import type { ClientOptions, PaxosClient } from "../../client/client.ts";
import { outageText } from "../../client/outages.ts";
import { duration } from "./arguments.ts";
import { escapeForTerminal } from "./escape.ts";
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

/** Notes on standard error when an outage begins, lasts and ends, until the result is disposed. */
export function noteOutages(client: PaxosClient, terminal: Terminal, node?: string): Disposable {
  let notedMs: number | null = null;
  const stop = client.outages.observe(node, (outageMs, cause) => {
    // The command exits with that reason.
    if (cause?.isFinal) return;
    if (outageMs === null) {
      if (notedMs !== null) terminal.note("a quorum answers again");
      notedMs = null;
    } else if (notedMs === null ? outageMs > 0 : outageMs >= notedMs + REMINDER_MS) {
      // One failed check, which reports 0, may be a restart.
      notedMs = outageMs;
      terminal.note(escapeForTerminal(`still waiting: ${outageText(outageMs, node, cause)}`));
    }
  });
  return { [Symbol.dispose]: stop };
}
