// Shows real nodes like simulated ones, from their events (`paxos serve --http`, `/events`).
import type { Entry } from "../../../store/entry.ts";
import type { PeerMessage } from "../../../protocol/messages.ts";
import type { NodeState } from "../../../node/node_state.ts";
import { formatProposalId, type ProposalId } from "../../../paxos/instance/proposal_id.ts";
import { drinkIn, drinkOf, leaseIn } from "./node_views.ts";
import type { Decided, Flight, Moment, NodeView } from "./moment.ts";

/** The fields that the lab reads from an event of a node's `/events` stream. */
interface NodeEvent {
  readonly event: string;
  readonly node: string;
  readonly nodes?: readonly string[];
  readonly master?: string | null;
  readonly node_instance_number?: number;
  readonly state?: unknown;
  /** The number of keys, if the store is too large for `state`. */
  readonly keys?: number;
  readonly promised_id?: readonly [number, string] | null;
  readonly accepted_id?: readonly [number, string] | null;
  readonly accepted?: Entry | null;
  readonly from?: string;
  readonly message?: PeerMessage;
  readonly instance_number?: number;
  readonly text?: string;
  /** The entry with its conditions and failures. */
  readonly description?: string;
  readonly entry?: Entry;
  /** Why each update of the entry changed nothing, or `null`. */
  readonly no_effect?: readonly (string | null)[];
}

/** Maximum number of decisions and log lines kept. */
const MAX_KEPT = 30;

/** The state of a real cluster, reconstructed from its event streams. */
export class LiveCluster {
  /** The event log, newest first. */
  readonly lines: string[] = [];
  #nodes = new Map<string, NodeView>();
  #decided: readonly Decided[] = [];
  #drinks = new Map<string, string | null>();
  #index = 0;
  #flights = 0;

  /** Returns the current state. `flight` is a message that has just arrived or is on its way. */
  moment(flight: Flight | null = null, isFlying = false): Moment {
    return {
      index: this.#index++,
      atMs: 0,
      event: null,
      flight: isFlying ? null : flight,
      isLost: false,
      nodes: new Map(this.#nodes),
      flights: isFlying ? [flight!] : [],
      held: new Set(),
      cuts: new Set(),
      decided: this.#decided,
      orders: [],
      majorities: [],
      violation: null,
    };
  }

  /** Adds an event. Returns the message if one has arrived. */
  take(text: string): Flight | null {
    const parsed = JSON.parse(text) as NodeEvent;
    const { event, node } = parsed;
    if (event === "state") this.#state(parsed);
    else if (event === "gone" || event === "stopped") this.gone(node);
    else if (event === "chosen") this.#onChosen(parsed);
    else if (event === "caught_up") this.#say(`${node} has caught up with ${parsed.from}`);
    else if (event === "lease" || event === "trouble") this.#say(`${node}: ${parsed.text ?? event}`);
    else if (event === "received" && parsed.message && parsed.from && this.#nodes.has(parsed.from)) {
      return this.#received(parsed);
    }
    return null;
  }

  gone(node: string): void {
    const view = this.#nodes.get(node);
    if (view === undefined || view.isDown) return;
    this.#nodes.set(node, { ...viewOfAbsentNode(node, "no answer"), reached: view.reached });
    this.#say(`${node} no longer answers`);
  }

  #state({ node, nodes = [], master = null, promised_id, accepted_id, accepted = null, ...rest }: NodeEvent): void {
    for (const name of nodes) if (!this.#nodes.has(name)) this.#nodes.set(name, viewOfAbsentNode(name, "not watched"));
    const promisedId = idOf(promised_id);
    const acceptedId = idOf(accepted_id);
    const acceptor = { promisedId, acceptedId, acceptedValue: accepted };
    const instanceNumber = rest.node_instance_number ?? 0;
    // The card shows the size in place of the latest value.
    const size = rest.keys !== undefined && `${rest.keys.toLocaleString("en-US")} ${rest.keys === 1 ? "key" : "keys"}`;
    const machine = size ? [["", size, instanceNumber - 1]] : rest.state;
    // The views read no other part of the state.
    const state = { instanceNumber, snapshot: { machine }, acceptor } as NodeState;
    if (this.#nodes.get(node)?.trouble === "no answer") {
      // Check whether the node is still behind, because its event stream may reconnect only after it has caught up.
      const isCurrent = instanceNumber > (this.#decided.at(-1)?.instanceNumber ?? -1);
      this.#say(`${node} is back, and ${isCurrent ? "has caught up" : "is behind"}`);
    }
    this.#nodes.set(node, {
      ...viewOfAbsentNode(node, ""),
      trouble: null,
      isDown: false,
      drink: drinkIn(state),
      promised: promisedId && formatProposalId(promisedId),
      lease: master === node ? { left: 1 } : null,
      instanceNumber,
      reached: instanceNumber,
      state,
    });
    this.#nodes = new Map([...this.#nodes].sort(([a], [b]) => a < b ? -1 : 1));
  }

  #onChosen({ node, instance_number: instanceNumber = 0, entry = {}, no_effect: reasons, ...rest }: NodeEvent): void {
    const text = rest.description ?? "";
    this.#say(`${node} learns that @${instanceNumber} chose ${text}`);
    if (this.#decided.some((decision) => decision.instanceNumber === instanceNumber)) return;
    const applied = entry.operations?.findLast((_, position) => reasons?.[position] === null);
    const drink = applied?.kind === "put" ? applied.value : null;
    const decision = { instanceNumber, text, drink, lease: leaseIn(entry), majority: [] };
    const all = [...this.#decided, decision].sort((a, b) => a.instanceNumber - b.instanceNumber);
    // Of a series of renewals, only the ends are kept, or they would soon push out every value.
    this.#decided = all.filter(({ lease, text }, at) =>
      lease === null || all[at - 1]?.text !== text || all[at + 1]?.text !== text
    ).slice(-MAX_KEPT);
  }

  #received({ node, from, message }: NodeEvent): Flight | null {
    if (!message || !("proposalId" in message)) return null;
    const key = `${message.instanceNumber} ${formatProposalId(message.proposalId)}`;
    if (message.type === "accept") this.#drinks.set(key, drinkOf(message.value, null));
    if (this.#drinks.size > 1000) this.#drinks.clear();
    const drink = this.#drinks.get(key) ?? null;
    const letter = { from: from!, to: node, type: message.type, text: "", sentBy: 0, sentMs: 0 };
    const topic = { drink, topic: drink, isLease: false, isRenewal: false };
    return { ...letter, ...topic, id: this.#flights++, message, isRelevant: true };
  }

  #say(line: string): void {
    this.lines.unshift(line);
    this.lines.length = Math.min(this.lines.length, MAX_KEPT);
  }
}

function idOf(id: readonly [number, string] | null | undefined): ProposalId | null {
  return id ? { number: id[0], node: id[1] } : null;
}

function viewOfAbsentNode(name: string, trouble: string): NodeView {
  return {
    name,
    trouble,
    isDown: true,
    drink: null,
    was: null,
    promised: null,
    disk: { text: "", writing: null },
    tally: null,
    retry: null,
    lease: null,
    knownLease: null,
    instanceNumber: 0,
    reached: null,
    known: [],
    state: null,
    hasVote: true,
  };
}
