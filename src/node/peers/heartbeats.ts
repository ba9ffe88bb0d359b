import type { Hello, StateChecksum } from "../messages.ts";
import type { NodeView } from "../node_view.ts";
import { RoundTrips } from "./round_trips.ts";
import { MAX_PAUSE_INTERVALS } from "../versions/protocol_v1.ts";
import { NEWEST_VERSION } from "../versions/rules.ts";
import { USUAL_MACHINE } from "../state/state_machine.ts";

/** How often a node introduces itself to a peer that it knows, in units of `syncIntervalMs`. */
const REPEAT_INTERVALS = 2;
/** How long an introduction counts, in the same units. A node that went back to the first release is not taken for a later one for long. */
const VALID_INTERVALS = 8;
/** How many nodes to remember. Without a secret anybody can make up names. */
const MAX_KNOWN = 256;

/** What introductions need from their node. */
export interface HeartbeatNode extends NodeView {
  /** The memory of the node. */
  readonly seat: { readonly memory: string };
  /** Says whether it may become master. */
  leaseStatus(): { readonly mode: string };
  /** Knows whether it respects leases. */
  readonly leaseGuard: { readonly windowMs: number };
  /** Remembers checksums of the state. */
  readonly stateChecksums: { readonly newest: StateChecksum | undefined };
  /** Remembers how far the peers have come. */
  readonly recollections: {
    asks(name: string): boolean;
    tell(name: string, memory: string | undefined): Partial<Hello>;
    hear(from: string, hello: Hello): void;
  };
}

/**
 * Knows what the peers are, because they introduce themselves: which rules they know, and how they are configured. A node says `hello` when
 * it starts, and repeats it now and then. Nodes of the first release never do, so nothing is known about them.
 */
export class Heartbeats {
  /** Knows how far away the peers are. */
  readonly roundTrips: RoundTrips;
  #heard = new Map<string, { readonly hello: Hello; readonly atMs: number }>();
  #told = new Map<string, { readonly atMs: number; readonly pauseMs: number }>();

  /** `node` is the node that introduces itself. */
  constructor(readonly node: HeartbeatNode) {
    this.roundTrips = new RoundTrips(node);
  }

  /** Returns what the peer has said about itself; `null` if it has not done so recently. */
  of(name: string): Hello | null {
    const heard = this.#heard.get(name);
    const sinceMs = this.node.env.now() - (heard?.atMs ?? -Infinity);
    return heard !== undefined && sinceMs < VALID_INTERVALS * this.node.settings.syncIntervalMs ? heard.hello : null;
  }

  /** Returns what the peer's wall clock reads; `null` if that is not known. */
  timeOf(name: string): number | null {
    const timeMs = this.of(name)?.timeMs;
    return timeMs === undefined ? null : timeMs + this.node.env.now() - this.#heard.get(name)!.atMs;
  }

  /** Returns the last thing that the peer has said about itself, however long ago; `null` if it never has. */
  last(name: string): Hello | null {
    return this.#heard.get(name)?.hello ?? null;
  }

  /**
   * Returns whether this node and the peer can work together although only one of them may become master. Both must respect leases, and so
   * must all others. Nodes of the first release do not, and take no part in a chain with later rules.
   */
  mixesWith(name: string): boolean {
    const { state: { version }, leaseGuard, settings } = this.node;
    const hello = this.of(name);
    if (leaseGuard.windowMs === 0 || hello?.follows === undefined) return false;
    return hello.leaseWindowMs === settings.leaseWindowMs && Math.max(version, hello.follows) > 1;
  }

  /** What this node says to the peer. */
  helloTo(name: string): Hello {
    const {
      seat: { memory },
      options: { founders, join = false, program, newestVersion = NEWEST_VERSION },
      settings: { leaseWindowMs },
      recollections,
      env,
      leaseGuard,
      stateChecksums: { newest: checksum },
      state: { sessions, version },
    } = this.node;
    const { identity } = sessions;
    const timeMs = sessions.wantsTime ? env.wallNow?.() : undefined;
    const { mode } = this.node.leaseStatus();
    const known = this.of(name);
    return {
      version: newestVersion,
      memory,
      asks: known === null || recollections.asks(name),
      ...(program !== undefined && { program }),
      ...(!join && { founders: [...founders.keys()].sort() }),
      mode,
      leaseWindowMs,
      ...(identity.name !== USUAL_MACHINE.name && { machine: identity }),
      ...(leaseGuard.windowMs > 0 && { follows: version }),
      ...(timeMs !== undefined && { timeMs: Math.round(timeMs) }),
      ...(checksum !== undefined && { checksum }),
      ...this.roundTrips.stampsFor(name),
      ...recollections.tell(name, known?.memory),
    };
  }

  /** Introduces this node to every peer and founder that is due. Call it at the start and regularly afterwards. */
  greet(): void {
    const { name: self, env, peers, options: { founders }, settings: { syncIntervalMs } } = this.node;
    this.roundTrips.keep((name) => this.of(name) !== null);
    for (const name of new Set([...peers, ...founders.keys()])) {
      const told = this.#told.get(name);
      if (name === self || (told !== undefined && env.now() < told.atMs + told.pauseMs)) continue;
      const isKnown = this.of(name) !== null;
      const units = isKnown || told === undefined ? REPEAT_INTERVALS : 2 * told.pauseMs / syncIntervalMs;
      this.#tell(name, Math.min(units, MAX_PAUSE_INTERVALS) * syncIntervalMs);
    }
  }

  /** Introduces this node again, because it has a new memory. */
  renew(): void {
    this.#told.clear();
    this.greet();
  }

  /** Introduces this node to the peer now, and asks for an answer. */
  ask(name: string): void {
    this.#tell(name, REPEAT_INTERVALS * this.node.settings.syncIntervalMs);
  }

  /** A peer with this memory wants a seat. After a long cut the next greeting may be a minute away, and the admission would wait for it. */
  expect(name: string, memory: string): void {
    const { env, settings: { syncIntervalMs } } = this.node;
    const told = this.#told.get(name);
    if (told === undefined || this.of(name)?.memory === memory) return;
    if (env.now() - told.atMs > REPEAT_INTERVALS * syncIntervalMs) this.ask(name);
  }

  /** Takes note of what a peer says about itself. */
  receive(from: string, hello: Hello): void {
    this.#heard.delete(from);
    this.#heard.set(from, { hello, atMs: this.node.env.now() });
    const [oldest] = this.#heard.keys();
    if (this.#heard.size > MAX_KNOWN) this.#heard.delete(oldest!);
    const isFar = this.roundTrips.hear(from, hello);
    this.node.recollections.hear(from, hello);
    if (hello.asks || isFar) this.#tell(from, REPEAT_INTERVALS * this.node.settings.syncIntervalMs);
  }

  #tell(name: string, pauseMs: number): void {
    const { instanceNumber, env, out } = this.node;
    this.#told.set(name, { atMs: env.now(), pauseMs });
    out.send(name, { type: "sync", instanceNumber, hello: this.helloTo(name) });
  }
}
