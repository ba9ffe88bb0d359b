// Explains from a trace why an instance was decided as it was.
import type { Decision } from "../../protocol/status_reports.ts";
import { describeApplied, describeEntry } from "../../store/entry_text.ts";
import type { Entry } from "../../store/entry.ts";
import type { PeerMessage } from "../../protocol/messages.ts";
import {
  compareProposalIds,
  formatProposalId,
  type ProposalId,
  sameProposalId,
} from "../../paxos/instance/proposal_id.ts";
import { tryParse } from "../../common/json.ts";
import { name as isName } from "../../protocol/wire/entry_shapes.ts";
import { peerMessage, proposalId as isProposalId } from "../../protocol/wire/peer_shapes.ts";
import { anything, flag, listOf, orNull, record, text, whole } from "../../protocol/wire/shapes.ts";
import { steps } from "../../protocol/wire/store_shapes.ts";
import type { ClientUpdate } from "../../protocol/requests.ts";
import { updateOf } from "../../node/execution/updates.ts";
import { TRACE_FORMAT } from "./trace.ts";
import { getOrInsert } from "../world/get_or_insert.ts";

/** What a trace says about an instance. */
type TracedDecision =
  | { readonly kind: "decided"; readonly members: readonly string[]; readonly decision: Decision }
  /** The instance is not decided, or was decided by a single member. `reached` is the highest instance in the trace. */
  | { readonly kind: "undecided"; readonly reached: number }
  /** The file is not a valid trace: the line, counted from 1, and the problem. */
  | { readonly kind: "damaged"; readonly line: number; readonly reason: string };

type Json = Readonly<Record<string, unknown>>;

interface Ballot {
  readonly id: ProposalId;
  entry: Entry | null;
  readonly acceptedBy: Set<string>;
  /** For each acceptor that promised, what it had accepted before. */
  readonly promises: Map<string, ProposalId | null>;
  /** The receivers of the accept. After the first one, further promises change nothing. */
  readonly recipients: Set<string>;
}

interface State {
  readonly instance_number: number;
  readonly members: readonly string[];
  readonly promised_id: ProposalId | null;
  readonly accepted_id: ProposalId | null;
  readonly accepted_value: Entry | null;
}

const isState = record({
  instance_number: whole(),
  members: listOf(isName),
  machine: anything,
  promised_id: orNull(isProposalId),
  accepted_id: orNull(isProposalId),
  accepted_value: anything,
});
const isOldUpdates = listOf(record({ value: orNull(text()) }, { key: text(), steps }, "keep"));
const isNode = record({ node: isName, joins: flag, clock_rate: anything, clock_offset_ms: anything });
const isDatagram = record({ from: text(), to: text(), type: text(), text: text(), sent_at: whole() });

/** Reads a trace, as written by `traceStorm`. */
export function explainTrace(lines: Iterable<string>, instanceNumber: number): TracedDecision {
  let reader: Reader | null = null;
  let number = 0;
  for (const line of lines) {
    number++;
    if (line === "") continue;
    const json = parse(line);
    if (json === null) return { kind: "damaged", line: number, reason: "it is not a JSON object" };
    if (reader === null) {
      const initialMembers = initialMembersOf(json);
      if (initialMembers === null) {
        return { kind: "damaged", line: number, reason: `it is not the head of a trace of version ${TRACE_FORMAT}` };
      }
      reader = new Reader(initialMembers, instanceNumber);
    } else {
      const decision = reader.read(json);
      if (decision !== null) return { kind: "decided", members: reader.members, decision };
    }
  }
  return reader === null
    ? { kind: "damaged", line: 1, reason: "the file is empty" }
    : { kind: "undecided", reached: reader.reached };
}

class Reader {
  reached = 0;
  #states = new Map<string, State>();
  #ballots = new Map<string, Ballot>();

  /** The members of the instance, as far as they are known. */
  constructor(public members: readonly string[], readonly instanceNumber: number) {}

  /** Adds an event. Returns the decision if it completes a quorum. */
  read(json: Json): Decision | null {
    const delivery = deliveryOf(json);
    if (delivery !== null) this.#onDelivery(delivery.from, delivery.to, delivery.message);
    for (const [node, state] of Object.entries(Object(json.nodes))) this.#onStateChange(node, state, delivery);
    // A node that has reached the instance knows its members.
    if (this.reached < this.instanceNumber) return null;
    for (const ballot of this.#ballots.values()) if (this.#isQuorum(ballot.acceptedBy)) return this.#decision(ballot);
    return null;
  }

  #isQuorum(names: ReadonlySet<string>): boolean {
    return 2 * this.members.filter((name) => names.has(name)).length > this.members.length;
  }

