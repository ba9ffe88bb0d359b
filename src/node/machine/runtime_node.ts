import type { ClusterTime } from "../replica/cluster_time.ts";
import type { Context } from "../replica/context.ts";
import type { DataVersion } from "./deploys/replicated/data_version.ts";
import type { Heartbeats } from "../replica/peers/heartbeats.ts";
import type { Program } from "./replicated/program.ts";
import type { DerivedIndexes } from "./indexes/derived/derived_indexes.ts";

/**
 * What a runtime may ask of its node.
 *
 * @internal
 */
export interface RuntimeNode extends Context {
  readonly heartbeats: Heartbeats;
  readonly time: ClusterTime;
}

/**
 * A node with a machine. `KeyedRuntime` is used only there, so its parts need not check that these fields are set.
 *
 * @internal
 */
export type KeyedNode = RuntimeNode & {
  readonly state: {
    readonly runner: { readonly program: Program };
    readonly dataVersion: DataVersion;
    readonly indexes: DerivedIndexes;
  };
};
