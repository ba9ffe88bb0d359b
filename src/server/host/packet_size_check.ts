// Detects a path that drops large packets without an ICMP error (RFC 2923, section 2.1).
import { platform } from "../../system/platform/platform.ts";
import { within } from "../../system/platform/within.ts";

/** These fit into the smallest MTU of IPv6, and exceed that of Ethernet. */
const SMALL_BYTES = 1000;
const LARGE_BYTES = 2000;
/** If one large probe arrives within this time, no more connections are opened. */
const FIRST_PROBE_MS = 100;
/** Number of further probes of each size. Random loss hardly spares all of one size and hits all of the other. */
const PROBES = 4;
/** How much longer than the small probes the large ones get at least, so that TCP can retransmit them. */
const MIN_LEAD_MS = 500;

/** Returns whether, until the signal, all small probes have reached the node at this address, and no large one. */
export async function dropsLargePackets(address: Deno.NetAddr, signal: AbortSignal): Promise<boolean> {
  const first = probe(address, LARGE_BYTES, signal);
  if (await within(FIRST_PROBE_MS, first) !== undefined) return false;
  const probes = (bytes: number) => Array.from({ length: PROBES }, () => probe(address, bytes, signal));
  const large = [first, ...probes(LARGE_BYTES)];
  let smallArrivedAtMs = Infinity;
  Promise.all(probes(SMALL_BYTES)).then((results) => {
    if (results.every((result) => result === "arrived")) smallArrivedAtMs = performance.now();
  });
  if (await Promise.race(large) !== "stuck" || performance.now() - smallArrivedAtMs < MIN_LEAD_MS) return false;
  return (await Promise.all(large)).every((result) => result === "stuck");
}

/**
 * Sends empty lines, and ends the stream. A node ignores them without asking for a secret, and closes the connection
 * once it has read them all.
 */
async function probe(
  address: Deno.NetAddr,
  bytes: number,
  shared: AbortSignal,
): Promise<"arrived" | "stuck" | "failed"> {
  // Node.js warns of many listeners on one signal.
  const signal = AbortSignal.any([shared]);
  const stream = await platform.connect(address, signal).catch(() => null);
  if (stream === null) return "failed";
  signal.addEventListener("abort", () => stream.close());
  try {
    signal.throwIfAborted();
    await stream.write(new Uint8Array(bytes).fill(0x0a));
    await stream.closeWrite?.();
    for await (const _ of stream.input) break;
    return signal.aborted ? "stuck" : "arrived";
  } catch {
    return signal.aborted ? "stuck" : "failed";
  } finally {
    stream.close();
  }
}
