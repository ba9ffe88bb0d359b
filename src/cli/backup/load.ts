// Carries out a plan.
import type { KvStep, PaxosClient, ProposeOutcome } from "../../client/client.ts";
import { compareKeys } from "../../state/key_order.ts";
import { MAX_UPDATE_BYTES } from "../../state/limits.ts";
import { stepBytes } from "./item.ts";
import { type Change, isHeld, type Plan, type PlanOptions, planWrites, WRITES } from "./plan.ts";

export type Unwritten = Pick<Exclude<ProposeOutcome, { outcome: "chosen" }>, "outcome" | "reason">;

/** Leaves room for the rest of the update. */
const MAX_ATOMIC_BYTES = MAX_UPDATE_BYTES - 1000;
/** Small enough that other clients' writes hardly wait. */
const BATCH_BYTES = 400_000;
/** How often to send a transaction again because another client has just created one of its keys. */
const MAX_ATTEMPTS = 5;

export function needsBatches({ hasTransactions, bytes, writes }: Plan): boolean {
  return hasTransactions && writes > 1 && bytes > MAX_ATOMIC_BYTES;
}

export interface LoadListener {
  /** Called for each planned write, with what became of it. */
  settled(change: Change): void;
  /** Called instead for a single key that the cluster does not get. */
  failed(key: string, why: Unwritten): void;
}

/** Each write leaves a key as the input has it, so a new plan after an interruption leads to the same result. */
export class Loader {
  readonly #overwrite: boolean;
  readonly #call: Omit<PlanOptions, "overwrite" | "deletePrefix">;

  constructor(
    private readonly client: PaxosClient,
    { overwrite, deletePrefix: _, ...call }: PlanOptions,
    private readonly listener: LoadListener,
  ) {
    [this.#overwrite, this.#call] = [overwrite, call];
  }

  /** Returns why it has stopped early; `null` if it has not. Throws a `ReadError`. */
  async run(plan: Plan): Promise<Unwritten | null> {
    const { client, client: { clusterId } } = this;
    if (!plan.hasTransactions) return await this.#writeEach(inSafeOrder(plan));
    for (const batch of needsBatches(plan) ? batchesOf(inSafeOrder(plan)) : [[...plan.select(...WRITES)]]) {
      const failure = await this.#writeTogether(batch);
      if (failure !== null) return failure;
      if (clusterId !== undefined && client.clusterId !== clusterId) {
        return { outcome: "unknown", reason: "the cluster was recovered or re-created meanwhile" };
      }
    }
    return null;
  }

  /** Whether a write must fail if another client has created its key since the plan. */
  #mustBeNew([action, item]: Change): boolean {
    return action === "create" && (!this.#overwrite || isHeld(item));
  }

  async #writeTogether(changes: readonly Change[]): Promise<Unwritten | null> {
    const stepOf = (change: Change): KvStep =>
      change[0] === "delete"
        ? { op: "delete", key: change[1].key }
        : { op: "set", ...change[1], ...(this.#mustBeNew(change) && { ifExists: false }) };
    for (let attempt = 1; changes.length > 0; attempt++) {
      const outcome = await this.client.kv.txn(changes.map(stepOf), this.#call);
      if (outcome.outcome === "chosen") break;
      if (outcome.outcome === "unknown" || outcome.cause !== "condition" || attempt === MAX_ATTEMPTS) return outcome;
      changes = await this.#planAgain(changes);
    }
    for (const change of changes) this.listener.settled(change);
    return null;
  }

  /** Returns the changes that remain after other clients have created some of the keys. */
  async #planAgain(changes: readonly Change[]): Promise<Change[]> {
    const items = changes.filter(([action]) => action === "create").map(([, item]) => item);
    const source = { count: items.length, items: () => items.toSorted((a, b) => compareKeys(a.key, b.key)) };
    using plan = await planWrites(this.client, source, { ...this.#call, overwrite: this.#overwrite });
    for (const change of plan.select("same", "conflict", "held")) this.listener.settled(change);
    return [...changes.filter(([action]) => action !== "create"), ...plan.select(...WRITES)];
  }

  async #writeEach(changes: Iterable<Change>): Promise<Unwritten | null> {
    const { client, listener } = this;
    for (const change of changes) {
      const [action, item] = change;
      const { key, value } = item;
      const options = { key, ...this.#call, ...(this.#mustBeNew(change) && { expect: null }) };
      const outcome = await client.propose(action === "delete" ? null : value, options);
      if (outcome.outcome === "unknown") return outcome;
      if (outcome.outcome === "chosen") listener.settled(change);
      else if (outcome.cause !== "condition") listener.failed(key, outcome);
      else {
        const found = await client.get({ key });
        listener.settled([found.outcome === "value" && found.value === value ? "same" : "conflict", item]);
      }
    }
    return null;
  }
}

/** In this order the store is never larger than at the start or at the end. */
function* inSafeOrder(plan: Plan): Generator<Change, void> {
  yield* plan.select("delete", "shrink");
  yield* plan.select("replace", "create");
}

function* batchesOf(changes: Iterable<Change>): Generator<Change[], void> {
  let [batch, bytes]: [Change[], number] = [[], 0];
  for (const change of changes) {
    const more = stepBytes(change[1]);
    if (bytes > 0 && bytes + more > BATCH_BYTES) {
      yield batch;
      [batch, bytes] = [[], 0];
    }
    batch.push(change);
    bytes += more;
  }
  yield batch;
}
