// Carries out a plan.
import type { KvStep, PaxosClient, ProposeOutcome } from "../client/client.ts";
import { MAX_UPDATE_BYTES } from "../store/limits.ts";
import { stepBytes } from "./item.ts";
import type { MachineRestore } from "./machine_restore.ts";
import { type Change, type Plan, type PlanOptions, replanChanges, WRITES } from "./plan.ts";
import type { RestoreRange } from "./closed_range.ts";

type LoadFailure = Pick<Exclude<ProposeOutcome, { outcome: "chosen" }>, "outcome" | "reason">;

/** Leaves space for the rest of the update. */
const MAX_ATOMIC_BYTES = MAX_UPDATE_BYTES - 1000;
/** Small enough that other clients' writes hardly wait. */
const BATCH_BYTES = 400_000;
export const INTERRUPTED = { outcome: "unknown", reason: "it was interrupted" } as const;
/** How often to send a transaction again because another client has just created or acquired one of its keys. */
const MAX_ATTEMPTS = 5;
/**
 * These first attempts also require that no key has changed since it was read. Later ones follow their read at once,
 * and do without that, because a busy key or the size of the conditions must not defeat --overwrite.
 */
const GUARDED_ATTEMPTS = 2;

export function needsBatches({ bytes, writes }: Plan): boolean {
  return writes > 1 && bytes > MAX_ATOMIC_BYTES;
}

export interface LoadListener {
  /** Called for each planned write, with what became of it. */
  settled(change: Change): void;
}

/** Each write leaves a key as the input has it, so a new plan after an interruption leads to the same result. */
export class Loader {
  readonly #overwrite: boolean;
  readonly #call: Omit<PlanOptions, "overwrite" | "deletePrefix">;

  constructor(
    private readonly client: PaxosClient,
    { overwrite, deletePrefix: _, ...call }: PlanOptions,
    private readonly listener: LoadListener,
    private readonly machine?: MachineRestore,
    private readonly range?: RestoreRange,
  ) {
    [this.#overwrite, this.#call] = [overwrite, call];
  }

  /** Returns why it has stopped early; `null` if it has not. Throws a `ReadError`. */
  async run(plan: Plan, signal?: AbortSignal): Promise<LoadFailure | null> {
    const { client, client: { clusterId } } = this;
    for (const batch of needsBatches(plan) ? batchesOf(inSafeOrder(plan)) : [[...plan.select(...WRITES)]]) {
      const failure = signal?.aborted ? INTERRUPTED : await this.#writeTogether(batch);
      if (failure !== null) return failure;
      if (client.clusterId !== clusterId) {
        return { outcome: "unknown", reason: "the cluster was recovered or re-created meanwhile" };
      }
    }
    // The machine opens last, because a repeat could not tell what its commands have changed from a conflict.
    for (const closed of [this.range, this.machine]) {
      const opened = await closed?.open();
      if (opened !== undefined && opened.outcome !== "chosen") return opened;
    }
    return null;
  }

  async #writeTogether(changes: readonly Change[]): Promise<LoadFailure | null> {
    const { client, listener } = this;
    for (let attempt = 1; changes.length > 0; attempt++) {
      const isGuarded = attempt <= GUARDED_ATTEMPTS;
      const steps = changes.map((change) => stepOf(change, isGuarded || (change[0] === "create" && !this.#overwrite)));
      const writer = this.machine ?? client.kv;
      const outcome = await (this.range?.write(writer, steps) ?? writer.txn(steps, this.#call));
      if (outcome.outcome === "chosen") break;
      if (outcome.outcome === "unknown" || attempt === MAX_ATTEMPTS) return outcome;
      if (!isGuarded && outcome.cause !== "condition") return outcome;
      const decided = await replanChanges(client, changes, { ...this.#call, overwrite: this.#overwrite });
      for (const change of decided) if (!WRITES.includes(change[0])) listener.settled(change);
      changes = decided.filter(([action]) => WRITES.includes(action));
    }
    for (const change of changes) listener.settled(change);
    return null;
  }
}

function stepOf([action, item, ifRevision]: Change, isConditional: boolean): KvStep {
  const condition = !isConditional ? {} : action === "create" ? { ifExists: false } : ifRevision ? { ifRevision } : {};
  return action === "delete" ? { op: "delete", key: item.key, ...condition } : { op: "set", ...item, ...condition };
}

/** In this order the store is never larger than at the start or at the end. */
function* inSafeOrder(plan: Plan): Generator<Change, void> {
  yield* plan.select("delete", "shrink");
  yield* plan.select("replace", "create");
}

function* batchesOf(changes: Iterable<Change>): Generator<Change[], void> {
  let batch: Change[] = [];
  let bytes = 0;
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
