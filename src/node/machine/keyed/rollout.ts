import type { Hello } from "../../protocol/messages.ts";
import { DATA_VERSION, INDEXES } from "../../state/chain_state.ts";
import type { Update } from "../../state/entry.ts";
import { isMigration, migrationUpdate, parseBuiltIn, REPAIR } from "../replicated/built_ins.ts";
import { dueWork } from "../replicated/data_version.ts";
import type { Hindrance } from "../replicated/layout.ts";
import type { Build, IndexOutage } from "../replicated/program.ts";
import { causeOfCode } from "../../state/refusals.ts";
import type { UpdateResult } from "../../state/sessions.ts";
import type { KeyedNode } from "../runtime_node.ts";
import { isUpkeep, type UpkeepUpdate } from "../replicated/upkeep_updates.ts";
import { indexesHash, StoredIndexUpgrade } from "./stored_index_upgrade.ts";
import { Builds } from "./builds.ts";
import { hasUserSteps, mayConvert } from "../replicated/deploy_record.ts";
import { isSameBuild } from "../replicated/build_id.ts";

/** The pause before a failed page is tried again. */
const RETRY_MS = 5000;
/** The same for a page that has kept its node busy until the time limit. */
const OVERLONG_RETRY_MS = 60_000;
/** The further pause before a node asks for the lease to retry a switch. Calls stall briefly whenever it moves. */
const LEASE_RETRY_MS = 60_000;
const MAX_LEASE_RETRY_MS = 30 * 60_000;
/** How long after its start a node expects each peer's first heartbeat, in units of `syncIntervalMs`. */
const FIRST_HEARTBEAT_INTERVALS = 3;
/** The highest version that a heartbeat can name. */
const ANY_VERSION = 2 ** 52;

const MIGRATING: Hindrance = {
  kind: "closed",
  text: "a migration is running, and may convert the item at any time",
  next: "wait until that has finished or failed, and see paxos status",
};

/** With `stored`, an index has halted, and the node reads the rows of 0.7 instead. */
type IndexState = "ready" | "stored" | IndexOutage;
type Standing = Readonly<{ hasMistake: boolean; wantsLease: boolean; indexState?: IndexState }>;

/** Returns 0 for a member that can read all its indexes, and less the fewer it can. */
export function indexRank(member: { readonly indexState?: string | undefined } | undefined): number {
  const state = member?.indexState;
  return state === "building" ? -2 : state === "failed" ? -1 : 0;
}

/** A refused switch or page. It has changed nothing, so a restarted node learns of it from the next attempt. */
export interface MigrationFailure {
  readonly text: string;
  readonly code: string | undefined;
  readonly retryAtMs: number;
  /** When the first attempt at this position failed. */
  readonly sinceMs: number;
  /** When to ask for the lease again, if this is a switch. */
  readonly leaseAtMs: number;
  /** The position of the migration. A snapshot or a restore can change it, and the failure is then obsolete. */
  readonly at: object | null;
}

/**
 * Decides when a machine with `migrations` switches its version and runs its pages, and which calls this node can run.
 *
 * @internal
 */
export class Rollout {
  /** Set once every member has lacked an index, for as long as this node does. A peer that serves then has the fix. */
  sharesIndexFailure = false;
  /** Set from a restore until this node has built its indexes again. */
  followsRestore = false;
  #failure: MigrationFailure | null = null;
  readonly storedIndexes: StoredIndexUpgrade;
  #startedAtMs: number | undefined;
  #announced: Standing = { hasMistake: false, wantsLease: false, indexState: "ready" };

  constructor(protected readonly node: KeyedNode) {
    this.storedIndexes = new StoredIndexUpgrade(node);
  }

