import type { Probe } from "../../protocol/messages.ts";
import type { Context } from "../context.ts";
import type { Heartbeats } from "./heartbeats.ts";

/** How long a result holds. */
const VALID_MS = 60_000;
/** The interval between attempts. The first renewal is made this long before a result expires. */
const RETRY_MS = 10_000;
/** The size of a probe relative to a usual entry. With the default sizes, no datagram can hold it. */
const PADDING = 4 / 3;

/**
 * Finds out whether large messages pass between all live members. They need TCP, which a firewall may block while UDP works.
 *
 * The links between followers count too: once a large entry is accepted, whoever takes over must receive and send it. So one node asks, all
 * send each other a padded message, and each that has got one from all its live peers reports that.
 */
export class LinkProbes {
  #sentAtMs = -Infinity;
  /** When a padded message of each peer has last arrived. */
  readonly #heardAtMs = new Map<string, number>();
  /** When each member, including this node, has last reported success. */
  readonly #passedAtMs = new Map<string, number>();

  constructor(
    private readonly node: Pick<Context, "env" | "instanceNumber" | "name" | "out" | "peers" | "sizes" | "state">,
    private readonly heartbeats: () => Heartbeats,
  ) {}

  /** Whether all live members have reported success, and are a majority. */
  get havePassed(): boolean {
    return this.#havePassedWithin(VALID_MS);
  }

  /** Starts a round of probes, unless the last result will hold for a while. */
  refresh(): void {
    if (!this.#havePassedWithin(VALID_MS - RETRY_MS)) this.#sendPadded(true);
  }

  receive(from: string, { padding, asks }: Probe): void {
    const { env, name, peers } = this.node;
    if (!peers.includes(from)) return;
    if (padding === undefined) return void this.#passedAtMs.set(from, env.now());
    this.#heardAtMs.set(from, env.now());
    if (asks) this.#sendPadded(false);
    if (!this.#coversLivePeers(this.#heardAtMs, RETRY_MS)) return;
    this.#passedAtMs.set(name, env.now());
    this.#send({ asks: false });
  }

  #havePassedWithin(ms: number): boolean {
    const { env, name } = this.node;
    return env.now() - (this.#passedAtMs.get(name) ?? -Infinity) < ms && this.#coversLivePeers(this.#passedAtMs, ms);
  }

  #coversLivePeers(times: ReadonlyMap<string, number>, withinMs: number): boolean {
    const { env, peers, state: { members } } = this.node;
    const live = peers.filter((name) => this.heartbeats().of(name) !== null);
    return live.length + 1 >= members.quorumSize &&
      live.every((name) => env.now() - (times.get(name) ?? -Infinity) < withinMs);
  }

  #sendPadded(asks: boolean): void {
    const { env, sizes } = this.node;
    // A retry must be answered even if it travels faster than the attempt before it.
    if (env.now() - this.#sentAtMs < (asks ? RETRY_MS : RETRY_MS / 2)) return;
    this.#sentAtMs = env.now();
    this.#send({ asks, padding: " ".repeat(PADDING * sizes.entry) });
  }

  #send(probe: Probe): void {
    const { instanceNumber, out, peers } = this.node;
    // With `decidedId`, the message passes between verified members of one cluster only.
    const message = { type: "sync", instanceNumber, decidedId: null, probe } as const;
    for (const name of peers) out.send(name, message);
  }
}
