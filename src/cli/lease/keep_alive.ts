// Renews a lease for as long as a command runs.
import type { KvClient } from "../../client/client.ts";
import type { OutageCause, OutageMonitor } from "../../client/calls/outages.ts";
import { within } from "../../system/platform/within.ts";
import { ReportedError } from "../../system/platform/errors.ts";
import { escapeForTerminal } from "../../system/platform/escape.ts";
import { failureText } from "../shared/cluster.ts";
import type { Terminal } from "../shared/terminal.ts";

/** Leaves time for a second attempt if a renewal fails. */
const RENEWALS_PER_TTL = 3;
const MAX_INTERVAL_MS = 3_600_000;
/** A lease without a TTL is renewed only to notice its revocation. */
const NO_TTL_INTERVAL_MS = 10_000;

/**
 * Renews a lease until the signal aborts. Returns `false` as soon as the lease has ended. It keeps trying in an outage,
 * which a lease outlasts, and throws if waiting cannot help.
 */
export async function keepAlive(
  { kv, outages }: { readonly kv: Pick<KvClient, "renew">; readonly outages?: Pick<OutageMonitor, "currentCause"> },
  lease: string,
  ttlMs: number | undefined,
  signal: AbortSignal,
  terminal: Terminal,
): Promise<boolean> {
  const intervalMs = ttlMs === undefined ? NO_TTL_INTERVAL_MS : Math.min(ttlMs / RENEWALS_PER_TTL, MAX_INTERVAL_MS);
  const hopeless = new AbortController();
  const ended = AbortSignal.any([signal, hopeless.signal]);
  const notedCauses = new Set<string>();
  const report = (cause: OutageCause | null) => {
    if (cause?.isFinal) return hopeless.abort(new ReportedError(`The lease cannot be renewed: ${cause.text}.`));
    if (cause === null || notedCauses.has(cause.text)) return;
    notedCauses.add(cause.text);
    terminal.note(escapeForTerminal(`still trying: ${cause.text}`));
  };
  let nextMs = performance.now() + intervalMs;
  while (await sleep(nextMs - performance.now(), ended)) {
    nextMs = performance.now() + intervalMs;
    const outcome = await kv.renew(lease);
    if (outcome.outcome === "chosen") {
      notedCauses.clear();
      continue;
    }
    if (outcome.outcome === "not_chosen" && outcome.failure === "no_lease") return false;
    terminal.note(`not renewed: ${failureText(outcome)}`);
    // The check takes a while if a node is down, and must not delay the next renewal.
    outages?.currentCause().then(report);
  }
  if (!signal.aborted) hopeless.signal.throwIfAborted();
  return true;
}

/** Returns `false` if the signal aborts first. */
async function sleep(ms: number, signal: AbortSignal): Promise<boolean> {
  const { promise: aborted, resolve } = Promise.withResolvers<unknown>();
  signal.addEventListener("abort", resolve);
  if (!signal.aborted) await within(ms, aborted);
  signal.removeEventListener("abort", resolve);
  return !signal.aborted;
}