  get #build(): Build | undefined {
    return this.node.state.runner.program.build;
  }

  get hindrance(): Hindrance | null {
    return this.node.state[DATA_VERSION].hindrance ?? this.storedIndexes.mistake;
  }

  /** `undefined` if the file has the library of 0.7. */
  get indexState(): IndexState | undefined {
    const { state } = this.node;
    if (state.runner.program.indexes === undefined) return undefined;
    const { all, outage } = state[INDEXES];
    const readsRows = outage === "failed" && state[DATA_VERSION].storesIndexes && all.some(({ halt }) => halt !== null);
    return readsRows ? "stored" : outage ?? "ready";
  }

  /** Returns whether a member's file can run calls on the data. */
  fitsData({ build }: Pick<Hello, "build">): boolean {
    const { runner, [DATA_VERSION]: data } = this.node.state;
    if (build === undefined) return data.version === runner.version && data.layout.steps.length === 0;
    return build.version === data.version && !build.hasMistake && mayConvert(data.layout, build.id) &&
      this.storedIndexes.hashOf(build) === indexesHash(data.layout);
  }

  /** Whether a peer can run calls, with all its indexes. */
  get hasServingPeer(): boolean {
    return this.node.peers.some((peer) => {
      const hello = this.node.heartbeats.of(peer);
      return hello !== null && this.fitsData(hello) && indexRank(hello.build) === 0;
    });
  }

  /** Whether this node has `migrations`, and still expects the first heartbeat of a peer. */
  get isUninformed(): boolean {
    const { env, heartbeats, peers, settings } = this.node;
    return env.now() - (this.#startedAtMs ?? -Infinity) < FIRST_HEARTBEAT_INTERVALS * settings.syncIntervalMs &&
      peers.some((peer) => heartbeats.last(peer) === null);
  }

  /** Whether timers and a switch must wait for this node's indexes, or be left to a peer. */
  get awaitsIndexes(): boolean {
    const { indexState } = this;
    return indexState === "building" || (indexState === "failed" && (this.hasServingPeer || this.isUninformed));
  }

  /** The last failure of a build with this node's version. */
  get failure(): MigrationFailure | null {
    return this.#failure?.at === this.node.state[DATA_VERSION] ? this.#failure : null;
  }

  /** Like `failure`, but outlasts a retry whose page happens to end before the item that has failed. */
  get recentFailure(): MigrationFailure | null {
    return this.node.env.now() < (this.#failure?.retryAtMs ?? -Infinity) + RETRY_MS ? this.#failure : this.failure;
  }

  tell(): Pick<Hello, "build" | "machine"> {
    const build = this.#build;
    if (build === undefined) return {};
    const { buildId: id } = this.node.state.runner.program;
    return {
      // It can replicate whichever version the chain has chosen.
      machine: { ...this.node.state.runner.identity, newest: ANY_VERSION },
      build: {
        version: build.version,
        indexes: indexesHash(build),
        ...(id && { id }),
        lastConversion: this.#lastConversion,
        ...this.#standing,
      },
    };
  }

  get #standing(): Standing {
    const wantsLease = this.work === "switch" &&
      this.node.env.now() >= (this.failure?.leaseAtMs ?? -Infinity);
    return { ...this.#fitness, wantsLease };
  }

  get #fitness(): Omit<Standing, "wantsLease"> {
    const { hindrance, indexState } = this;
    return { hasMistake: hindrance?.kind === "mistake", ...(indexState && { indexState }) };
  }

  /** Whether the stored indexes are about to go out of use. */
  get endsStoredIndexes(): boolean {
    return this.#build !== undefined && this.node.state[DATA_VERSION].storesIndexes &&
      this.storedIndexes.isDue(this.#fitness);
  }

  /** Sends heartbeats at once if the peers must route differently. */
  announce(): void {
    if (this.#build === undefined) return;
    this.#startedAtMs ??= this.node.env.now();
    const known = this.#announced;
    const { hasMistake, wantsLease, indexState } = this.#announced = this.#standing;
    const { heartbeats, peers, state } = this.node;
    this.followsRestore = state[DATA_VERSION].isRestoring || (this.followsRestore && indexState === "building");
    this.sharesIndexFailure = indexState === "failed" &&
      (this.sharesIndexFailure || peers.every((peer) => heartbeats.last(peer)?.build?.indexState === "failed"));
    if (hasMistake !== known.hasMistake || wantsLease !== known.wantsLease || indexState !== known.indexState) {
      heartbeats.renew();
    }
  }

  /** The peers that are not known to be ready for this node's version. */
  get lacking(): readonly string[] {
    const { storedIndexes, node: { name: self, state: { members } } } = this;
    const own = this.#build;
    const ownHash = own && storedIndexes.hashOf({ ...this.#fitness, indexes: indexesHash(own) });
    return members.names.filter((name) => {
      if (name === self) return false;
      const theirs = this.node.heartbeats.of(name)?.build;
      if (
        theirs?.version !== own?.version || theirs?.hasMistake || this.isOtherBuild(theirs?.id, theirs?.lastConversion)
      ) {
        return true;
      }
      // Once no member serves the old version, waiting for an index would close the whole machine.
      return (theirs && storedIndexes.hashOf(theirs)) !== ownHash || (indexRank(theirs) < 0 && this.hasServingPeer);
    });
  }

  get #lastConversion(): number {
    const { build, calls } = this.node.state.runner.program;
    return Math.max(build?.steps.at(-1)?.version ?? 0, calls?.lastChange ?? 0);
  }

  /** Whether this node's file has conversions, of items or calls, that have yet to take effect on the data. */
  get hasStepsAhead(): boolean {
    const { layout, version, isEmpty } = this.node.state[DATA_VERSION];
    return this.#build !== undefined && !isEmpty && (this.#lastConversion > version || hasUserSteps(layout.steps));
  }

  /** Returns whether a peer with this node's version might convert the data differently. */
  protected isOtherBuild(id: string | undefined, lastConversion = 0): boolean {
    const { node, node: { state: { runner: { program } } } } = this;
    const { version, isEmpty } = node.state[DATA_VERSION];
    const migrates = this.hasStepsAhead || (!isEmpty && lastConversion > version);
    return !isSameBuild(id, program.buildId) && migrates &&
      !new Builds(node, this.#build!.version).arePerHost;
  }

  /** What this node has to do. A switch waits for a majority, so that every quorum has a node that can run calls. */
  get work(): "switch" | "page" | null {
    const { state, state: { members, rules } } = this.node;
    if (
      this.#build === undefined || !rules.hasBuiltIns || this.storedIndexes.mistake !== null || this.endsStoredIndexes
    ) return null;
    const work = dueWork(state[DATA_VERSION]);
    if (work !== "switch") return work;
    const { indexState, lacking } = this;
    if (this.awaitsIndexes) return null;
    // The library of 0.7 would trust what is left of the rows.
    if (indexState === undefined && this.storedIndexes.hasUnusedRows) return null;
    return members.hasQuorum((name) => !lacking.includes(name)) ? work : null;
  }

  /** Returns the update for that work, unless it has just failed. */
  next(): UpkeepUpdate | null {
    if (this.work === null || this.node.env.now() < (this.failure?.retryAtMs ?? -Infinity)) return null;
    return migrationUpdate(this.#build!.version);
  }

  /** Returns why this node must not run a command or timer now. */
  hindranceTo(update: Update): Hindrance | null {
    const { hindrance } = this;
    if (isMigration(update)) return this.next()?.value === update.value ? null : hindrance ?? MIGRATING;
    // A migration may be waiting for the room of expired answers.
    if (isUpkeep(update)) return null;
    const [name] = parseBuiltIn(update.value);
    // They run none of the machine's code, and refusing them would repeat the side effects that are under way.
    if (name === ".actions.renew" || name === ".actions.finish") return null;
    // These two are the means to get a failed migration going again.
    if (name === ".timers.cancel") return null;
    if (name !== REPAIR) return hindrance;
    if (this.failure !== null) return null;
    const isConverting = hasUserSteps(this.node.state[DATA_VERSION].layout.steps);
    return hindrance ?? (isConverting ? MIGRATING : null);
  }

  /** Call this after each entry. */
  applied(results: readonly UpdateResult[]): void {
    const { env, out, state } = this.node;
    const build = this.#build;
    if (build === undefined) return;
    for (const { update, applied, code, result: text = "" } of results) {
      if (applied) {
        if (this.#failure !== null && parseBuiltIn(update.value)[0] === REPAIR) this.#failure = null;
      } else if (isMigration(update) && update.value === migrationUpdate(build.version).value) {
        const known = this.recentFailure;
        // The text of a lack of room has sizes, which differ between attempts.
        if (causeOfCode(code) === "no_room" ? code !== known?.code : text !== known?.text) {
          out.put({ kind: "trouble", text: `version ${build.version} has halted: ${text}` });
        }
        const retryAtMs = env.now() + (code === "overlong" ? OVERLONG_RETRY_MS : RETRY_MS);
        const sinceMs = this.failure?.sinceMs ?? env.now();
        // Adding the time since the first failure doubles the pause with each attempt.
        const leaseAtMs = retryAtMs + Math.min(LEASE_RETRY_MS + env.now() - sinceMs, MAX_LEASE_RETRY_MS);
        this.#failure = { text, code, retryAtMs, sinceMs, leaseAtMs, at: state[DATA_VERSION] };
      }
    }
  }
}
