import type { Entry } from "../../state/entry.ts";
import type { Heartbeats } from "../peers/heartbeats.ts";
import type { Hello, PeerMessage } from "../../protocol/messages.ts";
import type { VersionReport } from "../../protocol/requests.ts";
import { NEWEST_VERSION } from "../../state/rules.ts";
import { type Diagnostic, diagnostic, DIAGNOSTIC_INTERVALS } from "../../protocol/diagnostic.ts";
import { type Context, PARTS } from "../context.ts";

/**
 * The only version under which `Values` and a subclass apply updates differently. A cluster that mixes them skips it.
 */
export const ALIKE_VERSION = 3;

/**
 * Upgrades the protocol version once every member that has started supports the next one. Until then any node can be
 * downgraded.
 *
 * A node without support for the new version drops the upgrade entry and all later snapshots.
 *
 * @internal
 */
export class Upgrade {
  /** The unsupported version most recently seen from a peer. */
  #unknown: { readonly version: number; readonly atMs: number } | null = null;
  readonly #schedule: UpgradeSchedule;
  readonly #newest: number;

  constructor(readonly node: Context, private readonly heartbeats: Heartbeats) {
    this.#schedule = new UpgradeSchedule(node, () => this.#isDue);
    this.#newest = node.options.newestVersion ?? NEWEST_VERSION;
  }

  /** The members that are neither known nor presumed to have this version. */
  lacking(version: number): readonly string[] {
    const { name: self, state: { members } } = this.node;
    // Only the master proposes, and one of an older release waits for all members.
    const isPresumed = (name: string) =>
      this.node.otherMaster === null &&
      isPresumedToSupport(this.node, this.heartbeats, name, (hello) => this.#supports(hello, version));
    return members.names.filter((name) =>
      name !== self && !this.knows(name, members.find(name)!.memory, version) &&
      !isPresumed(name)
    );
  }

  /** Returns whether the peer supports this protocol version. A `storageId` of `null` matches any storage ID. */
  knows(name: string, storageId: string | null, version: number): boolean {
    const hello = this.heartbeats.of(name, storageId);
    if (hello === null || (storageId !== null && storageId !== hello.memory)) return version === 1;
    return this.#supports(hello, version);
  }

  #supports(hello: Hello, version: number): boolean {
    return version <= hello.version && (version !== ALIKE_VERSION || this.#hasSameKindOfValues(hello));
  }

  #hasSameKindOfValues({ customValues = false }: Hello): boolean {
    return customValues === this.node.state.hasCustomValues;
  }

  /** The lowest version that the cluster can move to. */
  get #next(): number {
    const next = this.node.state.version + 1;
    const hellos = next === ALIKE_VERSION ? this.node.peers.flatMap((name) => this.heartbeats.of(name) ?? []) : [];
    return hellos.every((hello) => this.#hasSameKindOfValues(hello)) ? next : next + 1;
  }

  /** Adds the highest protocol version that all members support to an entry, if it is newer than the current one. */
  addTo(entry: Entry | null): Entry | null {
    if (!this.#schedule.isDueWith(entry)) return entry;
    let version = this.#newest;
    while (this.lacking(version).length > 0) version--;
    const isReady = this.#schedule.admitsOnly(entry, (name, storageId) => this.knows(name, storageId, version));
    return isReady ? { ...entry, version } : entry;
  }

  get #isDue(): boolean {
    const version = this.#next;
    return version <= this.#newest && this.lacking(version).length === 0;
  }

  /** Call periodically. Proposes the upgrade by itself if no other entry has carried it for a full interval. */
  timePasses(): void {
    this.#schedule.timePasses();
  }

  /** Returns whether this node supports the protocol version of the message's entry or snapshot. */
  understands(from: string, message: PeerMessage): boolean {
    const { env, peers } = this.node;
    const version = (message.type === "snapshot" ? message.snapshot : entryIn(message))?.version ?? 1;
    if (version > this.#newest && peers.includes(from)) this.#unknown = { version, atMs: env.now() };
    return version <= this.#newest;
  }

  /** The upgrade's progress, for `status`. */
  get report(): VersionReport {
    const { version } = this.node.state;
    const next = version < this.#newest ? Math.min(this.#next, this.#newest) : null;
    return { version, next, lacking: this.lacking(next ?? version) };
  }

  /** Returns why this node or a peer cannot take part. */
  get troubles(): Diagnostic[] {
    const { name, env, settings: { syncIntervalMs } } = this.node;
    if (this.#unknown === null || env.now() - this.#unknown.atMs > DIAGNOSTIC_INTERVALS * syncIntervalMs) {
      return this.node[PARTS].outdatedPeers.troubles;
    }
    const text = `the cluster uses protocol version ${this.#unknown.version}, and node ${name} ` +
      `supports up to ${this.#newest}`;
    return [diagnostic("outdated_release", name, text, "install the program of the other nodes")];
  }
}

export function entryIn(message: PeerMessage): Entry | null {
  if (message.type === "accept") return message.value;
  return message.type === "promise" ? message.acceptedValue : null;
}

/**
 * Returns whether an upgrade may go ahead without this member: it was never admitted, and has not shown that it lacks
 * support.
 */
export function isPresumedToSupport(
  node: Context,
  heartbeats: Heartbeats,
  name: string,
  supports: (hello: Hello) => boolean,
): boolean {
  const { name: self, state: { members } } = node;
  const { v1Peers } = node[PARTS];
  if (members.find(name)?.memory !== null || v1Peers.has(name)) return false;
  const hello = heartbeats.last(name);
  if (hello !== null) return supports(hello);
  // An entry that no quorum can accept would block the chain, so only a minority may be unknown.
  return members.hasQuorum((other) => other === self || heartbeats.last(other) !== null || v1Peers.has(other));
}

/**
 * Decides which entry carries an upgrade: the next one that is proposed anyway, or one of its own after a full sync
 * interval.
 */
export class UpgradeSchedule {
  #wasDue = false;
  #isOverdue = false;

  /** `isDue` returns whether all members support the next version. */
  constructor(private readonly node: Context, private readonly isDue: () => boolean) {}

  /** Call once per sync interval. */
  timePasses(): void {
    const isDue = this.isDue();
    this.#isOverdue = this.#wasDue && isDue;
    this.#wasDue = isDue;
    if (this.#isOverdue) this.node.offerSoon();
  }

  /** Returns whether an upgrade is due with this entry, where `null` means that nothing else is pending. */
  isDueWith(entry: Entry | null): boolean {
    return (entry !== null || this.#isOverdue) && this.isDue();
  }

  /** Returns whether the nodes that the entry admits support the new version too. */
  admitsOnly(entry: Entry | null, supports: (name: string, storageId: string) => boolean): boolean {
    return (entry?.members ?? []).every((change) =>
      change.kind === "remove" || change.name === this.node.name || supports(change.name, change.memory)
    );
  }
}
