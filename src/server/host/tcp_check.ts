import { formatAddress } from "../../system/net/addresses.ts";
import { isOutOfDescriptors, osReason } from "../../system/platform/errors.ts";
import { platform } from "../../system/platform/platform.ts";
import type { StatusResult } from "../../protocol/requests.ts";
import { dropsLargePackets } from "./packet_size_check.ts";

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
