// Loopback ports for tests that run concurrently.

/** Below the ephemeral range, so that binding port 0 never takes one of them. */
const [FIRST, COUNT] = [20_000, 10_000];

/** Ports that no other test gets until disposal, even while the node that uses them is down. */
export class ReservedPorts implements Disposable {
  readonly ports: readonly number[];
  readonly #held: readonly { close(): void }[];

  /** Binds the same port numbers in the other protocol, which acts as a lock between test processes. */
  constructor(count: number, protocol: "udp" | "tcp" = "udp") {
    const [use, hold] = protocol === "udp" ? [bindUdp, bindTcp] : [bindTcp, bindUdp];
    const found: [port: number, held: { close(): void }][] = [];
    while (found.length < count) {
      const port = FIRST + Math.floor(Math.random() * COUNT);
      const held = hold(port);
      const tried = held && use(port);
      tried?.close();
      if (held && tried) found.push([port, held]);
      else held?.close();
    }
    this.ports = found.map(([port]) => port);
    this.#held = found.map(([, held]) => held);
  }

  [Symbol.dispose](): void {
    for (const held of this.#held) held.close();
  }
}

function bindUdp(port: number): { close(): void } | null {
  return unlessTaken(() => Deno.listenDatagram({ transport: "udp", hostname: "127.0.0.1", port }));
}

function bindTcp(port: number): { close(): void } | null {
  return unlessTaken(() => Deno.listen({ hostname: "127.0.0.1", port }));
}

function unlessTaken<T>(bind: () => T): T | null {
  try {
    return bind();
  } catch (error) {
    if (error instanceof Deno.errors.AddrInUse) return null;
    throw error;
  }
}
