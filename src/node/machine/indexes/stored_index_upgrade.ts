import type { Build } from "../replicated/program.ts";
import { MACHINE_PREFIX } from "../../state/machine_keys.ts";
import { DATA_VERSION } from "../../apply/chain_state.ts";
import type { DataVersion } from "../deploys/replicated/data_version.ts";
import { type Blocker, indexMistake, NO_LAYOUT } from "../deploys/replicated/layout.ts";
import type { KeyedNode } from "../runtime_node.ts";
import type { TimeLimit } from "../calls/time_limit.ts";
import { Workspace } from "../replicated/workspace.ts";
import { fnv1a } from "../../state/hash.ts";
import { hasIndexRows } from "./replicated/index_rows.ts";
import type { IndexHealth } from "./index_health.ts";

/** What a member says about its indexes in its heartbeats. */
type Announced = Readonly<{ indexes: number; indexState?: string | undefined }>;

export function indexesHash({ indexes }: Pick<Build, "indexes">): number {
  return fnv1a(Object.keys(indexes).sort().join());
}

/**
 * Guards the stored indexes of 0.7 while a member may need them, and decides when they can go.
 *
 * @internal
 */
export class StoredIndexUpgrade {
  /** Set if a function disagrees with its stored entries. */
  mistake: Blocker | null = null;
  #sampled: DataVersion | null = null;
  /** The prefixes of the collections that had no item to sample, as on a node that has yet to catch up. */
  #unsampled: readonly string[] = [];
  /** A sample that exceeds the time limit proves nothing. Repeating it would block the node after every page. */
  #wasSampleOverlong = false;

  constructor(private readonly node: KeyedNode, private readonly health: IndexHealth) {}

  /** Returns the hash of the indexes that a member would store. */
  hashOf({ indexes, indexState }: Announced): number {
    return indexState === undefined || this.node.state[DATA_VERSION].storesIndexes ? indexes : indexesHash(NO_LAYOUT);
  }

  /** Whether index rows are left that are no longer kept up to date. */
  get hasUnusedRows(): boolean {
    const { store, [DATA_VERSION]: data } = this.node.state;
    return !data.storesIndexes && hasIndexRows(store!.rows);
  }

  /** Whether a migration must wait, because the rows disagree with the file, or are about to be dropped. */
  get holdsMigration(): boolean {
    return this.mistake !== null || this.isDue;
  }

  /**
   * Whether a switch must wait, because this file has the library of 0.7, which would trust what is left of the rows.
   */
  get holdsSwitch(): boolean {
    return this.health.indexState === undefined && this.hasUnusedRows;
  }

  /**
   * Whether the index rows should be dropped: they are still in use, but no member needs them. The protocol version
   * alone cannot show that, because a file may bundle the library of 0.7.
   */
  get isDue(): boolean {
    const { heartbeats, peers, state: { rules, runner, [DATA_VERSION]: data } } = this.node;
    if (!runner.program.build || !rules.derivesIndexes || !data.storesIndexes || data.isRestoring) return false;
    const own = { indexState: this.health.indexState, hasMistake: (data.blocker ?? this.mistake)?.kind === "mistake" };
    return [own, ...peers.map((peer) => heartbeats.last(peer)?.build)].every((build) => {
      if (build?.indexState === undefined) return false;
      return build.indexState === "ready" || build.indexState === "failed" || build.hasMistake;
    });
  }

  /** Looks for an index function that has changed without a version, once for each layout. */
  sample(timeLimit: TimeLimit): void {
    const { build } = this.node.state.runner.program;
    if (build === undefined) return;
    const { runner, store, [DATA_VERSION]: data } = this.node.state;
    if (this.#sampled === data && !this.#unsampled.some((prefix) => this.#hasRows(prefix))) return;
    this.#sampled = data;
    this.#unsampled = [];
    this.mistake = null;
    if (!data.storesIndexes || data.blocker !== null || data.isRestoring || this.#wasSampleOverlong) return;
    const suspects = Object.keys(build.indexes).filter((name) => build.indexes[name] !== data.layout.indexes[name]);
    if (suspects.length === 0) return;
    const prefixes = suspects.map((name) => `${MACHINE_PREFIX}${name.split(".")[0]}/`);
    this.#unsampled = prefixes.filter((prefix) => !this.#hasRows(prefix));
    const tookMs = timeLimit.run(runner.policyOf()!.timeLimitMs, () => {
      const name = runner.program.changedIndex?.(new Workspace(store!.rows, false, Infinity));
      if (name !== undefined) this.mistake = indexMistake(name, "changed", data.version);
    });
    this.#wasSampleOverlong = tookMs === Infinity;
  }

  #hasRows(prefix: string): boolean {
    const [row] = this.node.state.store!.rows.from(prefix);
    return row?.[0].startsWith(prefix) ?? false;
  }
}
