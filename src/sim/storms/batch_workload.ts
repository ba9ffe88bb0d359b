import { Random } from "../../machine/define/random.ts";
import { type ClientRequest, OPEN_ID } from "../../protocol/requests.ts";
import { batchCommand } from "../../machine/run/call.ts";
import type { BatchCommand, EarlierUpdate } from "../../store/operations.ts";
import { fnv1a } from "../../common/hash.ts";
import { MAX_BATCH_BYTES } from "../../store/limits.ts";
import { valueBytes } from "../../store/sizes.ts";
import { NODE_TIMEOUT_MS } from "../world/client.ts";
import type { Datagram } from "../world/datagram.ts";
import type { Planned } from "../world/events.ts";
import type { World } from "../world/world.ts";
import type { Subject } from "./subject.ts";

/** The share of commands that are sent in a batch, and of outcomes that a query follows. */
const SHARE = 0.4;
const RESEND_DELAYS_MS = [400, 1200];
/** Every state machine answers these. Its own queries may need arguments, which it has no sampler for. */
const BUILT_IN_QUERIES = ['[".timers",{}]', '[".timers",{"state":"failed"}]'];
/** `OPEN_ID` makes the response name its cluster. */
const ID_PREFIX = `${OPEN_ID}batch`;

export function sendsBatches(subject: Subject): boolean {
  return (!subject.bare || subject.batchedQueries !== undefined) && subject.createMachine !== undefined;
}

export function isOfBatchWorkload({ requestId }: { readonly requestId: string }): boolean {
  return requestId.startsWith(ID_PREFIX);
}

/** Sends batches of commands, batches of queries, and queries with `atLeast`. `BatchedReadChecker` judges the reads. */
export class BatchWorkload {
  readonly #random: Random;
  readonly #queries: readonly string[];
  #requests = 0;
  #lastBatch: EarlierUpdate | undefined;
  readonly #unanswered = new Set<string>();

  constructor(
    readonly world: World,
    { batchedQueries = [] }: Subject,
    seed: number,
    readonly schedule: (atMs: number, item: Planned) => void,
  ) {
    this.#random = new Random(seed, 158);
    this.#queries = [...BUILT_IN_QUERIES, ...batchedQueries];
  }

  /** May send a batch in place of a client's command. Returns whether it did. */
  replacesCommand(name: string, atMs: number, sample: () => string): boolean {
    const random = this.#random;
    if (!this.#takesBatches(name) || !random.chance(SHARE)) return false;
    const node = this.world.hosts.get(name)!.node!;
    const batch = Array.from({ length: 2 + random.below(3) }, sample).map((call): BatchCommand =>
      // Equal commands share a key, so that some get a kept answer.
      random.chance(0.5) ? [call, `k${fnv1a(call)}`] : [call]
    );
    if (valueBytes(batch) > MAX_BATCH_BYTES) return false;
    const requestId = ID_PREFIX + ++this.#requests;
    const value = batchCommand(String(this.#requests));
    const update = { value, batch, session: [node.instanceNumber, `b${this.#requests}`, 1] as const };
    // The last batch may be on its way, cut short, or lost.
    const order = this.#lastBatch && this.#requests % 3 === 0 && { after: this.#lastBatch };
    const request: ClientRequest = { operation: "propose", requestId, update, timeoutMs: NODE_TIMEOUT_MS, ...order };
    this.#lastBatch = { session: update.session, commands: batch.length };
    this.#unanswered.add(requestId);
    this.#send(atMs, request, name);
    for (const delayMs of RESEND_DELAYS_MS) {
      this.schedule(atMs + delayMs, () => this.#unanswered.has(requestId) && this.#send(atMs + delayMs, request));
    }
    return true;
  }

  /** Queries follow an outcome at once, because that is when some nodes still lack its instance. */
  observe({ content }: Datagram): void {
    const random = this.#random;
    for (const response of content.kind === "responses" ? content.responses : []) {
      if (response.result !== "proposed" || response.outcome !== "chosen") continue;
      this.#unanswered.delete(response.requestId);
      if (!this.#takesBatches(response.node) || !random.chance(SHARE)) continue;
      const batch = Array.from({ length: 2 + random.below(2) }, () => random.pick(this.#queries));
      const atLeast = response.instanceNumber!;
      this.#send(this.world.nowMs, {
        ...{ operation: "get", requestId: ID_PREFIX + ++this.#requests, local: false, timeoutMs: NODE_TIMEOUT_MS },
        ...random.pick([{ batch }, { batch }, { batch, atLeast }, { key: batch[0]!, atLeast }]),
      });
    }
  }

  #takesBatches(name: string): boolean {
    const node = this.world.hosts.get(name)?.node;
    return !!node?.execution.runtime?.queries;
  }

  /** This follows no redirects, so commands go to the master. */
  #send(atMs: number, request: ClientRequest, name = this.#random.pick([...this.world.hosts.keys()])): void {
    const master = [...this.world.hosts.values()].find(({ node }) => request.operation === "propose" && node?.isMaster);
    this.schedule(atMs, { kind: "request", node: master?.name ?? name, request });
  }
}
