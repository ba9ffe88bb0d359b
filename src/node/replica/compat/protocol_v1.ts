// Workarounds for peers of 0.1, which only speak protocol version 1. They send no `hello`, and log and drop every one
// they receive.
import type { Hello, PeerMessage, PositionMessage } from "../../protocol/messages.ts";
import { classifyPoll, RELEASE_PROBE } from "../../protocol/positions.ts";
import { isSync } from "../../protocol/sync.ts";
import { setBounded } from "../bounded_map.ts";
import type { NodeView } from "../node_view.ts";

/** Version 1 peers never answer a rollback check, so beside one it times out after this multiple of `foundingMs`. */
export const ROLLBACK_CHECK_TIMEOUT = 5;

/** The methods of `Heartbeats` that `V1Peers` uses. */
interface HeartbeatExchange {
  of(name: string): Hello | null;
  ask(name: string): void;
}

/**
 * Finds the peers that need the workarounds. A missing heartbeat proves nothing, because it may have been lost. So such
 * a peer is probed.
 *
 * @internal
 */
export class V1Peers {
  /** The peers that have sent no heartbeat since they were probed. An earlier one may predate a downgrade. */
  readonly #probed = new Map<string, "asked" | "answered">();

  constructor(protected readonly node: NodeView, protected readonly heartbeats: HeartbeatExchange) {}

  /** Returns whether the peer has answered a probe as an old release does, and has sent no heartbeat since. */
  has(name: string): boolean {
    return this.node.state.version === 1 && this.#probed.get(name) === "answered";
  }

  /** Asks the peer to show its release, if it could be 0.1. */
  probe(name: string): void {
    if (this.node.state.version > 1 || this.has(name)) return;
    setBounded(this.#probed, name, "asked");
    this.node.out.send(name, RELEASE_PROBE);
  }

  /**
   * Returns whether a bootstrap must wait to learn the peer's release, and probes the peer if so. Otherwise one lost
   * heartbeat would start the cluster at version 1.
   */
  delaysBootstrap(name: string): boolean {
    if (!this.node.state.members.isFounding || this.node.options.newestVersion === 1) return false;
    if (this.has(name) || this.heartbeats.of(name) !== null) return false;
    this.probe(name);
    return true;
  }

  /** Handles probes and their answers. Returns whether the other parts must not see the message. */
  consumes(from: string, message: PeerMessage): boolean {
    switch (message.type) {
      case "sync":
        if (isSync(message, "heartbeat")) this.#probed.delete(from);
        return false;
      case "position_request":
        if (classifyPoll(message) !== "release probe" || this.node.options.newestVersion === 1) return false;
        this.heartbeats.ask(from);
        return true;
      case "position":
        if (!answersProbe(message)) return false;
        if (this.#probed.has(from)) this.#probed.set(from, "answered");
        return true;
      default:
        return isPrematureSnapshot(message);
    }
  }

  /**
   * Answers a poll. A version 1 node drops a message with `hasQuorum`, and the peer may have been downgraded since its
   * last heartbeat.
   */
  sendPosition(to: string, answer: PositionMessage, hasQuorum: boolean): void {
    const { out, state: { version } } = this.node;
    const isKnown = this.heartbeats.of(to) !== null;
    if (!isKnown || version === 1) out.send(to, answer);
    if (isKnown) out.send(to, { ...answer, hasQuorum });
  }
}

/**
 * Version 1 peers push snapshots before they know the lease. Applying one would suspend voting for a full lease window.
 */
export function isPrematureSnapshot(message: PeerMessage): boolean {
  return message.type === "snapshot" && message.lease === "unknown" && message.answers === null;
}

export function answersProbe(message: PeerMessage): boolean {
  return message.type === "position" && classifyPoll(message) === "release probe";
}
