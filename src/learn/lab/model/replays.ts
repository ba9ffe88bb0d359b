// Records the messages of a live cluster's recent instances for slow replay.
import { compareProposalIds, formatProposalId, type ProposalId } from "../../../paxos/instance/proposal_id.ts";
import type { Flight, Moment, NodeView } from "./moment.ts";

/** How many decisions to remember. */
const MAX_KEPT = 30;
/** How many messages of each decision to remember. */
const MAX_MESSAGES = 60;

/** The order of messages about one proposal. The nodes report them separately, so they come in any order. */
const PHASES = ["prepare", "promise", "accept", "accepted", "nack"];

interface Step {
  readonly flight: Flight;
  readonly proposalId: ProposalId;
  /** The receiver afterwards; `null` if it has not changed. */
  after: NodeView | null;
}

interface Replay {
  /** The nodes before the first message. */
  readonly start: Moment;
  readonly steps: Step[];
}

export class Replays {
  #replays = new Map<number, Replay>();

  /** Records a delivered message. */
  add(flight: Flight, moment: Moment): void {
    const { message } = flight;
    if (message === null || !("proposalId" in message)) return;
    const { instanceNumber, proposalId } = message;
    let replay = this.#replays.get(instanceNumber);
    if (replay === undefined) this.#replays.set(instanceNumber, replay = { start: moment, steps: [] });
    if (replay.steps.length < MAX_MESSAGES) replay.steps.push({ flight, proposalId, after: null });
    if (this.#replays.size > MAX_KEPT) this.#replays.delete(this.#replays.keys().next().value!);
  }

  /** Attributes a node's new state to the last message that it received. */
  changed(view: NodeView): void {
    for (const { steps } of this.#replays.values()) {
      const last = steps.findLast(({ flight }) => flight.to === view.name);
      if (last !== undefined && last.after === null) last.after = view;
    }
  }

  has(instanceNumber: number): boolean {
    return this.#replays.has(instanceNumber);
  }

  /** Returns two moments for each message of the instance: one while it is in flight, and one after it has arrived. */
  momentsOf(instanceNumber: number): readonly (readonly [before: Moment, after: Moment])[] {
    const { start, steps } = this.#replays.get(instanceNumber)!;
    const order = steps.toSorted((a, b) =>
      compareProposalIds(a.proposalId, b.proposalId) ||
      PHASES.indexOf(a.flight.type) - PHASES.indexOf(b.flight.type)
    );
    const accepts = steps.filter(({ flight }) => flight.type === "accept");
    const drinks = new Map(accepts.map(({ proposalId, flight }) => [formatProposalId(proposalId), flight]));
    let { nodes } = start;
    return order.map((step) => {
      const { drink, topic } = drinks.get(formatProposalId(step.proposalId)) ?? step.flight;
      const flight = { ...step.flight, drink, topic };
      const before = { ...start, nodes, flight: null, flights: [flight] };
      if (step.after !== null) nodes = new Map(nodes).set(step.after.name, step.after);
      return [before, { ...start, nodes, flight, flights: [] }];
    });
  }
}
