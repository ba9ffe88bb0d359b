// Judges each state of the cluster by what all machines have revealed.
import { ChainState, type Snapshot } from "../node/state/chain_state.ts";
import { type Member, Members } from "../node/membership/members.ts";
import type { NodeState } from "../node/node_state.ts";
import { Sessions } from "../node/state/sessions.ts";
import { Values } from "../node/state/values.ts";
import type { Violation } from "../sim/world/events.ts";
import { type Ballot, type Facts, isSame, type Verdict } from "./facts.ts";
import type { Model } from "./model.ts";
import {
  chosenTwice,
  deadMember,
  offChain,
  strangeValue,
  twoMasters,
  twoProposals,
  twoValues,
  unlessTolerated,
} from "./rules.ts";

/** Judges the visible behaviour. */
export class Judge {
  #state = new ChainState(new Members([]), new Sessions(new Values()));
  /** The result of the chain after an instance, by the state before it and its entry. */
  #after = new Map<string, string>();
  #lists = new Map<string, readonly Member[]>();

  /** `start` is the state of a founder. */
  constructor(readonly model: Model, readonly start: Pick<NodeState, "instanceNumber" | "snapshot">) {}

  /** Judges the facts that all machines have revealed. */
  judge(nodes: readonly Facts[]): Verdict {
    const ballots = ballotsOf(nodes);
    const decisions = new Map<number, Ballot>();
    const { instanceNumber: first, snapshot } = this.start;
    const chain = new Map([[first, JSON.stringify(snapshot)]]);
    const complaints: (Violation | null)[] = [];
    for (let instance = first; instance < first + this.model.bounds.instances; instance++) {
      const before = chain.get(instance) ?? survivor(nodes, instance)?.snapshot;
      if (before === undefined) continue;
      const chosen = ballots.filter((ballot) => ballot.instanceNumber === instance && this.#isChosen(ballot, before));
      const [decision] = chosen;
      if (decision === undefined) continue;
      decisions.set(instance, decision);
      chain.set(instance + 1, this.#apply(before, decision));
      complaints.push(twoValues(chosen), chosenTwice(decision, decisions), strangeValue(decision, this.model.bounds));
      complaints.push(deadMember(this.#members(before), this.#members(chain.get(instance + 1)!)));
    }
    complaints.push(twoProposals(nodes), ...nodes.map((facts) => offChain(facts, chain)), twoMasters(nodes));
    const violation = complaints.find((one) => unlessTolerated(one, this.model.bug) !== null) ?? null;
    return { ballots, decisions, violation };
  }

  /** Returns whether a majority of the members has accepted the proposal. `before` is the state before its instance. */
  #isChosen({ acceptors }: Ballot, before: string): boolean {
    const members = this.#members(before);
    return 2 * members.filter(({ name }) => acceptors.includes(name)).length > members.length;
  }

  #members(snapshot: string): readonly Member[] {
    let members = this.#lists.get(snapshot);
    if (members === undefined) {
      members = (JSON.parse(snapshot) as Snapshot).members.members;
      this.#lists.set(snapshot, members);
    }
    return members;
  }

  #apply(before: string, { instanceNumber, entry }: Ballot): string {
    const key = `${instanceNumber} ${before} ${entry}`;
    let after = this.#after.get(key);
    if (after === undefined) {
      this.#state.restore(JSON.parse(before));
      this.#state.apply(JSON.parse(entry), instanceNumber);
      this.#after.set(key, after = JSON.stringify(this.#state.save()));
    }
    return after;
  }
}

/** The node learned the last instance with its own vote, and crashed before anybody heard of that vote. */
function survivor(nodes: readonly Facts[], instance: number): Facts | undefined {
  return nodes.find(({ instanceNumber, crashes }) => instanceNumber === instance && crashes > 0);
}

/** Collects all accepted proposals. A vote contains only the ID, and the accept contains the entry. */
function ballotsOf(nodes: readonly Facts[]): Ballot[] {
  const ballots = new Map<string, Ballot>();
  for (const accept of nodes.flatMap(({ accepts }) => accepts)) {
    const acceptors = nodes.filter(({ votes }) => votes.some((vote) => isSame(vote, accept))).map(({ name }) => name);
    const key = `${accept.instanceNumber} ${accept.id}`;
    if (acceptors.length > 0 && !ballots.has(key)) ballots.set(key, { ...accept, acceptors });
  }
  return [...ballots.values()];
}
