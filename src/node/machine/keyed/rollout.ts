import type { Hello } from "../../protocol/messages.ts";
import { DATA_VERSION } from "../../state/chain_state.ts";
import type { Update } from "../../state/entry.ts";
import { fnv1a } from "../../state/hash.ts";
import { isMigration, migrationUpdate, parseBuiltIn, REPAIR } from "../replicated/built_ins.ts";
import { type DataVersion, dueWork } from "../replicated/data_version.ts";
import { type Hindrance, indexMistake } from "../replicated/layout.ts";
import { type Build, MACHINE_PREFIX } from "../replicated/program.ts";
import { Workspace } from "../replicated/workspace.ts";
import { causeOfCode } from "../../state/refusals.ts";
import type { UpdateResult } from "../../state/sessions.ts";
import type { TimeLimit } from "../calls/time_limit.ts";
import type { KeyedNode } from "../runtime_node.ts";
import { isUpkeep, type UpkeepUpdate } from "../replicated/upkeep_updates.ts";

/** The pause before a failed page is tried again. */
const RETRY_MS = 5000;
/** The same for a page that has kept its node busy until the time limit. */
const OVERLONG_RETRY_MS = 60_000;
/** The further pause before a node asks for the lease to retry a switch. Calls stall briefly whenever it moves. */
const LEASE_RETRY_MS = 60_000;
const MAX_LEASE_RETRY_MS = 30 * 60_000;
/** The highest version that a heartbeat can name. */
const ANY_VERSION = 2 ** 52;

const MIGRATING: Hindrance = {
  kind: "closed",
  text: "a migration is running, and may convert the item at any time",
  next: "wait until that has finished or failed, and see paxos status",
};

export function indexesHash({ indexes }: Pick<Build, "indexes">): number {
  return fnv1a(Object.keys(indexes).sort().join());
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
  #failure: MigrationFailure | null = null;
  #announced = { hasMistake: false, wantsLease: false };
  #indexMistake: Hindrance | null = null;
  #sampled: DataVersion | null = null;
  /** The prefixes of the collections that had no item to sample, as on a node that has yet to catch up. */
  #unsampled: readonly string[] = [];
  /** Such a sample proves nothing. It is not repeated, because it would block the node after every page. */
  #wasSampleOverlong = false;

  constructor(protected readonly node: KeyedNode) {}

  get #build(): Build | undefined {
    return this.node.state.runner.program.build;
  }

  get hindrance(): Hindrance | null {
    return this.node.state[DATA_VERSION].hindrance ?? this.#indexMistake;
  }

  get hasChangedIndex(): boolean {
    return this.#indexMistake !== null;
  }

  /** Looks for an index function that has changed without a version, once for each layout. */
  sampleIndexes(timeLimit: TimeLimit): void {
    const build = this.#build;
    if (build === undefined) return;
    const { runner, store, [DATA_VERSION]: data } = this.node.state;
    if (this.#sampled === data && !this.#unsampled.some((prefix) => this.#hasRows(prefix))) return;
    this.#sampled = data;
    this.#unsampled = [];
    this.#indexMistake = null;
    if (data.hindrance !== null || data.isRestoring || this.#wasSampleOverlong) return;
    const suspects = Object.keys(build.indexes).filter((name) => build.indexes[name] !== data.layout.indexes[name]);
    if (suspects.length === 0) return;
    const prefixes = suspects.map((name) => `${MACHINE_PREFIX}${name.split(".")[0]}/`);
    this.#unsampled = prefixes.filter((prefix) => !this.#hasRows(prefix));
    const tookMs = timeLimit.run(runner.policyOf()!.timeLimitMs, () => {
      const name = runner.program.changedIndex?.(new Workspace(store!.rows, false, Infinity));
      if (name !== undefined) this.#indexMistake = indexMistake(name, "changed", data.version);
    });
    this.#wasSampleOverlong = tookMs === Infinity;
  }

  #hasRows(prefix: string): boolean {
    const [row] = this.node.state.store!.rows.from(prefix);
    return row?.[0].startsWith(prefix) ?? false;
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
    return {
      // It can replicate whichever version the chain has chosen.
      machine: { ...this.node.state.runner.identity, newest: ANY_VERSION },
      build: { version: build.version, indexes: indexesHash(build), ...this.#standing },
    };
  }

  get #standing(): { hasMistake: boolean; wantsLease: boolean } {
    const wantsLease = this.work === "switch" &&
      this.node.env.now() >= (this.failure?.leaseAtMs ?? -Infinity);
    return { hasMistake: this.hindrance?.kind === "mistake", wantsLease };
  }

  /** Sends heartbeats at once if the peers must route differently. */
  announce(): void {
    if (this.#build === undefined) return;
    const { hasMistake, wantsLease } = this.#announced;
    this.#announced = this.#standing;
    if (hasMistake !== this.#announced.hasMistake || wantsLease !== this.#announced.wantsLease) {
      this.node.heartbeats.renew();
    }
  }

  /** The peers that are not known to have this node's version and indexes. */
  get lacking(): readonly string[] {
    const { name: self, state: { members } } = this.node;
    const own = this.#build;
    return members.names.filter((name) => {
      const theirs = this.node.heartbeats.of(name)?.build;
      return name !== self &&
        (theirs?.version !== own?.version || theirs?.indexes !== (own && indexesHash(own)) || theirs?.hasMistake);
    });
  }

  /** What this node has to do. A switch waits for a majority, so that every quorum has a node that can run calls. */
  get work(): "switch" | "page" | null {
    const { state, state: { members, rules } } = this.node;
    if (this.#build === undefined || !rules.hasBuiltIns || this.hasChangedIndex) return null;
    const work = dueWork(state[DATA_VERSION]);
    if (work !== "switch") return work;
    const { lacking } = this;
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
    // These two are the means to get a failed migration going again.
    if (name === ".timers.cancel") return null;
    if (name !== REPAIR) return hindrance;
    if (this.failure !== null) return null;
    const isConverting = this.node.state[DATA_VERSION].layout.steps.some(({ kind }) => kind !== "index");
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
