import { Heartbeats } from "../../node/peers/heartbeats.ts";
import { V1_PEERS, type V1Peers } from "../../node/versions/protocol_v1.ts";

/** Returns a class of heartbeats that recognizes the peers of 0.1 with this class. */
export function withV1Peers(Peers: typeof V1Peers): typeof Heartbeats {
  return class extends Heartbeats {
    override readonly [V1_PEERS]: V1Peers = new Peers(this.node, this);
  };
}
