import type { Entry } from "../entry.ts";
import type { Heartbeats } from "../peers/heartbeats.ts";
import type { MemberChange } from "../membership/members.ts";
import type { PeerMessage } from "../messages.ts";
import type { NodeView } from "../node_view.ts";
import type { VersionReport } from "../requests.ts";
import { NEWEST_VERSION } from "./rules.ts";
import type { Diagnostic } from "../diagnostic.ts";

/** What an upgrade needs from its node. */
export interface UpgradingNode extends NodeView {
  /** Knows what the peers are. */
  readonly introductions: Heartbeats;
  /** Proposes what waits, after all inputs at hand. */
  offerSoon(): void;
}

/** How long to report a version that this program does not know, in units of `syncIntervalMs`. Peers use it again and again. */
const VALID_INTERVALS = 8;

/**
 * Gives the chain the next version of its rules as soon as every member is known to have it. Until then each node can go back to the program
 * that it had.
 *
 * A node that lacks the version takes no part from then on: it ignores the entry that says so, and every snapshot after it.
 */
export class Upgrade {
  /** The last version that a peer has used and this program does not know. */
  #unknown: { readonly version: number; readonly atMs: number } | null = null;
  #wasDue = false;
  #isOverdue = false;
  readonly #newest: number;

  /** `node` is the node that proposes the version. */
  constructor(readonly node: UpgradingNode) {
    this.#newest = node.options.newestVersion ?? NEWEST_VERSION;
  }

  /** The members that are not known to have this version. */
  lacking(version: number): readonly string[] {
    const { name: self, state: { members } } = this.node;
    return members.names.filter((name) => name !== self && !this.knows(name, members.find(name)!.memory, version));
  }

  /** Returns whether this memory of a node knows the version. `null` stands for any memory. */
  knows(name: string, memory: string | null, version: number): boolean {
    const hello = this.node.introductions.of(name);
    return version === 1 ||
      (hello !== null && hello.version >= version && (memory === null || memory === hello.memory));
  }

  /** Adds the next version to an entry, if it is time. */
  addTo(entry: Entry | null): Entry | null {
    const version = this.node.state.version + 1;
    if ((entry === null && !this.#isOverdue) || !this.#isDue) return entry;
    // Whoever is admitted by the same entry must have it as well.
    const isKnown = (change: MemberChange) =>
      change.kind === "remove" || change.name === this.node.name || this.knows(change.name, change.memory, version);
    return entry?.members?.every(isKnown) === false ? entry : { ...entry, version };
  }

  get #isDue(): boolean {
    const version = this.node.state.version + 1;
    return version <= this.#newest && this.lacking(version).length === 0;
  }

  /** A cluster in which nothing happens takes the version too, a little later. Call it regularly. */
  timePasses(): void {
    this.#isOverdue = this.#wasDue && this.#isDue;
    this.#wasDue = this.#isDue;
    if (this.#isOverdue) this.node.offerSoon();
  }

  /** Returns whether this program can apply what the message says about the chain. */
  understands(from: string, message: PeerMessage): boolean {
    const { env, peers } = this.node;
    const version = versionIn(message) ?? 1;
    if (version > this.#newest && peers.includes(from)) this.#unknown = { version, atMs: env.now() };
    return version <= this.#newest;
  }

  /** Returns what the operator should know. */
  get report(): VersionReport {
    const { version } = this.node.state;
    const next = version < this.#newest ? version + 1 : null;
    return { version, next, lacking: this.lacking(next ?? version) };
  }

  /** Returns why this node cannot take part. */
  get troubles(): Diagnostic[] {
    const { name, env, settings: { syncIntervalMs } } = this.node;
    if (this.#unknown === null || env.now() - this.#unknown.atMs > VALID_INTERVALS * syncIntervalMs) return [];
    const text = `the cluster follows version ${this.#unknown.version} of the rules, and the program of node ${name} ` +
      `knows ${this.#newest}: install the program of the other nodes`;
    return [{ kind: "other", about: name, text }];
  }
}

function versionIn(message: PeerMessage): number | undefined {
  if (message.type === "accept") return message.value.version;
  if (message.type === "promise") return message.acceptedValue?.version;
  return message.type === "snapshot" ? message.snapshot.version : undefined;
}
