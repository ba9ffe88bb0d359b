import type { Chain } from "../replica/chain.ts";

/** The part of `Chain` that the client request handlers use. */
export type ChainView = Pick<
  Chain,
  | "name"
  | "options"
  | "settings"
  | "env"
  | "out"
  | "instanceNumber"
  | "paxos"
  | "state"
  | "peers"
  | "voter"
  | "polls"
  | "quorumCheck"
  | "machines"
  | "transfer"
  | "stateChecksums"
  | "proposals"
  | "memberChanges"
  | "instanceSkip"
  | "heartbeats"
  | "idleSessions"
  | "decisions"
  | "isMaster"
  | "delegate"
  | "leaseStatus"
  | "offerSoon"
  | "decisionWanted"
  | "time"
  | "promisedEarlier"
>;
