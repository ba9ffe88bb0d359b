// Keeps a new build out of service until it is known to fit the stored data as well as the build that it replaces (C19
// in safety.md). The comparison is with a peer, so that an old misfit blocks no hotfix. A build that has passed is
// never tried again, so that the items of a newer release can neither make it unready nor block a rollback to it.
import { misfitsOf } from "../indexes/schema_checks.ts";
import type { Hello } from "../../protocol/heartbeat.ts";
import { fnv1a } from "../../common/hash.ts";
import type { DerivedIndex } from "../indexes/derived_index.ts";
import { type Misfits, misfitsIn } from "../indexes/derived_indexes.ts";
import type { MachineNode } from "../run/runtime_node.ts";
import { awaitsCollections, lostCollectionAdvice, seemingRename } from "./lost_collections.ts";
import type { MemberBuilds } from "./member_builds.ts";
import {
  type Diagnostic,
  diagnostic,
  type FindingCode,
  type FindingReport,
  withoutItems,
} from "../../protocol/diagnostic.ts";

type PeerBuild = Hello["build"];

/** A build that has served this long, for lack of a peer to compare it with, has passed. */
const SERVED_MS = 600_000;

/** Why a build fits the data less well than a peer's. */
export type Objection = { readonly misfits: Misfits } | { readonly renamed: string };

/** @internal */
export class BuildTrial {
  #hasPassed = false;
  #servesSinceMs: number | undefined;
  #announced: string | undefined;

  constructor(private readonly node: MachineNode, private readonly builds: MemberBuilds) {}

  /** Whether the build has yet to pass. Data that the build cannot use at all, as during a restore, proves nothing. */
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
    // A node that is cut off must not run a call when it is back, before it has received a heartbeat.
    return this.#servingPeers.length > 0 || this.builds.isUninformed || (!this.#reachesQuorum && !this.#isBeyondDoubt);
  }

  /** Whether some stored items have not been checked once. */
  get isChecking(): boolean {
    return this.#tasks.some(({ isPopulating }) => isPopulating);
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

  /** What a peer with a better build would object to. A node without a quorum cannot find out whether there is one. */
  get doubt(): Objection | null {
    if (this.#reachesQuorum || this.isChecking) return null;
    const renamed = this.#renameBeside(undefined);
    const [misfits] = this.misfits;
    return renamed !== undefined ? { renamed } : misfits === undefined ? null : { misfits };
  }

  /** Returns whether a serving peer's build fits more of these items. */
  fitsPeerBetter(misfits: Misfits): boolean {
    return this.#servingPeers.some((peer) => !peer?.isChecking && exceeds(misfits, peer));
  }

  heartbeatFields(): Pick<NonNullable<PeerBuild>, "isOnTrial" | "isChecking" | "misfits"> {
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
    const fields = JSON.stringify(this.heartbeatFields());
    if (fields !== this.#announced) this.node.membership.heartbeats.renew();
    this.#announced = fields;
  }

  /** A node that was down, or has a new disk, must also check the items that it has missed. */
  get #hasCheckedAll(): boolean {
    const { hasVote, instanceNumber, peers, membership: { heartbeats } } = this.node;
    return hasVote && this.#tasks.every(({ isPopulating, backlog }) => !isPopulating && backlog === 0) &&
      peers.every((peer) => (heartbeats.of(peer)?.progress?.instanceNumber ?? 0) <= instanceNumber);
  }

  get #mayPass(): boolean {
    const { peers, state, membership: { heartbeats } } = this.node;
    const isClean = this.misfits.length === 0;
    const serving = this.#servingPeers;
    const mayObject = (peer: PeerBuild): boolean =>
      this.#renameBeside(peer) !== undefined || (!isClean && !!peer?.isChecking);
    if (serving.length > 0) return this.objection === null && !serving.some(mayObject);
    // A silent peer may come back with a build that fits.
    const reachesAll = peers.every((peer) => heartbeats.of(peer) !== null);
    return reachesAll || state.dataVersion.isEmpty ||
      (this.#isBeyondDoubt && this.#reachesQuorum && !this.builds.isUninformed);
  }

  /** Whether no peer could raise an objection, whatever its build. */
  get #isBeyondDoubt(): boolean {
    return this.misfits.length === 0 && this.#renameBeside(undefined) === undefined;
  }

  #renameBeside(peer: PeerBuild): string | undefined {
    return seemingRename(this.node, peer);
  }

  get #reachesQuorum(): boolean {
    const { name: self, state: { members }, membership: { heartbeats } } = this.node;
    return members.hasQuorum((name) => name === self || heartbeats.of(name) !== null);
  }

  /** A peer on trial does not count, or two new nodes would each leave the calls to the other. */
  get #servingPeers(): PeerBuild[] {
    const hellos = this.node.peers.flatMap((peer) => this.node.membership.heartbeats.of(peer) ?? []);
    return hellos.filter((hello) => this.builds.fitsData(hello) && !hello.build?.isOnTrial).map(({ build }) => build);
  }

  get #tasks(): DerivedIndex[] {
    return this.node.state.indexes.tasks.filter(({ findsMisfits }) => findsMisfits);
  }
}

