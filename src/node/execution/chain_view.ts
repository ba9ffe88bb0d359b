import type { Chain } from "../chain.ts";
import type { AnswerBudget } from "./answer_budget.ts";
import type { Progress } from "../status/progress.ts";
import type { RecentRefusals } from "../status/recent_refusals.ts";

/** The part of a node that the client request handlers use. */
export interface ChainView extends Pick<Chain, ChainMember> {
  readonly budget: AnswerBudget;
  readonly progress: Progress;
  readonly refusals: RecentRefusals;
}

type ChainMember =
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
  | "bootstrap"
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
  | "runtime"
  | "room";
