// The invariants and their checker. Each check returns a violation, or `null` if its invariant holds.
import type { NodeState } from "../../node/node_state.ts";
import { getOrInsert } from "../world/get_or_insert.ts";
import { ChainState, type Snapshot } from "../../store/chain_state.ts";
import { describeEntry } from "../../store/entry_text.ts";
import type { Entry } from "../../store/entry.ts";
import { type Member, Members } from "../../store/members.ts";
import type { PeerMessage } from "../../protocol/messages.ts";
import type { Bug } from "../bugs/bug.ts";
import type { Violation } from "../world/events.ts";
import { type Ballot, type Facts, isSameProposal, type Verdict } from "./facts.ts";
import type { Bounds, Model } from "./model.ts";
import { valueOf } from "./names.ts";
import { PromiseChecker } from "../checkers/promises.ts";

/** Stands for the proposal ID of an entry that creates a cluster. The first node that applies one decides it. */
const BOOTSTRAP = "the bootstrap";

/** The decisions of one cluster ID, and the results of its checks. */
interface ClusterVerdict {
  readonly decisions: readonly Ballot[];
  readonly violations: readonly (Violation | null)[];
}

/** Checks the safety invariants of a cluster state, given the facts of every host. */
export class InvariantChecker {
  #state = new ChainState(new Members([]));
  /** Caches the chain state after an instance, keyed by the previous state and the chosen entry. */
  #after = new Map<string, string>();
  #membersBySnapshot = new Map<string, readonly Member[]>();

  /** `start` is the starting state of an initial member. */
  constructor(readonly model: Model, readonly start: Pick<NodeState, "instanceNumber" | "snapshot">) {}

  check(nodes: readonly Facts[]): Verdict {
    const ballots = ballotsOf(nodes);
    const all = [...nodes.flatMap(creationsOf), ...ballots];
    // Lost disks can lead to several clusters, and each has a chain of its own.
    const clusterIds = new Set([...all, ...nodes].map(({ clusterId }) => clusterId));
    const chains = [...clusterIds].map((id) => {
      const isOwn = ({ clusterId }: Ballot | Facts): boolean => clusterId === id;
      return this.#checkCluster(nodes.filter(isOwn), all.filter(isOwn));
    });
    const violations = [
      ...chains.flatMap(({ violations }) => violations),
      checkUniqueProposals(nodes),
      checkSingleMaster(nodes),
    ];
    const violation = violations.find((one) => unlessTolerated(one, this.model.bug) !== null) ?? null;
    const decisions = chains.flatMap(({ decisions }) => decisions).filter(({ id }) => id !== BOOTSTRAP);
    return { ballots, decisions, violation };
  }

  #checkCluster(nodes: readonly Facts[], ballots: readonly Ballot[]): ClusterVerdict {
    const decisions: Ballot[] = [];
    const { instanceNumber: first, snapshot } = this.start;
    const chain = new Map([[first, JSON.stringify(snapshot)]]);
    const violations: (Violation | null)[] = [];
    for (let instance = first; instance < first + this.model.bounds.instances; instance++) {
      const before = chain.get(instance) ?? crashedLearner(nodes, instance)?.snapshot;
      if (before === undefined) continue;
      const chosen = ballots.filter((ballot) => ballot.instanceNumber === instance && this.#isChosen(ballot, before));
      const [decision] = chosen;
      if (decision === undefined) continue;
      decisions.push(decision);
      chain.set(instance + 1, this.#apply(before, decision));
      violations.push(
        checkAgreement(chosen),
        checkExactlyOnce(decision, decisions),
        checkValidity(decision, this.model.bounds),
        checkStorageIds(this.#members(before), this.#members(chain.get(instance + 1)!)),
      );
    }
    return { decisions, violations: [...violations, ...nodes.map((facts) => checkChain(facts, chain))] };
  }

  /** Returns whether a majority of the members in the snapshot `before` accepted the proposal. */
  #isChosen({ id, acceptors }: Ballot, before: string): boolean {
    if (id === BOOTSTRAP) return true;
    const members = this.#members(before);
    return 2 * members.filter(({ name }) => acceptors.includes(name)).length > members.length;
  }

  #members(snapshot: string): readonly Member[] {
    return getOrInsert(this.#membersBySnapshot, snapshot, () => (JSON.parse(snapshot) as Snapshot).members.members);
  }

  #apply(before: string, { instanceNumber, entry }: Ballot): string {
    return getOrInsert(this.#after, `${instanceNumber} ${before} ${entry}`, () => {
      this.#state.restore(JSON.parse(before));
      this.#state.apply(JSON.parse(entry), instanceNumber);
      return JSON.stringify(this.#state.save());
    });
  }
}

