// Hides status requests and their polls. Clients, health checks and the status page repeat them to see who is up.
import type { PositionMessage, PositionRequestMessage } from "../../node/protocol/messages.ts";
import type { ClientRequest, ClientResponse } from "../../node/protocol/requests.ts";

/** How many probes and polls are remembered. A probe that the node drops gets no response, which would remove it. */
const MAX_REMEMBERED = 256;
/** A peer's polls form a series while they are at most this far apart. The status page causes one each second. */
const SERIES_GAP_MS = 2500;
/** Enough for a `status` and two reads in quick succession. */
const SHOWN_PER_SERIES = 3;

export class ProbeFilter {
  /** The unanswered probes by request ID, and whether their poll is still to begin. */
  readonly #probes = new Map<string, boolean>();
  /** This node's latest polls by number, and whether they serve a probe. */
  readonly #polls = new Map<number, boolean>();
  /** By peer, how many polls it has sent in a series, and when the last one came. */
  readonly #series = new Map<string, { readonly count: number; readonly atMs: number }>();

  constructor(private readonly now: () => number) {}

  hidesCall(call: ClientRequest | ClientResponse): boolean {
    if (!("operation" in call)) return this.#probes.delete(call.requestId) || call.result === "status";
    if (call.operation === "status" && !call.reach) return true;
    // `QuorumMonitor` makes this read to test for a quorum.
    const isEmptyRead = call.operation === "list" && call.key === "" && !call.prefix && call.keysOnly;
    if (call.operation !== "status" && !isEmptyRead) return false;
    if (!this.#probes.has(call.requestId)) remember(this.#probes, call.requestId, true);
    return true;
  }

  /** For a poll of this node, and for the answers. A probe begins its poll at once, so the next new poll is taken for it. */
  hidesOwnPoll({ type, poll }: PositionRequestMessage | PositionMessage): boolean {
    if (type === "position_request" && poll !== 0 && !this.#polls.has(poll)) {
      const requestId = this.#probes.keys().find((id) => this.#probes.get(id));
      if (requestId !== undefined) this.#probes.set(requestId, false);
      remember(this.#polls, poll, requestId !== undefined);
    }
    return this.#polls.get(poll) === true;
  }

  /** For a peer's poll, and for the answer. A poll does not say whether it serves a read, so only repetition hides it. */
  hidesPeerPoll(peer: string, { type, poll }: PositionRequestMessage | PositionMessage): boolean {
    // Poll 0 that is no heartbeat hands the lease over.
    if (poll === 0) return false;
    const { count = 0, atMs = -Infinity } = this.#series.get(peer) ?? {};
    if (type === "position_request") {
      this.#series.set(peer, { count: this.now() - atMs > SERIES_GAP_MS ? 1 : count + 1, atMs: this.now() });
    }
    return (this.#series.get(peer)?.count ?? 0) > SHOWN_PER_SERIES;
  }

  /** Call this when a decision is printed. The next answers tell something new. */
  endSeries(): void {
    this.#series.clear();
  }
}

function remember<K>(map: Map<K, boolean>, key: K, value: boolean): void {
  if (map.set(key, value).size > MAX_REMEMBERED) map.delete(map.keys().next().value!);
}
