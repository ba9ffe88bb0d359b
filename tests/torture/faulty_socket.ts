// The network between real processes: each node's own socket loses, doubles, delays and cuts off what leaves and what comes.
import type { DatagramSocket } from "../../src/net/datagram_socket.ts";

/** How datagrams and saves fare. */
export interface Faults {
  /** The part of them that is lost, each way. */
  loss: number;
  /** The part of them that leaves twice. */
  duplication: number;
  /** They leave up to so much later, each after a time of its own, so that they overtake each other; in milliseconds. */
  delayMs: number;
  /** To these ports nothing leaves. */
  cuts: readonly number[];
  /** Each save of the node takes so much longer, in milliseconds. */
  saveMs: number;
}

/** Nothing happens to a datagram. */
export const FINE: Faults = { loss: 0, duplication: 0, delayMs: 0, cuts: [], saveMs: 0 };

/** A socket with faults. */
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
