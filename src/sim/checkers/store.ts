import { describeEntry } from "../../store/entry_text.ts";
import type { Effect } from "../../node/ports.ts";
import type { ClientRequest, ClientResponse } from "../../protocol/requests.ts";
import { POSITIONS, revisionAt } from "../../store/steps.ts";
import { causeOfCode } from "../../store/refusals.ts";
import type { Violation } from "../world/events.ts";
import type { Checker, Witness } from "./checker.ts";
import { afterEnd, afterUpdate, difference, modelOf } from "./store_model.ts";
import type { TrueChain } from "./true_chain.ts";

/** The slowest clock on which a holder may count its lease. */
const SLOWEST_RATE = 0.975;

interface Sent {
  readonly request: ClientRequest;
  readonly atMs: number;
  /** A read must reflect the instances before this one, which an earlier answer had revealed. */
  readonly fromInstance: number;
}

/** Checks every instance and answer of `StoreWorkload` against the sequential model, and that no lease ends early. */
export class StoreChecker implements Checker {
  /** The first copy of each request, by its ID. */
  readonly #sent = new Map<string, Sent>();
  /** The ID of the request for each session tag. */
  readonly #requestIds = new Map<string, string>();
  /** The revision of each applied request, and the other way round. */
  readonly #revisions = new Map<string, number>();
  readonly #writers = new Map<number, string>();
  #revealed = 0;

  constructor(readonly chain: TrueChain) {}

  requested(request: ClientRequest, atMs: number): void {
    const { requestId } = request;
    // Track only `advance` and requests whose ID begins with "+". The others are from `SimClient`, which has its own
    // checkers.
    if (this.#sent.has(requestId) || !(requestId.startsWith("+") || request.operation === "advance")) return;
    this.#sent.set(requestId, { request, atMs, fromInstance: this.#revealed });
    if (request.operation === "propose") this.#requestIds.set(String(request.update.session), requestId);
  }

  announced(witness: Witness, effect: Effect, nowMs = 0): Violation | null {
    if (effect.kind !== "chosen" || this.#sent.size === 0) return null;
    const { instanceNumber, entry, results } = effect;
    const before = this.chain.before(instanceNumber);
    if (before === undefined) return null;
    let model = modelOf(before);
    let position = -1;
    for (const result of results) {
      const { operation: update, isNew } = result;
      const applied = result.kind === "applied";
      position += 1 + (update.kind === "commit" ? update.partEnds?.length ?? 0 : 0);
      if (!isNew || result.kind === "unknown" || (update.kind !== "put" && update.kind !== "transaction")) continue;
      if (result.kind === "refused" && causeOfCode(result.code) === "no_room") continue;
      const id = this.#requestIds.get(String(update.session)) ?? "";
      const revision = revisionAt(instanceNumber, position);
      const after = afterUpdate(model, update, revision);
      const name = `${describeEntry({ operations: [update] })} in instance ${instanceNumber}`;
      if (applied !== (after !== null)) return violation(`${name} should ${applied ? "fail" : "succeed"}`);
      model = after ?? model;
      if (!applied || !this.#sent.has(id)) continue;
      if ((this.#revisions.get(id) ?? revision) !== revision) return violation(`${name} was applied before`);
      this.#revisions.set(id, revision);
      this.#writers.set(revision, id);
    }
    for (const [id, revision] of entry.expired ?? []) {
      const lease = model.leases.find((lease) => lease.id === id && lease.revision === revision);
      if (lease === undefined) continue;
      const ageMs = nowMs - (this.#sent.get(this.#writers.get(revision) ?? "")?.atMs ?? -Infinity);
      if (ageMs * SLOWEST_RATE < (lease.delayedKeys ? lease.lockDelayMs! : lease.ttlMs!)) {
        return violation(`instance ${instanceNumber} ends lease ${id} while its holder may still count on it`);
      }
      model = afterEnd(model, lease, revisionAt(instanceNumber, POSITIONS - 1));
    }
    const actual = witness.instanceNumber === instanceNumber + 1
      ? witness.snapshot
      : this.chain.before(instanceNumber + 1);
    const wrong = actual && difference(modelOf(actual), model);
    return wrong ? violation(`after instance ${instanceNumber}, node ${witness.name} has ${wrong}`) : null;
  }

  answered(response: ClientResponse): Violation | null {
    const { requestId, node } = response;
    const sent = this.#sent.get(requestId);
    if (sent === undefined) return null;
    if (response.result === "proposed" && response.outcome !== "unknown") {
      const revision = this.#revisions.get(requestId);
      // The answer to `advance` names the next instance, not a decided one.
      const next = response.instanceNumber! + Number(sent.request.operation !== "advance");
      if (response.outcome === "chosen") this.#revealed = Math.max(this.#revealed, next);
      if (revision === undefined || revision === response.revision) return null;
      return violation(`node ${node} reports revision ${response.revision ?? "none"} for the write at ${revision}`);
    }
    if (response.result !== "listed" || sent.request.operation !== "list") return null;
    const { nodeInstanceNumber, rows } = response;
    const { key: prefix } = sent.request;
    if (nodeInstanceNumber < sent.fromInstance) {
      return violation(`node ${node} lists ${prefix} without instance ${sent.fromInstance - 1}`);
    }
    this.#revealed = Math.max(this.#revealed, nodeInstanceNumber);
    const state = this.chain.before(nodeInstanceNumber);
    if (state === undefined) return null;
    const expected = { keys: modelOf(state).keys.filter(({ key }) => key.startsWith(prefix)), leases: [] };
    const wrong = difference(modelOf({ machine: rows }), expected);
    return wrong ? violation(`under ${prefix}, node ${node} lists ${wrong}`) : null;
  }
}

function violation(message: string): Violation {
  return {
    kind: "linearizability",
    rule: "the store acts like one server, and keeps keys for their full time",
    message,
  };
}