/** Finds a node that may have decided the previous instance with its own vote, then crashed before sending it. */
function crashedLearner(nodes: readonly Facts[], instance: number): Facts | undefined {
  return nodes.find(({ instanceNumber, crashes }) => instanceNumber === instance && crashes > 0);
}

function creationsOf({ name, created }: Facts): Ballot[] {
  return created.map((entry) => {
    const { clusterId }: Entry = JSON.parse(entry);
    return { clusterId, instanceNumber: 0, id: BOOTSTRAP, proposer: name, entry, acceptors: [name] };
  });
}

/** Collects all accepted proposals. A vote contains only the ID, and the accept contains the entry. */
function ballotsOf(nodes: readonly Facts[]): Ballot[] {
  const ballots = new Map<string, Ballot>();
  for (const accept of nodes.flatMap(({ accepts }) => accepts)) {
    const voters = nodes.filter(({ votes }) => votes.some((vote) => isSameProposal(vote, accept)));
    const acceptors = voters.map(({ name }) => name);
    const key = `${accept.clusterId} ${accept.instanceNumber} ${accept.id}`;
    if (acceptors.length > 0 && !ballots.has(key)) ballots.set(key, { ...accept, acceptors });
  }
  return [...ballots.values()];
}

/** With a planted bug, ignores violations of other kinds, so that the search continues to the expected one. */
export function unlessTolerated(violation: Violation | null, bug: Bug | null): Violation | null {
  return violation !== null && bug !== null && !bug.kinds.includes(violation.kind) ? null : violation;
}

/** Agreement: no instance ever decides two values. */
export function checkAgreement([first, ...others]: readonly Ballot[]): Violation | null {
  const other = others.find(({ entry }) => entry !== first!.entry);
  if (other === undefined) return null;
  const message = `instance ${first!.instanceNumber} is decided twice: ${describe(first!)}, and ${describe(other)}`;
  return { kind: "agreement", message };
}

/** Exactly once: no update is chosen by two instances. Each value is proposed for one instance only. */
function checkExactlyOnce({ instanceNumber, entry }: Ballot, decisions: readonly Ballot[]): Violation | null {
  const { operations }: Entry = JSON.parse(entry);
  const before = decisions.find((one) => one.entry === entry && one.instanceNumber !== instanceNumber);
  if (operations === undefined || before === undefined) return null;
  const message = `instances ${before.instanceNumber} and ${instanceNumber} have both chosen ${formatEntry(entry)}`;
  return { kind: "exactly-once", message };
}

/** A member never reverts to the storage ID of a lost disk, which could not vote. IDs in models sort by age. */
function checkStorageIds(before: readonly Member[], after: readonly Member[]): Violation | null {
  const isDead = ({ name, memory }: Member) =>
    before.some((one) => one.name === name && one.memory !== null && memory !== null && one.memory > memory);
  const dead = after.find(isDead);
  if (dead === undefined) return null;
  return { kind: "liveness", message: `node ${dead.name} is listed with storage ID ${dead.memory}, which was lost` };
}

/** Validity: only a value that was proposed for an instance is chosen there. */
function checkValidity({ instanceNumber, entry }: Ballot, { numbers }: Bounds): Violation | null {
  const { lease, operations }: Entry = JSON.parse(entry);
  const wasProposed = operations === undefined
    ? lease !== undefined && lease.node in numbers
    : operations.every((put) => put.kind === "put" && put.value === valueOf(put.session[1], instanceNumber));
  if (wasProposed || instanceNumber === 0) return null;
  const message = `instance ${instanceNumber} chose ${formatEntry(entry)}, which nobody has wanted for it`;
  return { kind: "validity", message };
}

