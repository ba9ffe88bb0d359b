import type { Chain } from "../node/chain.ts";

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
  | "seat"
  | "polls"
  | "reach"
  | "upgrade"
  | "machines"
  | "stateChecksums"
  | "proposals"
  | "memberChanges"
  | "instanceSkip"
  | "introductions"
  | "idleSessions"
  | "decisions"
  | "isMaster"
  | "delegate"
  | "leaseStatus"
  | "offerSoon"
  | "decisionWanted"
>;
