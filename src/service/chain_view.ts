import type { Chain } from "../node/chain.ts";

/** What those who answer clients see of the chain. */
export type ChainView = Pick<
  Chain,
  | "name"
  | "options"
  | "env"
  | "out"
  | "instanceNumber"
  | "paxos"
  | "state"
  | "peers"
  | "seat"
  | "polls"
  | "reach"
  | "upgrade"
  | "machines"
  | "stateChecksums"
  | "proposals"
  | "idleSessions"
  | "decisions"
  | "isMaster"
  | "delegate"
  | "leaseStatus"
  | "offerSoon"
  | "decisionWanted"
>;
