// The fault `links`: uplinks have a bandwidth and a queue, a firewall blocks TCP for a while, and some values are
// large.
import { Random } from "../../machine/define/random.ts";
import { Bandwidth } from "../world/bandwidth.ts";
import { NODE_TIMEOUT_MS } from "../world/client.ts";
import type { Datagram } from "../world/datagram.ts";
import type { World } from "../world/world.ts";
import type { Span } from "./fault_profile.ts";
import type { Planned } from "../world/events.ts";

const WRITES = 8;
/**
 * Value sizes that cover the three ways to travel: in a plain accept, in a streamed accept, and ahead of the accept.
 * None fits in the tiny store of the fault `store`, so none can fill it.
 */
const VALUE_UNITS = [2100, 3500, 3500, 20_000, 20_000, 70_000];
/** Texts to pad values with. They test that chunks survive JSON escapes and a cut through a surrogate pair. */
const FILLERS = ["x", "x", 'ab"\\`^cd', "abcdef€😀"];

export class SlowLinks {
  readonly #random: Random;
  readonly #bandwidth: Bandwidth;
  readonly #blockedMs: readonly [from: number, to: number];
  #writes = 0;

  constructor(
    private readonly world: World,
    seed: number,
    stormMs: number,
    private readonly schedule: (atMs: number, item: Planned) => void,
  ) {
    const random = this.#random = new Random(seed, 110);
    this.#bandwidth = new Bandwidth(random.pick([125, 625, 12_500]), random.pick([20, 200, 2000]));
    const fromMs = random.pick([0, random.between(0, stormMs), Infinity, Infinity]);
    this.#blockedMs = [fromMs, fromMs + random.between(0, stormMs)];
  }

  plan({ fromMs, stormMs }: Span): void {
    const random = this.#random;
    const burstsMs = [0, 1, 2].map(() => random.between(fromMs, stormMs));
    for (let write = 0; write < WRITES; write++) {
      const atMs = random.pick(burstsMs) + random.wait(50);
      this.schedule(atMs, () => this.#write(atMs));
    }
  }

  /** Sends a write to one node, and perhaps retries it at another. */
  #write(atMs: number): void {
    const random = this.#random;
    const nodes = [...this.world.hosts.values()].flatMap(({ node }) => node ?? []);
    if (nodes.length === 0) return;
    const { name, instanceNumber } = nodes.find(({ isMaster }) => isMaster) ?? random.pick(nodes);
    const requestId = `+large${++this.#writes}`;
    const value = requestId.padEnd(random.pick(VALUE_UNITS), random.pick(FILLERS)).toWellFormed();
    const update = { key: "large", value, session: [instanceNumber, requestId, 1] } as const;
    const request = { operation: "propose", requestId, update, timeoutMs: NODE_TIMEOUT_MS } as const;
    this.schedule(atMs, { kind: "request", node: name, request });
    if (random.chance(0.5)) return;
    this.schedule(atMs + random.wait(500), { kind: "request", node: random.pick(nodes).name, request });
  }

  /** Returns how long a datagram waits for its uplink; `null` if it is lost. */
  delayMs(datagram: Datagram): number | null {
    const { nowMs } = this.world;
    this.#bandwidth.blocksTcp = nowMs >= this.#blockedMs[0] && nowMs < this.#blockedMs[1];
    return this.#bandwidth.delayOf(datagram, nowMs);
  }
}
