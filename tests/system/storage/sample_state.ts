import { PROTOCOL_VERSION } from "../../../src/store/protocol_version.ts";
import type { NodeState, Owner } from "../../../src/node/node_state.ts";
import { DEFAULT_QUOTA_BYTES } from "../../../src/store/limits.ts";

export const OWNER: Owner = { name: "A", cluster: "test" };

/** The state of a cluster of one, without keys. */
export const BASE: NodeState = {
  memory: "a0",
  wasMember: true,
  leaseWindowMs: 0,
  instanceNumber: 1,
  snapshot: {
    members: { members: [{ name: "A", address: "A", memory: "a0", since: 0 }], removed: [] },
    sessions: [],
    watermark: -1,
    machine: [],
    version: PROTOCOL_VERSION,
    quota: DEFAULT_QUOTA_BYTES,
    clusterId: "first",
  },
  acceptor: { promisedId: null, acceptedId: null, acceptedValue: null },
};
