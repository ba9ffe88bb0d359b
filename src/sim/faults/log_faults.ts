// The fault `log`: nodes crash or lose their disks in a stream of writes, which segments and transfers must keep up
// with.
import type { Random } from "../../machine/define/random.ts";
import type { Plan, Span } from "./fault_profile.ts";

const STREAMS = 2;
const WRITES = 20;
/** A network with at least this latency gets a further stream of writes. */
const SLOW_DELAY_MS = 10;
/** The number of writes in a slow network's further stream. */
const QUEUED_WRITES = 80;

/** Returns the times of the writes, and the faults among them. `delayMs` is a typical latency. */
export function drawLogFaults(
  random: Random,
  nodes: readonly string[],
  { fromMs, stormMs }: Span,
  delayMs: number,
): { readonly writesAtMs: readonly number[]; readonly faults: Plan["faults"] } {
  const writesAtMs: number[] = [];
  const faults: Plan["faults"][number][] = [];
  for (let stream = 0; stream < STREAMS; stream++) {
    const beginMs = random.between(fromMs, stormMs);
    const lastsMs = WRITES * delayMs * random.pick([2, 6]);
    const during = (share: number) => beginMs + random.between(0, share * lastsMs);
    for (let write = 0; write < WRITES; write++) writesAtMs.push(during(1));
    for (const kind of ["wipe", "crash", "crash"] as const) {
      const fault = { kind, names: [random.pick(nodes)], forMs: delayMs * random.pick([1, 20]) };
      faults.push({ atMs: during(kind === "wipe" ? 0.5 : 1), fault });
    }
  }
  if (delayMs < SLOW_DELAY_MS) return { writesAtMs, faults };
  // Entries grow only after a queue has lasted for several round trips. The crash then hits a grown one.
  const beginMs = random.between(fromMs, (fromMs + stormMs) / 2);
  const lastsMs = QUEUED_WRITES * delayMs;
  for (let write = 0; write < QUEUED_WRITES; write++) writesAtMs.push(beginMs + random.between(0, lastsMs));
  const fault = { kind: "crash", names: [random.pick(nodes)], forMs: 20 * delayMs } as const;
  faults.push({ atMs: beginMs + random.between(0.5, 1) * lastsMs, fault });
  return { writesAtMs, faults };
}
