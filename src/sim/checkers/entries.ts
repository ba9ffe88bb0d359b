// Checks what is proposed and chosen: valid values, one value for each proposal, one effect for each write.
import type { NodeState } from "../../node/node_state.ts";
import type { Effect } from "../../node/ports.ts";
import { footprintOf } from "../../node/replication/conflicts.ts";
import { formatProposalId, type ProposalId } from "../../paxos/instance/proposal_id.ts";
import type { PeerMessage } from "../../protocol/messages.ts";
import type { ClientRequest, ClientResponse } from "../../protocol/requests.ts";
import type { Entry } from "../../store/entry.ts";
import { isConditional } from "../../store/conditions.ts";
import type { Operation } from "../../store/operations.ts";
import { excerptOf } from "../../store/limits.ts";
import type { Violation } from "../world/events.ts";
import { getOrInsert } from "../world/get_or_insert.ts";
import type { Checker, Witness } from "./checker.ts";
import { textOf } from "./true_chain.ts";

/** Returns the `value` or `batch` of the client's update behind an operation; `null` if there is none. */
function valueOf(operation: Operation): string | null {
  const item = operation.kind === "commit" ? operation.call : operation;
  if (item.kind === "batch") return String(item.commands);
  return item.kind === "put" ? item.value : item.kind === "command" ? item.text : null;
}

/** Validity: only proposed values are chosen, and no two conditional writes to a key share a fencing token. */
export class ValidityChecker implements Checker {
  #proposed = new Set<string>();

  proposed(value: string): void {
    this.#proposed.add(value);
    // An entry has only the start of a long command, and of a report whose results run right after it.
    if (value.startsWith("[")) this.#proposed.add(excerptOf(value));
  }

  requested(request: ClientRequest): void {
    if (request.operation !== "propose") return;
    const { batch, value } = request.update;
    if (value !== null) this.proposed(String(batch ?? value));
  }

  announced({ name }: Witness, effect: Effect): Violation | null {
    if (effect.kind !== "chosen") return null;
    const fenced = new Set<string>();
    for (const { operation, kind, isNew } of effect.results) {
      if (operation.kind !== "put" && operation.kind !== "transaction") continue;
      const { written } = footprintOf(operation);
      const shared = written.find((key) => fenced.has(key));
      if (shared !== undefined && kind === "applied" && isNew) {
        const shownKey = JSON.stringify(shared);
        const message = `instance ${effect.instanceNumber} writes ${shownKey} again after a conditional write`;
        return { kind: "validity", message };
      }
      if (isConditional(operation)) { for (const key of written) fenced.add(key); }
    }
    const unproposed = effect.entry.operations?.map(valueOf).find((value) =>
      value !== null && !this.#proposed.has(value)
    );
    if (unproposed === undefined) return null;
    const value = JSON.stringify(unproposed);
    const message =
      `node ${name} says that instance ${effect.instanceNumber} chose ${value}, which nobody has proposed`;
    return { kind: "validity", message };
  }
}

/** A proposal has one value: no ID is used for two values in an instance. */
export class ProposalChecker implements Checker {
  #values = new Map<string, string>();

  sent(_name: string, message: PeerMessage): Violation | null {
    if (message.type !== "accept") return null;
    return this.#compare(message.instanceNumber, message.proposalId, message.value);
  }

  /** Compares a value that was accepted but not announced. */
  survived(_name: string, { instanceNumber, acceptor: { acceptedId, acceptedValue } }: NodeState): Violation | null {
    if (acceptedId === null || acceptedValue === null) return null;
    return this.#compare(instanceNumber, acceptedId, acceptedValue);
  }

  #compare(instanceNumber: number, proposalId: ProposalId, entry: Entry): Violation | null {
    const id = formatProposalId(proposalId);
    const value = textOf(entry);
    const before = getOrInsert(this.#values, `${instanceNumber} ${id}`, () => value);
    if (before === value) return null;
    const message = `proposal ${id} of instance ${instanceNumber} stands for two values, ${before} and ${value}`;
    return { kind: "proposals", message };
  }
}

/**
 * No write is applied in two instances. Writes are identified by their values, which the default workload keeps unique.
 */
export class ExactlyOnceChecker implements Checker {
  #instanceOfWrite = new Map<string, number>();

  /** With `repeats`, values need not be unique, and writes are identified by session and sequence number. */
  constructor(readonly repeats = false) {}

  /** Compares the new values of an instance with earlier ones. A repeated update must have no effect. */
  announced(_witness: Witness, effect: Effect): Violation | null {
    if (effect.kind !== "chosen") return null;
    const { instanceNumber, results } = effect;
    for (const { operation, kind, isNew } of results) {
      const timer = operation.kind === "commit" && operation.call.kind === "timer" ? operation.call : undefined;
      const value = timer?.text ?? valueOf(operation);
      if (kind !== "applied" || !isNew || value === null) continue;
      const write = timer?.key ?? (this.repeats ? String(operation.session) : value);
      const before = this.#instanceOfWrite.get(write) ?? instanceNumber;
      this.#instanceOfWrite.set(write, before);
      if (before === instanceNumber) continue;
      const written = JSON.stringify(value);
      const message = `${written} was written once, but instances ${before} and ${instanceNumber} both apply it`;
      return { kind: "exactly-once", message };
    }
    return null;
  }
}

/** Compares every final outcome that a node sends with the chain, whether or not a client receives it. */
export class OutcomeChecker implements Checker {
  /** The session tag of each request for an update. */
  readonly #tags = new Map<string, string>();
  /**
   * By tag: the instance that applied the update, or `null` if it failed there or was refused for good, and who says
   * so.
   */
  readonly #outcomes = new Map<string, { readonly appliedAt: number | null; readonly source: string }>();

  requested(request: ClientRequest): void {
    if (request.operation === "propose") this.#tags.set(request.requestId, String(request.update.session));
  }

  announced(_witness: Witness, effect: Effect): Violation | null {
    if (effect.kind !== "chosen") return null;
    const { instanceNumber, results } = effect;
    for (const { operation: { session }, kind, isNew } of results) {
      if (!isNew || kind === "unknown" || session === undefined) continue;
      const violation = this.#compare(String(session), kind === "applied" ? instanceNumber : null, "the chain");
      if (violation !== null) return violation;
    }
    return null;
  }

  answered(response: ClientResponse): Violation | null {
    const tag = this.#tags.get(response.requestId);
    if (tag === undefined || response.result !== "proposed" || response.outcome === "unknown") return null;
    return this.#compare(tag, response.outcome === "chosen" ? response.instanceNumber : null, `node ${response.node}`);
  }

  #compare(tag: string, appliedAt: number | null, source: string): Violation | null {
    const earlier = this.#outcomes.get(tag);
    if (earlier === undefined) this.#outcomes.set(tag, { appliedAt, source });
    if (earlier === undefined || earlier.appliedAt === appliedAt) return null;
    // The exactly-once checker reports a chain that contradicts itself.
    if (source === "the chain" && earlier.source === source) return null;
    const says = (at: number | null) => at === null ? "not chosen" : `chosen in instance ${at}`;
    return {
      kind: "linearizability",
      rule: "a final outcome is true",
      message: `update ${tag} is ${says(earlier.appliedAt)} according to ${earlier.source}, ` +
        `and ${says(appliedAt)} according to ${source}`,
    };
  }
}
