// Reachability conditions. A model that never satisfies one of its conditions would pass vacuously.
import type { Member } from "../../store/members.ts";
import type { Entry } from "../../store/entry.ts";
import type { Facts } from "./facts.ts";
import type { ReachabilityCondition } from "./model.ts";
import { nodeOf, storageIdOf } from "./names.ts";

/** Returns the node that proposed the entry. */
function ownerOf(entry: string): string {
  const { lease, operations }: Entry = JSON.parse(entry);
  return operations?.[0] ? nodeOf(operations[0].session![1]) : lease?.node ?? "";
}

/** Returns whether the node's member list contains this storage ID. */
function listsStorageId({ snapshot }: Facts, storageId: string): boolean {
  return JSON.parse(snapshot).members.members.some((member: Member) => member.memory === storageId);
}

const chosen: ReachabilityCondition = {
  name: "a value is chosen",
  holds: (_, { decisions }) => decisions.length > 0,
};

const adopted: ReachabilityCondition = {
  name: "a proposer adopts the value of another one",
  holds: (nodes) => nodes.some(({ name, accepts }) => accepts.some(({ entry }) => ownerOf(entry) !== name)),
};

const takeover: ReachabilityCondition = {
  name: "a proposal that no quorum has accepted is taken over: its value is chosen under the ID of another node",
  holds: (_, { ballots, decisions }) =>
    decisions.some(({ entry, proposer, acceptors }) => {
      const owner = ownerOf(entry);
      const isAhead = ballots.some((one) => one.proposer === owner && one.acceptors.length >= acceptors.length);
      return owner !== proposer && !isAhead;
    }),
};

const contested: ReachabilityCondition = {
  name: "two proposals of one instance are accepted, each by somebody",
  holds: (_, { ballots }) =>
    ballots.some((a) => ballots.some((b) => a.instanceNumber === b.instanceNumber && a.entry !== b.entry)),
};

const restarted: ReachabilityCondition = {
  name: "a node that has crashed votes for what is chosen",
  holds: (nodes, { decisions }) =>
    decisions.some(({ acceptors }) => nodes.some(({ name, crashes }) => crashes > 0 && acceptors.includes(name))),
};

const finished: ReachabilityCondition = {
  name: "all nodes have all 2 instances",
  holds: (nodes) => nodes.every(({ instanceNumber }) => instanceNumber === 3),
};

const skippedPrepare: ReachabilityCondition = {
  name: "an instance is decided under an ID that was prepared for an earlier one",
  holds: (nodes, { decisions }) =>
    decisions.some(({ instanceNumber, id }) =>
      !nodes.some(({ prepared }) => prepared.some((one) => one.instanceNumber === instanceNumber && one.id === id))
    ),
};

const masterElected: ReachabilityCondition = {
  name: "a node is master",
  holds: (nodes) => nodes.some(({ isMaster }) => isMaster),
};

const masterChanged: ReachabilityCondition = {
  name: "a node is master after another one",
  holds: (nodes, { decisions }) =>
    nodes.some(({ name, isMaster }) => isMaster && decisions.some(({ entry }) => ownerOf(entry) !== name)),
};

const added: ReachabilityCondition = {
  name: "a master adds a value",
  holds: (_, { decisions }) => decisions.some(({ entry }) => "operations" in JSON.parse(entry)),
};

const raced: ReachabilityCondition = {
  name: "two nodes create different clusters, and one of these chooses a value",
  holds: (nodes, { decisions }) =>
    decisions.length > 0 && new Set(nodes.flatMap(({ created }) => created.slice(0, 1))).size > 1,
};

const recreated: ReachabilityCondition = {
  name: "after all disks are lost, a second cluster chooses another value",
  holds: (nodes, { decisions }) => decisions.length > 1 && nodes.every(({ losses }) => losses > 0),
};

const unseated: ReachabilityCondition = {
  name: "a node with a new disk gets the state of a cluster that lists its lost one",
  holds: (nodes) => nodes.some((facts) => facts.losses > 0 && listsStorageId(facts, storageIdOf(facts.name, 0))),
};

const readmitted: ReachabilityCondition = {
  name: "a node that has lost its disk is admitted, and its new value is chosen",
  holds: (_, { decisions }) => decisions.some(({ entry }) => entry.includes(`"${storageIdOf("B", 1)}@`)),
};

const admitted: ReachabilityCondition = {
  name: "the first of two new disks is admitted",
  holds: (nodes) => nodes.some((facts) => listsStorageId(facts, storageIdOf("B", 1))),
};

const admittedLast: ReachabilityCondition = {
  name: "the second of two new disks is admitted",
  holds: (nodes) => nodes.some((facts) => listsStorageId(facts, storageIdOf("B", 2))),
};

const replaced: ReachabilityCondition = {
  name: "a newcomer votes for what is chosen",
  holds: (_, { decisions }) => decisions.some(({ acceptors }) => acceptors.includes("D")),
};

export const DECISION: readonly ReachabilityCondition[] = [chosen, adopted, takeover, contested];
export const CRASHES: readonly ReachabilityCondition[] = [chosen, adopted, takeover, restarted];
export const CHAIN: readonly ReachabilityCondition[] = [chosen, takeover, finished];
export const CHAIN_CRASH: readonly ReachabilityCondition[] = [...CHAIN, restarted];
export const ROUND_TRIP: readonly ReachabilityCondition[] = [chosen, adopted, skippedPrepare, finished];
export const LEASE: readonly ReachabilityCondition[] = [chosen, masterElected];
export const HANDOVER: readonly ReachabilityCondition[] = [...LEASE, masterChanged, added];
export const BOOTSTRAP: readonly ReachabilityCondition[] = [chosen, adopted, raced, recreated, unseated];
export const READMISSION: readonly ReachabilityCondition[] = [chosen, readmitted];
export const LATE_REQUEST: readonly ReachabilityCondition[] = [chosen, admitted, admittedLast];
export const REPLACEMENT: readonly ReachabilityCondition[] = [chosen, replaced];