  #decision({ id, entry: value, acceptedBy, promises }: Ballot): Decision {
    const isKnown = this.#isQuorum(new Set(promises.keys()));
    const entry = entryOf(value);
    return {
      instanceNumber: this.instanceNumber,
      proposalId: id,
      text: describeEntry(entry),
      description: describeApplied(entry, []),
      acceptedBy: [...acceptedBy].sort(),
      promises: isKnown ? [...promises].map(([acceptor, acceptedId]) => ({ acceptor, acceptedId })) : null,
      promisedEarlier: false,
    };
  }

  #onDelivery(from: string, to: string, message: PeerMessage): void {
    if (!("proposalId" in message) || message.instanceNumber !== this.instanceNumber) return;
    const ballot = this.#ballot(message.proposalId);
    switch (message.type) {
      case "promise":
        if (to === message.proposalId.node && ballot.recipients.size === 0) {
          ballot.promises.set(from, message.acceptedId);
        }
        break;
      case "accept":
        ballot.recipients.add(from).add(to);
        ballot.entry = message.value;
        break;
      case "accepted":
        ballot.acceptedBy.add(from);
    }
  }

  /** A node sends no datagrams to itself. Its own promise and vote are visible in its state. */
  #onStateChange(name: string, json: unknown, delivery: ReturnType<typeof deliveryOf>): void {
    const before = this.#states.get(name);
    if (isState(json) !== null) return void this.#states.delete(name);
    const state = json as State;
    const { instance_number, promised_id, accepted_id, accepted_value } = state;
    this.#states.set(name, state);
    this.reached = Math.max(this.reached, instance_number);
    if (instance_number === this.instanceNumber) {
      this.members = state.members;
      if (promised_id?.node === name && !sameProposalId(promised_id, before?.promised_id ?? null)) {
        const reported = sameProposalId(accepted_id, promised_id) ? before?.accepted_id ?? null : accepted_id;
        const { promises } = this.#ballot(promised_id);
        // Keep the first record, because after a restart an old promise looks like a new one.
        if (!promises.has(name)) promises.set(name, reported);
      }
      if (accepted_id !== null) {
        const ballot = this.#ballot(accepted_id);
        ballot.entry = accepted_value;
        ballot.acceptedBy.add(name);
        if (accepted_id.node === name) ballot.recipients.add(name);
      }
    }
    // If it accepted and learned in one step, its state never showed the vote.
    if (before?.instance_number !== this.instanceNumber || instance_number !== this.instanceNumber + 1) return;
    if (delivery?.message.type === "snapshot") return;
    const recipients = [...this.#ballots.values()].filter((ballot) =>
      ballot.recipients.has(name) && compareProposalIds(ballot.id, before.promised_id) >= 0
    );
    recipients.sort((a, b) => compareProposalIds(b.id, a.id))[0]?.acceptedBy.add(name);
  }

  #ballot(id: ProposalId): Ballot {
    const create = (): Ballot => ({
      id,
      entry: null,
      acceptedBy: new Set(),
      promises: new Map(),
      recipients: new Set(),
    });
    return getOrInsert(this.#ballots, formatProposalId(id), create);
  }
}

/** A trace that release 0.9 has written has the clients' updates in place of operations. */
function entryOf(json: unknown): Entry {
  const { updates, ...entry } = Object(json);
  if (isOldUpdates(updates) !== null) return entry;
  const converted = (updates as ClientUpdate[]).map((update) => updateOf(update, false));
  return { ...entry, operations: converted.filter((update) => "kind" in update) };
}

function deliveryOf({ kind, datagram }: Json) {
  if ((kind !== "deliver" && kind !== "duplicate") || isDatagram(datagram) !== null) return null;
  const { from, to, text } = datagram as Readonly<Record<"from" | "to" | "text", string>>;
  // The header is not checked, because it only decides whether a running node takes the message.
  const message = parse(text)?.message;
  return peerMessage(message) === null ? { from, to, message: message as PeerMessage } : null;
}

function initialMembersOf({ trace, nodes }: Json): string[] | null {
  if (trace !== TRACE_FORMAT || listOf(isNode)(nodes) !== null) return null;
  const hosts = nodes as readonly { readonly node: string; readonly joins: boolean }[];
  return hosts.filter(({ joins }) => !joins).map(({ node }) => node);
}

function parse(line: string): Json | null {
  const json = tryParse(line);
  return typeof json === "object" && !Array.isArray(json) ? json as Json | null : null;
}
