import { getOrInsert } from "../sim/get_or_insert.ts";
import { ChainState, type Snapshot } from "../state/chain_state.ts";
import { type Member, Members } from "../state/members.ts";
import type { NodeState } from "../node/node_state.ts";
import type { Violation } from "../sim/world/events.ts";
import { type Ballot, type Facts, isSameProposal, type Verdict } from "./facts.ts";
import type { Model } from "./model.ts";
import {
  checkAgreement,
  checkChain,
  checkExactlyOnce,
  checkSingleMaster,
  checkStorageIds,
  checkUniqueProposals,
  checkValidity,
  unlessTolerated,
} from "./invariants.ts";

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
    const decisions = new Map<number, Ballot>();
    const { instanceNumber: first, snapshot } = this.start;
    const chain = new Map([[first, JSON.stringify(snapshot)]]);
    const violations: (Violation | null)[] = [];
    for (let instance = first; instance < first + this.model.bounds.instances; instance++) {
      const before = chain.get(instance) ?? crashedLearner(nodes, instance)?.snapshot;
      if (before === undefined) continue;
      const chosen = ballots.filter((ballot) => ballot.instanceNumber === instance && this.#isChosen(ballot, before));
      const [decision] = chosen;
      if (decision === undefined) continue;
      decisions.set(instance, decision);
      chain.set(instance + 1, this.#apply(before, decision));
      violations.push(
        checkAgreement(chosen),
        checkExactlyOnce(decision, decisions),
        checkValidity(decision, this.model.bounds),
      );
      violations.push(checkStorageIds(this.#members(before), this.#members(chain.get(instance + 1)!)));
    }
    violations.push(
      checkUniqueProposals(nodes),
      ...nodes.map((facts) => checkChain(facts, chain)),
      checkSingleMaster(nodes),
    );
    const violation = violations.find((one) => unlessTolerated(one, this.model.bug) !== null) ?? null;
    return { ballots, decisions, violation };
  }

  /** Returns whether a majority of the members in the snapshot `before` accepted the proposal. */
  #isChosen({ acceptors }: Ballot, before: string): boolean {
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

/** Collects all accepted proposals. A vote contains only the ID, and the accept contains the entry. */
function ballotsOf(nodes: readonly Facts[]): Ballot[] {
  const ballots = new Map<string, Ballot>();
  for (const accept of nodes.flatMap(({ accepts }) => accepts)) {
    const acceptors = nodes.filter(({ votes }) => votes.some((vote) => isSameProposal(vote, accept))).map(({ name }) =>
      name
    );
    const key = `${accept.instanceNumber} ${accept.id}`;
    if (acceptors.length > 0 && !ballots.has(key)) ballots.set(key, { ...accept, acceptors });
  }
  return [...ballots.values()];
}
