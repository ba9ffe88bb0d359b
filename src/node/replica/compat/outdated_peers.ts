import { type Diagnostic, diagnostic, DIAGNOSTIC_INTERVALS } from "../../protocol/diagnostic.ts";
import type { PeerMessage } from "../../protocol/messages.ts";
import { setBounded } from "../bounded_map.ts";
import type { NodeView } from "../node_view.ts";
import { classifyPoll, CONTROL_PROBE, RELEASE_PROBE } from "../../protocol/positions.ts";
import { isSync } from "../../protocol/sync.ts";
import { answersProbe } from "./protocol_v1.ts";

/** The number of requests to join after which a peer without a heartbeat is probed. The first five take 1.5 seconds. */
const JOINS_BEFORE_PROBE = 6;
/** How many probes a peer must answer, and no `CONTROL_PROBE`, before message loss is an unlikely explanation. */
const ANSWERS_OF_V1 = 5;
/** Maximum number of tracked peers. Without a secret, senders can invent names. */
const MAX_KNOWN = 64;

interface Peer {
  /**
   * The newest protocol version that it supports. Once it has answered `CONTROL_PROBE`, it is `Infinity` until a
   * heartbeat arrives.
   */
  version: number | null;
  joins: number;
  answers: number;
  refusedAtMs: number;
}

/** A node that cannot load a snapshot never learns that the cluster exists, and would join a second bootstrap. */
export function outdatedRelease(name: string): Diagnostic {
  const text = `node ${name} cannot join, because its release is too old for the cluster's protocol version`;
  const next = `upgrade node ${name}, and keep it stopped until then, ` +
    "or it could start a second cluster with a member that has lost its disk";
  return diagnostic("outdated_release", name, text, next);
}

/**
 * Reports the peers that ask to join, but are too old for the chain. They cannot read its snapshots, so they may not
 * know why they wait.
 *
 * @internal
 */
export class OutdatedPeers {
  readonly #peers = new Map<string, Peer>();

  constructor(private readonly node: NodeView) {}

  /** Call this before any filter, because these peers may lack the cluster ID. */
  heard(from: string, message: PeerMessage): void {
    if (message.type === "join" && message.for === undefined) {
      if (message.clusterId === undefined || this.#peers.has(from)) this.#heardJoin(from);
    } else if (isSync(message, "heartbeat")) {
      // Forget a peer that has joined, because another host may take its name later.
      if (message.clusterId !== undefined && message.hello.version >= this.#requiredVersion) this.#peers.delete(from);
      else this.#peer(from).version = message.hello.version;
    } else if (message.type === "position" && classifyPoll(message) === "control probe") {
      this.#peer(from).version ??= Infinity;
    } else if (answersProbe(message)) {
      const peer = this.#peer(from);
      if (peer.joins >= JOINS_BEFORE_PROBE && ++peer.answers >= ANSWERS_OF_V1) peer.version ??= 1;
    }
  }

  get troubles(): Diagnostic[] {
    return [...this.#peers].filter(([, peer]) => this.#isReported(peer))
      .map(([about]) => outdatedRelease(about));
  }

  /** An accepted upgrade may have been chosen, so this node can propose nothing else. */
  get #requiredVersion(): number {
    return this.node.paxos.acceptor.acceptedValue?.version ?? this.node.state.version;
  }

  #heardJoin(from: string): void {
    const { env, out } = this.node;
    if (this.#requiredVersion === 1) return;
    const peer = this.#peer(from);
    if (peer.version === null && ++peer.joins >= JOINS_BEFORE_PROBE) {
      for (const probe of [CONTROL_PROBE, RELEASE_PROBE]) out.sendWithoutClusterId(from, probe);
    }
    if (!this.#isTooOld(peer)) return;
    if (!this.#isReported(peer)) out.put({ kind: "trouble", text: outdatedRelease(from).text });
    peer.refusedAtMs = env.now();
  }

  #isTooOld({ version }: Peer): boolean {
    return version !== null && version < this.#requiredVersion;
  }

  #isReported(peer: Peer): boolean {
    const { env, settings } = this.node;
    return this.#isTooOld(peer) && env.now() - peer.refusedAtMs < DIAGNOSTIC_INTERVALS * settings.syncIntervalMs;
  }

  #peer(name: string): Peer {
    const peer = this.#peers.get(name) ?? { version: null, joins: 0, answers: 0, refusedAtMs: -Infinity };
    setBounded(this.#peers, name, peer, MAX_KNOWN);
    return peer;
  }
}
