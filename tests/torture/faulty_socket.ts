// Injects loss, duplication, delay and partitions at a real node's socket.
import type { DatagramSocket } from "../../src/system/net/datagram_socket.ts";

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

/** Calls `send` not at all, once or twice, and possibly later. Its failures count as loss. */
export function sendWithFaults(faults: Faults, port: number, send: () => Promise<unknown>): void {
  const { loss, duplication, delayMs, cuts } = faults;
  if (cuts.includes(port) || Math.random() < loss) return;
  const sendCopy = () => void send().catch(() => {});
  for (let copies = Math.random() < duplication ? 2 : 1; copies > 0; copies--) {
    if (delayMs === 0) sendCopy();
    else setTimeout(sendCopy, Math.random() * delayMs);
  }
}

/** A slow disk blocks the whole process before the step's messages are sent. */
export function delaySave({ saveMs }: Faults): void {
  if (saveMs > 0) Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, saveMs);
}

export class FaultySocket implements DatagramSocket {
  readonly addr: Deno.Addr;
  readonly socket: DatagramSocket;
  readonly faults: Faults;

  /** `faults` may change at any time. */
  constructor(socket: DatagramSocket, faults: Faults) {
    this.socket = socket;
    this.faults = faults;
    this.addr = socket.addr;
  }

  send(bytes: Uint8Array, to: Deno.Addr): Promise<number> {
    sendWithFaults(this.faults, (to as Deno.NetAddr).port, () => this.socket.send(bytes, to));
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
