import type { Chain } from "../replica/chain.ts";
import type { FormerName } from "../replica/compat/released_types.ts";

/** The part of `Chain` that the client request handlers use. */
export type ChainView =
  & Pick<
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
    | "upgrade"
    | "machines"
    | "firstQuota"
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
    | FormerName
  >
  & Partial<Pick<Chain, "time" | "promisedEarlier">>;
