import { type Diagnostic, DIAGNOSTIC_INTERVALS } from "../../protocol/diagnostic.ts";
import { isTransfer, type PeerMessage } from "../../protocol/messages.ts";
import { setBounded } from "../bounded_map.ts";
import type { Context } from "../context.ts";
import { answersProbe, RELEASE_PROBE } from "./protocol_v1.ts";

/** The number of requests to join after which a peer without a heartbeat is probed. The first five take 1.5 seconds. */
const JOINS_BEFORE_PROBE = 6;
/** Maximum number of tracked peers. Without a secret, senders can invent names. */
const MAX_KNOWN = 64;

/** The key of a node's `OutdatedPeers` in its `Upgrade`. */
export const OUTDATED_PEERS: unique symbol = Symbol("outdated peers");

interface Peer {
  /** The newest protocol version that it has shown. */
  version: number | null;
  joins: number;
  refusedAtMs: number;
}

/**
 * Reports the peers that ask to join, but are too old for the chain. They cannot read its snapshots, so they may not know why they wait.
 *
 * @internal
 */
export class OutdatedPeers {
  readonly #peers = new Map<string, Peer>();

  constructor(private readonly node: Context) {}

  /** Call this before any filter, because these peers lack the cluster ID. */
  heard(from: string, message: PeerMessage): void {
    if (message.clusterId !== undefined && message.type === "sync") {
      // It has read a snapshot. Another host may take its name later.
      if (message.hello !== undefined) this.#peers.delete(from);
    } else if (message.type === "join" && message.clusterId === undefined && message.for === undefined) {
      this.#heardJoin(from);
    } else if (answersProbe(message)) this.#peer(from).version ??= 1;
    else if (message.type === "sync") {
      const version = isTransfer(message) ? this.node.state.version : message.hello?.version;
      if (version !== undefined) this.#peer(from).version = version;
    }
  }

  get troubles(): Diagnostic[] {
    return [...this.#peers].filter(([, peer]) => this.#isReported(peer))
      .map(([about]) => ({ kind: "other", code: "outdated_release", about, text: this.#describe(about) }));
  }

  #heardJoin(from: string): void {
    const { env, out, state: { version } } = this.node;
    if (version === 1) return;
    const peer = this.#peer(from);
    if (peer.version === null && ++peer.joins >= JOINS_BEFORE_PROBE) out.sendWithoutClusterId(from, RELEASE_PROBE);
    if ((peer.version ?? version) >= version) return;
    if (!this.#isReported(peer)) out.put({ kind: "trouble", text: this.#describe(from) });
    peer.refusedAtMs = env.now();
  }

  #isReported({ version, refusedAtMs }: Peer): boolean {
    const { env, settings, state } = this.node;
    return version !== null && version < state.version &&
      env.now() - refusedAtMs < DIAGNOSTIC_INTERVALS * settings.syncIntervalMs;
  }

  #describe(name: string): string {
    return `node ${name} cannot join, because its release is too old for the cluster's protocol version ${this.node.state.version}: ` +
      `upgrade node ${name}, and start it again`;
  }

  #peer(name: string): Peer {
    const peer = this.#peers.get(name) ?? { version: null, joins: 0, refusedAtMs: -Infinity };
    setBounded(this.#peers, name, peer, MAX_KNOWN);
    return peer;
  }
}
