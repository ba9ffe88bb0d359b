import {
  DistinguishedLearner,
  Following,
  LeadershipTransfer,
  MasterLease,
  PlainNode,
  SingleRoundTrip,
  StableLeader,
  Thrifty,
} from "@paxos/paxos";

export class WithoutPhase1 extends Following(DistinguishedLearner(SingleRoundTrip(PlainNode))) {}
export class WithoutLeases extends Thrifty(StableLeader(PlainNode)) {}
export class WithMaster extends LeadershipTransfer(MasterLease(PlainNode)) {}
