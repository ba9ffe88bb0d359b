import type { GetOptions, ProposeOptions } from "../api/options.ts";
import type { Claim, ClaimRead } from "../leases/claim.ts";
import type { ProposeOutcome } from "../api/outcomes.ts";

export interface ValueCalls {
  readonly clusterId?: string | undefined;
  get(options: GetOptions): Promise<ClaimRead>;
  propose(
    value: string | null,
    options: ProposeOptions & { readonly claim?: Claim | undefined },
  ): Promise<ProposeOutcome>;
}

/** The outcome of a write whose condition names an instance of an earlier cluster. */
export const OTHER_CLUSTER: ProposeOutcome = {
  outcome: "not_chosen",
  reason: "the cluster was recovered or re-created since the value was read: read it again",
  cause: "condition",
  node: null,
};

/**
 * Fails writes that follow a read from an earlier cluster. A re-created cluster reuses instance numbers, so their
 * condition could hold by chance.
 */
export function withinOneCluster(client: ValueCalls): ValueCalls {
  let readFrom: string | undefined;
  return {
    async get(options) {
      const found = await client.get(options);
      if (found.outcome === "value") readFrom = client.clusterId;
      return found;
    },
    async propose(value, options) {
      if (readFrom !== undefined && readFrom !== client.clusterId) return OTHER_CLUSTER;
      const outcome = await client.propose(value, options);
      readFrom ??= client.clusterId;
      return outcome;
    },
  };
}
