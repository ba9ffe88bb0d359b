import { formatAddress } from "../../system/net/addresses.ts";
import { isOutOfDescriptors, osReason } from "../../system/platform/errors.ts";
import { platform } from "../../system/platform/platform.ts";
import type { StatusResult } from "../../protocol/requests.ts";
import { within } from "../../system/platform/within.ts";

/** Allows for one lost SYN, which is repeated after a second. */
export const TCP_TIMEOUT_MS = 1300;
/** How long the results of a test are reported. This also limits the rate at which clients can cause connections. */
export const TCP_RESULT_MS = 1000;

type Link = NonNullable<StatusResult["tcp"]>["links"][number];

/**
 * Tests whether this node can connect to its peers, and send them large packets. It opens new connections, because an
 * existing one may predate a firewall.
 */
export class TcpCheck {
  readonly #links = new Map<string, Link>();
  #attempts = new AbortController();
  #expiresAtMs = -Infinity;

  constructor(private readonly addressesOf: (peer: string) => readonly Deno.NetAddr[]) {}

  /** Returns the results so far. Begins a test unless there is a recent one. */
  report(peers: readonly string[]): Link[] {
    if (performance.now() >= this.#expiresAtMs) this.testAll(peers);
    return [...this.#links.values()];
  }

  close(): void {
    this.#attempts.abort();
  }

  /** Runs a test to its end. */
  async testAll(peers: readonly string[]): Promise<Link[]> {
    this.#links.clear();
    this.#expiresAtMs = Infinity;
    this.#attempts = new AbortController();
    const stopTimer = platform.startTimer(TCP_TIMEOUT_MS, () => this.#attempts.abort());
    await Promise.all(peers.map((name) => this.#test(name, this.#attempts.signal)));
    stopTimer();
    // A peer that has answered on one address may have others that hang.
    this.#attempts.abort();
    this.#expiresAtMs = performance.now() + TCP_RESULT_MS;
    return [...this.#links.values()];
  }

  async #test(name: string, signal: AbortSignal): Promise<void> {
    const addresses = this.addressesOf(name);
    if (addresses.length === 0) return;
    // Report the last address, which is the configured one that operators know. The first is where datagrams come from,
    // perhaps a NAT.
    const link = { name, address: formatAddress(addresses.at(-1)!) };
    this.#links.set(name, { ...link, connects: null });
    try {
      const reached = await Promise.any(addresses.map(async (address) => {
        const stream = await platform.connect(address, signal);
        stream.close();
        return stream;
      }));
      const drops = reached.closeWrite !== undefined && await dropsLargePackets(reached.address, signal);
      this.#links.set(name, { ...link, connects: true, ...(drops && { dropsLargePackets: true }) });
    } catch (failure) {
      const { errors } = failure as AggregateError;
      // Running out of file descriptors says nothing about the network.
      if (errors.some((error) => isOutOfDescriptors(error))) return void this.#links.delete(name);
      const reason = signal.aborted ? `no answer in ${TCP_TIMEOUT_MS / 1000} s` : osReason(errors.at(-1));
      this.#links.set(name, { ...link, connects: false, reason });
    }
  }
}

// Detects a path that drops large packets without an ICMP error (RFC 2923, section 2.1).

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
