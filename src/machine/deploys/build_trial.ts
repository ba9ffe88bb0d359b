// Keeps a new file out of service until it is known to fit the stored data as well as the file that it replaces (C19 in
// safety.md). The comparison is with a peer, so that an old misfit blocks no hotfix. A build that has passed is never
// tried again, so that the items of a newer release can neither make it unready nor block a rollback to it.
import type { Hello } from "../../protocol/heartbeat.ts";
import { fnv1a } from "../../common/hash.ts";
import type { DerivedIndex } from "../indexes/derived_index.ts";
import { type Misfits, misfitsIn } from "../indexes/misfits.ts";
import type { KeyedNode } from "../run/runtime_node.ts";
import { awaitsCollections, seemingRename } from "./lost_collections.ts";
import type { MemberFiles } from "./member_files.ts";

type PeerBuild = Hello["build"];

/** A build that has served this long, for lack of a peer to compare it with, has passed. */
const SERVED_MS = 600_000;

/** Why a file fits the data less well than a peer's. */
export type Objection = { readonly misfits: Misfits } | { readonly renamed: string };

/** @internal */
export class BuildTrial {
  #hasPassed = false;
  #servesSinceMs: number | undefined;
  #announced: string | undefined;

  constructor(private readonly node: KeyedNode, private readonly files: MemberFiles) {}

  /** Whether the build has yet to pass. Data that the file cannot use at all, as during a restore, proves nothing. */
  get isPending(): boolean {
    const { options, state } = this.node;
    this.#hasPassed ||= options.servedBuilds?.hasOwn === true;
    if (this.#hasPassed) return false;
    const { blocker, isRestoring } = state.dataVersion;
    return !isRestoring && blocker?.kind !== "older" && blocker?.kind !== "mistake";
  }

  /** Whether this node must leave all calls to its peers. If no peer can take them, it serves whatever it has found. */
  get holdsCalls(): boolean {
    if (!this.isPending) return false;
    // A node that is cut off must not run a call when it is back, before it has heard a heartbeat.
    return this.#servingPeers.length > 0 || this.files.isUninformed || (!this.#hearsQuorum && !this.#isBeyondDoubt);
  }

  /** Whether some stored items have not been checked once. */
  get isChecking(): boolean {
    return this.#tasks.some(({ isBuilding }) => isBuilding);
  }

  get misfits(): Misfits[] {
    return misfitsIn(this.node.state.indexes);
  }

  /** It is `null` also while the counts are incomplete. */
  get objection(): Objection | null {
    for (const peer of this.#servingPeers) {
      const renamed = this.#renameBeside(peer);
      if (renamed !== undefined && !awaitsCollections(this.node, peer)) return { renamed };
      const misfits = this.isChecking || peer?.isChecking ? undefined : this.misfits.find((own) => exceeds(own, peer));
      if (misfits !== undefined) return { misfits };
    }
    return null;
  }

  /** What a peer with a better file would object to. A node without a quorum cannot find out whether there is one. */
  get doubt(): Objection | null {
    if (this.#hearsQuorum || this.isChecking) return null;
    const renamed = this.#renameBeside(undefined);
    const [misfits] = this.misfits;
    return renamed !== undefined ? { renamed } : misfits === undefined ? null : { misfits };
  }

  /** Returns whether a serving peer's file fits more of these items. */
  fitsPeerBetter(misfits: Misfits): boolean {
    return this.#servingPeers.some((peer) => !peer?.isChecking && exceeds(misfits, peer));
  }

  tell(): Pick<NonNullable<PeerBuild>, "isOnTrial" | "isChecking" | "misfits"> {
    const misfits = this.misfits.map(({ name, count }) => [fnv1a(name), count] as const);
    return {
      ...(this.isPending && { isOnTrial: true }),
      ...(this.isChecking && { isChecking: true }),
      ...(misfits.length > 0 && { misfits }),
    };
  }

  /** Call this whenever the state or a heartbeat has changed. */
  review(): void {
    if (!this.isPending) return;
    const nowMs = this.node.env.now();
    this.#servesSinceMs = this.holdsCalls ? undefined : this.#servesSinceMs ?? nowMs;
    if (!this.#hasCheckedAll || !(this.#mayPass || nowMs - (this.#servesSinceMs ?? nowMs) >= SERVED_MS)) return;
    this.#hasPassed = true;
    this.node.options.servedBuilds?.addOwn();
    this.announce();
  }

  /** Sends heartbeats if the counts have changed. Call this periodically, because they can change with every write. */
  announce(): void {
    const told = JSON.stringify(this.tell());
    if (told !== this.#announced) this.node.heartbeats.renew();
    this.#announced = told;
  }

  /** A node that was down, or has a new disk, must also check the items that it has missed. */
  get #hasCheckedAll(): boolean {
    const { hasVote, heartbeats, instanceNumber, peers } = this.node;
    return hasVote && this.#tasks.every(({ isBuilding, backlog }) => !isBuilding && backlog === 0) &&
      peers.every((peer) => (heartbeats.of(peer)?.progress?.instanceNumber ?? 0) <= instanceNumber);
  }

  get #mayPass(): boolean {
    const { heartbeats, peers, state } = this.node;
    const isClean = this.misfits.length === 0;
    const serving = this.#servingPeers;
    const mayObject = (peer: PeerBuild): boolean =>
      this.#renameBeside(peer) !== undefined || (!isClean && !!peer?.isChecking);
    if (serving.length > 0) return this.objection === null && !serving.some(mayObject);
    // A silent peer may come back with a file that fits.
    const hasHeardAll = peers.every((peer) => heartbeats.of(peer) !== null);
    return hasHeardAll || state.dataVersion.isEmpty ||
      (this.#isBeyondDoubt && this.#hearsQuorum && !this.files.isUninformed);
  }

  /** Whether no peer could raise an objection, whatever its file. */
  get #isBeyondDoubt(): boolean {
    return this.misfits.length === 0 && this.#renameBeside(undefined) === undefined;
  }

  #renameBeside(peer: PeerBuild): string | undefined {
    return seemingRename(this.node, peer);
  }

  get #hearsQuorum(): boolean {
    const { name: self, heartbeats, state: { members } } = this.node;
    return members.hasQuorum((name) => name === self || heartbeats.of(name) !== null);
  }

  /** A peer on trial does not count, or two new nodes would each leave the calls to the other. */
  get #servingPeers(): PeerBuild[] {
    const hellos = this.node.peers.flatMap((peer) => this.node.heartbeats.of(peer) ?? []);
    return hellos.filter((hello) => this.files.fitsData(hello) && !hello.build?.isOnTrial).map(({ build }) => build);
  }

  get #tasks(): DerivedIndex[] {
    return this.node.state.indexes.tasks.filter(({ findsMisfits }) => findsMisfits);
  }
}

/** A peer without such a schema or index has no misfits. */
function exceeds({ name, count }: Misfits, peer: PeerBuild): boolean {
  return count > (peer?.misfits?.find(([hash]) => hash === fnv1a(name))?.[1] ?? 0);
}
