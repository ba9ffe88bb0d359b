// Injects loss, duplication, delay and partitions at a real node's socket.
import type { DatagramSocket } from "../../src/net/datagram_socket.ts";

/** One node's network and disk faults. */
export interface Faults {
  /** Probability of dropping a datagram, applied on both send and receive. */
  loss: number;
  /** Probability of sending a datagram twice. */
  duplication: number;
  /** Maximum random delay per datagram, which also reorders them. */
  delayMs: number;
  /** Destination ports to which all datagrams are dropped. */
  cuts: readonly number[];
  /** Extra latency of each save. */
  saveMs: number;
}

export const NO_FAULTS: Faults = { loss: 0, duplication: 0, delayMs: 0, cuts: [], saveMs: 0 };

export class FaultySocket implements DatagramSocket {
  readonly addr: Deno.Addr;

  /** `faults` may change at any time. */
  constructor(readonly socket: DatagramSocket, readonly faults: Faults) {
    this.addr = socket.addr;
  }

  send(bytes: Uint8Array, to: Deno.Addr): Promise<number> {
    const { loss, duplication, delayMs, cuts } = this.faults;
    if (cuts.includes((to as Deno.NetAddr).port) || Math.random() < loss) return Promise.resolve(bytes.length);
    for (let copies = Math.random() < duplication ? 2 : 1; copies > 0; copies--) {
      const send = () => void this.socket.send(bytes, to).catch(() => {});
      if (delayMs === 0) send();
      else setTimeout(send, Math.random() * delayMs);
    }
    return Promise.resolve(bytes.length);
  }

  async receive(buffer?: Uint8Array): Promise<[Uint8Array, Deno.Addr]> {
    while (true) {
      const datagram = await this.socket.receive(buffer);
      if (Math.random() >= this.faults.loss) return datagram;
    }
  }

  close(): void {
    this.socket.close();
  }
}
