import type { ClusterTime } from "../../node/replication/cluster_time.ts";
import type { Context } from "../../node/context.ts";
import type { DataVersion } from "../deploys/data_version.ts";
import type { Heartbeats } from "../../node/membership/heartbeats.ts";
import type { Program } from "../program.ts";
import type { DerivedIndexes } from "../indexes/derived_indexes.ts";

/**
 * What a runtime may ask of its node.
 *
 * @internal
 */
export interface RuntimeNode extends Context {
  readonly membership: Context["membership"] & { readonly heartbeats: Heartbeats };
  readonly replication: Context["replication"] & { readonly time: ClusterTime };
}

/**
 * A node with a machine. `MachineRuntime` is used only there, so its parts need not check that these fields are set.
 *
 * @internal
 */
export type MachineNode = RuntimeNode & {
  readonly state: {
    readonly runner: { readonly program: Program };
    readonly dataVersion: DataVersion;
    readonly indexes: DerivedIndexes;
  };
};