/** A proposal ID is never used for two values in one instance. */
function checkUniqueProposals(nodes: readonly Facts[]): Violation | null {
  const accepts = nodes.flatMap(({ accepts }) => accepts);
  for (const [index, { instanceNumber, id, entry }] of accepts.entries()) {
    const other = accepts.slice(0, index).find((one) => isSameProposal(one, accepts[index]!) && one.entry !== entry);
    if (other === undefined) continue;
    const values = `${formatEntry(other.entry)} and ${formatEntry(entry)}`;
    const message = `proposal ${id} of instance ${instanceNumber} stands for two values, ${values}`;
    return { kind: "proposals", message };
  }
  return null;
}

/** A node's state equals the result of the chosen entries, and its instance number never decreases. */
function checkChain(facts: Facts, chain: ReadonlyMap<number, string>): Violation | null {
  const { name, instanceNumber, snapshot, highestSentInstance, crashes } = facts;
  const violation = (message: string): Violation => ({ kind: "chain", message: `node ${name} ${message}` });
  if (instanceNumber < highestSentInstance) {
    return violation(`has spoken of instance ${highestSentInstance} and is at ${instanceNumber}`);
  }
  const expected = chain.get(instanceNumber);
  // A node with an empty disk starts before the chain.
  if (instanceNumber < Math.min(...chain.keys())) return null;
  // The node may have cast the deciding vote, saved the decision, and crashed before sending the vote.
  if (expected === undefined) {
    return crashes > 0 ? null : violation(`is at instance ${instanceNumber}, beyond what is decided`);
  }
  if (snapshot === expected) return null;
  const machineIn = (text: string) => JSON.stringify((JSON.parse(text) as Snapshot).machine);
  const [actualState, expectedState] = [snapshot, expected].map(machineIn);
  const what = actualState === expectedState ? "other members or results of commands" : actualState;
  return violation(`has ${what} before instance ${instanceNumber}, but the chain amounts to ${expectedState}`);
}

/** There is only one master at a time. */
function checkSingleMaster(nodes: readonly Facts[]): Violation | null {
  const [first, second] = nodes.filter(({ isMaster }) => isMaster);
  if (first === undefined || second === undefined) return null;
  return { kind: "mastership", message: `nodes ${first.name} and ${second.name} are master at one moment` };
}

/** A node only learns what is decided. `checkAgreement` compares what the nodes apply in instance 0. */
export function checkLearned(
  { name, clusterId }: Facts,
  { instanceNumber, entry }: { readonly instanceNumber: number; readonly entry: Entry },
  decisions: readonly Ballot[],
): Violation | null {
  const decision = decisions.find((one) => one.clusterId === clusterId && one.instanceNumber === instanceNumber);
  const text = JSON.stringify(entry);
  if (decision?.entry === text || instanceNumber === 0) return null;
  const truth = decision === undefined ? "nothing is decided there" : describe(decision);
  const message = `node ${name} says that instance ${instanceNumber} chose ${formatEntry(text)}, but ${truth}`;
  return { kind: "agreement", message };
}

function describe({ acceptors, entry, id }: Ballot): string {
  if (id === BOOTSTRAP) return `${acceptors.join()} created the cluster with ${storageIdsIn(entry).join(", ")}`;
  return `${acceptors.join(", ")} accepted ${formatEntry(entry)} under ${id}`;
}

function storageIdsIn(entry: string): string[] {
  const { members = [] }: Entry = JSON.parse(entry);
  return members.flatMap((change) => change.kind === "admit" ? change.memory : []);
}

function formatEntry(entry: string): string {
  return JSON.stringify(describeEntry(JSON.parse(entry)));
}

/** An acceptor never breaks a promise, across crashes and instances. */
export function checkPromises(
  name: string,
  before: readonly PeerMessage[],
  now: readonly PeerMessage[],
): Violation | null {
  const checker = new PromiseChecker();
  for (const message of before) checker.sent(name, message);
  return now.map((message) => checker.sent(name, message)).find((violation) => violation !== null) ?? null;
}
