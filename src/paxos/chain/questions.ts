import { BaseHooks } from "./hooks.ts";
import type { BaseEnv, BaseSettings } from "./ports.ts";

/**
 * What a chain and its strategies ask about the cluster. For fixed nodes on a fast network, override only `voters` and
 * `nextEntry`.
 */
export class Questions<V> extends BaseHooks<V> {
  /** The name of this node. */
  readonly name: string = this.options.name;
  /** The injected clock and random source. */
  readonly env: BaseEnv = this.options.env;
  /** Timing settings. */
  readonly settings: BaseSettings = this.options.settings;

  /** The names of the nodes that decide the current instance. Override it, or the node is alone. */
  get voters(): readonly string[] {
    return [this.name];
  }

  /**
   * Returns the entry, the value for one instance, that this node wants to get chosen next; `null` if there is none.
   */
  nextEntry(): V | null {
    return null;
  }

  /** The other voters. */
  get peers(): readonly string[] {
    return this.voters.filter((name) => name !== this.name);
  }

  /** The size of a majority. Any two majorities share a voter. */
  get quorumSize(): number {
    return Math.floor(this.voters.length / 2) + 1;
  }

  /** Plain data that changes whenever a voter is added or removed, or another host takes its name. */
  get voterIdentities(): unknown {
    return this.voters;
  }

  /**
   * Returns whether this node may vote for proposals of the named node, which may be itself. After losing its disk, it
   * must not.
   */
  mayVoteFor(_name: string): boolean {
    return true;
  }

  /** Whether the current proposal has skipped phase 1, because promises from an earlier instance still hold. */
  get promisedEarlier(): boolean {
    return false;
  }

  /**
   * Whether a quorum is believed to be reachable. An override that returns `false` must call `quorumAnswers` once it
   * is.
   */
  get reachesQuorum(): boolean {
    return true;
  }

  /** The round trip to a quorum, in milliseconds; 0 if it is negligible. */
  get roundTripMs(): number {
    return 0;
  }

  /** How long to wait for a reply before a message is first resent, in milliseconds. */
  get resendMs(): number {
    return this.settings.retransmitMinMs;
  }

  /** Returns how long to wait before the next retransmission, given the previous wait. */
  nextResendMs(previousMs: number): number {
    return Math.min(2 * previousMs, this.settings.retransmitMaxMs);
  }

  /** Notes that these peers owe a reply. An override can derive `reachesQuorum` from this. */
  expectReplies(_names: readonly string[]): void {}

  /**
   * Notes that a quorum has replied to a message first sent at this time. An override can derive `roundTripMs` from
   * this.
   */
  measureRoundTrip(_askedAtMs: number): void {}

  /** Returns the peer with which to compare positions in this sync interval, if any. */
  pickSyncPeer(): string | undefined {
    return this.peers[Math.floor(this.env.random() * this.peers.length)];
  }

  /**
   * Whether this node knows all that a subclass adds to its snapshot messages, such as the lease, which a restart
   * forgets. While it is `false`, the node sends no snapshots, and asks for one even if it is not behind.
   */
  get isFullyInformed(): boolean {
    return true;
  }
}