function exceeds({ name, count }: Misfits, peer: PeerBuild): boolean {
  return count > misfitsOf(peer, name);
}

// Reports how a node's build fits the stored items. The keys of items are in parentheses, which `withoutItems` removes.

/** A status should fit in a datagram. */
const MAX_REPORTED = 3;
const MAX_EXAMPLE_LENGTH = 400;
/** How often one kind of problem is logged at most. Its text changes with the items. */
const LOG_INTERVAL_MS = 60_000;

export function trialTroubles({ name, options }: MachineNode, trial: BuildTrial): Diagnostic[] {
  const describe = ({ summary, example }: Misfits): string =>
    `${summary} (${example.slice(0, MAX_EXAMPLE_LENGTH).toWellFormed()})`;
  const objection = trial.holdsCalls
    ? trial.objection ?? (options.hasHeardOtherProtocol?.() ? trial.doubt : null)
    : null;
  if (objection !== null) {
    const [reason, next] = "renamed" in objection
      ? [`it does not declare ${objection.renamed}, which has items`, lostCollectionAdvice(objection.renamed)]
      : [describe(objection.misfits), objection.misfits.next];
    const text = `node ${name} runs no calls, because its file does not fit the data: ${reason}`;
    return [diagnostic("unfit_file", name, text, next)];
  }
  if (trial.holdsCalls || (trial.isPending && trial.isChecking)) {
    return [diagnostic("checking_items", name, `node ${name} is comparing its file with the data`, "wait a moment")];
  }
  const misfits = trial.isChecking ? [] : trial.misfits.filter((own) => !trial.fitsPeerBetter(own));
  return misfits.slice(0, MAX_REPORTED).map((own) =>
    diagnostic("misfit_items", name, `on node ${name}, ${describe(own)}`, own.next)
  );
}

/** Reports items that only a peer's build accepts. That is a notice, because a harmless deploy can cause it. */
export function otherSchemaFindings({ name }: MachineNode, trial: BuildTrial): FindingReport<FindingCode>[] {
  const misfits = trial.isPending ? undefined : trial.misfits.find((own) => trial.fitsPeerBetter(own));
  if (misfits === undefined) return [];
  const text = `on node ${name}, ${misfits.summary}, unlike on another node`;
  return [{ code: "other_schema", text, next: "finish the deploy or the rollback, and see paxos status again" }];
}

/** Logs the problems of `trialTroubles` when they begin, with their items. */
export class TrialLog {
  readonly #logged = new Map<Diagnostic["code"], Readonly<{ text: string; atMs: number }>>();

  constructor(private readonly node: MachineNode, private readonly trial: BuildTrial) {}

  /** Call this periodically. */
  review(): void {
    const { env, out } = this.node;
    const troubles = trialTroubles(this.node, this.trial).filter(({ code }) => code !== "checking_items");
    const [first] = troubles;
    if (first === undefined) return;
    const text = troubles.map(({ text }) => text).join();
    const last = this.#logged.get(first.code);
    if (last !== undefined && (last.text === text || env.now() < last.atMs + LOG_INTERVAL_MS)) return;
    this.#logged.set(first.code, { text, atMs: env.now() });
    for (const { text } of troubles) {
      out.put({ kind: "trouble", code: "misfit", text, redactedText: withoutItems(text) });
    }
  }
}
