// What long-running commands do while no quorum answers.
import type { ClientOptions, PaxosClient } from "../../client/client.ts";
import { outageText } from "../../client/calls/outages.ts";
import { osCode } from "../../system/platform/errors.ts";
import { sleep } from "../../system/platform/steady_timers.ts";
import { duration } from "./arguments.ts";
import { type ClientContext, withClient } from "./cluster.ts";
import { type Connection, EXIT } from "./command.ts";
import { escapeForTerminal } from "../../system/platform/escape.ts";
import type { Terminal } from "./terminal.ts";

export const MAX_OUTAGE = {
  "max-outage TIME": "fail after this long without a quorum (default: no limit)",
} as const;

const MAX_OUTAGE_SECONDS = 366 * 86_400;
const REMINDER_MS = 600_000;
const DNS_RETRY_MS = 1000;

/** Converts the value of `--max-outage` to the client's option. */
export function outageLimit(time: string | undefined): Pick<ClientOptions, "maxOutageMs"> {
  return time === undefined ? {} : { maxOutageMs: duration("--max-outage", time, 1, MAX_OUTAGE_SECONDS) };
}

/**
 * Like `withClient`, for a command that runs until `signal` aborts. Such a command often starts at boot, before DNS
 * works, so it waits for DNS as long as for a quorum. If the name server denies the names, it still fails at once.
 */
export async function withLongRunningClient(
  terminal: Terminal,
  given: Connection,
  use: (client: PaxosClient, context: ClientContext) => Promise<number>,
  { signal, ...limit }: Pick<ClientOptions, "maxOutageMs"> & { readonly signal: AbortSignal },
): Promise<number> {
  const deadlineMs = performance.now() + (limit.maxOutageMs ?? Infinity);
  for (let attempt = 1; !signal.aborted; attempt++) {
    try {
      return await withClient(terminal, given, use, limit);
    } catch (error) {
      // Only opening the client throws this. An open client treats a node without an address as down.
      if (osCode(Object(error).cause) !== "EAI_AGAIN" || performance.now() >= deadlineMs) throw error;
    }
    if (attempt === 1) terminal.note("still waiting: no node's host name resolves yet; check the name server");
    await sleep(DNS_RETRY_MS);
  }
  return EXIT.done;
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
