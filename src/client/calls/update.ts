// Read-modify-write with compare-and-set retries.
import {
  DEFAULT_TIMEOUT_MS,
  type GetOptions,
  type ProposeOptions,
  readOptions,
  type UpdateOptions,
  withTimeLeft,
} from "../api/options.ts";
import { writeTimeoutMs } from "../transport/timing.ts";
import type { ProposeOutcome, UpdateOutcome } from "../api/outcomes.ts";
import type { Claim, ClaimRead } from "../leases/claim.ts";
import { OTHER_CLUSTER } from "./writes.ts";
import { within } from "../../system/platform/within.ts";

/** Fraction of the timeout after which retries stop. A later one could turn a definite `not_chosen` into `unknown`. */
const LAST_ATTEMPT = 0.75;

/** Returns the new value for the old one. `null` stands for no value. */
export type ValueChange = (old: string | null) => string | null | Promise<string | null>;

export interface ValueCalls {
  readonly clusterId?: string | undefined;
  get(options: GetOptions): Promise<ClaimRead>;
  propose(
    value: string | null,
    options: ProposeOptions & { readonly claim?: Claim | undefined },
  ): Promise<ProposeOutcome>;
}

/**
 * Fails writes that follow a read from an earlier cluster. A re-created cluster reuses instance numbers, so their
 * condition could hold by chance.
 */
export function withinOneCluster(client: ValueCalls): ValueCalls {
  let readFrom: string | undefined;
  return {
    async get(options) {
      const found = await client.get(options);
      if (found.outcome === "value") readFrom = client.clusterId;
      return found;
    },
    async propose(value, options) {
      if (readFrom !== undefined && readFrom !== client.clusterId) return OTHER_CLUSTER;
      const outcome = await client.propose(value, options);
      readFrom ??= client.clusterId;
      return outcome;
    },
  };
}

/** Serializes one client's updates per key. Run concurrently, all but one would conflict in every round. */
export class UpdateQueues {
  /** Completion of the last queued update, by key. */
  readonly #last = new Map<string, Promise<unknown>>();

  constructor(readonly client: ValueCalls) {}

  add(change: ValueChange, options: UpdateOptions): Promise<UpdateOutcome> {
    const { key = "" } = options;
    const outcome = update(withinOneCluster(this.client), change, options, this.#last.get(key));
    const ended: Promise<unknown> = outcome.catch(() => {}).then(() =>
      this.#last.get(key) === ended && this.#last.delete(key)
    );
    this.#last.set(key, ended);
    return outcome;
  }
}

async function update(
  client: ValueCalls,
  change: ValueChange,
  options: UpdateOptions,
  earlier?: Promise<unknown>,
): Promise<UpdateOutcome> {
  let { timeoutMs = DEFAULT_TIMEOUT_MS } = options;
  const beganMs = performance.now();
  const leftMs = () => Math.ceil(beganMs + timeoutMs - performance.now());
  if (earlier !== undefined) await within(LAST_ATTEMPT * timeoutMs, earlier);
  while (true) {
    const old = await client.get(withTimeLeft(readOptions(options, timeoutMs), timeoutMs, leftMs()));
    if (old.outcome !== "value") {
      const isFinal = old.outcome === "refused" && old.cause === "refused";
      const failure = notTried(`the value cannot be read: ${old.reason}`, isFinal ? "refused" : "busy");
      return { ...failure, ...("denied" in old && { denied: true }) };
    }
    const value = await change(old.value);
    if (value !== null && typeof value !== "string") {
      throw new TypeError(`the new value has the type ${typeof value}: return a string, or null to delete the value`);
    }
    timeoutMs = options.timeoutMs ?? Math.max(timeoutMs, writeTimeoutMs(value));
    if (leftMs() <= 0) return notTried(`the new value was not ready in ${timeoutMs / 1000} s`, "busy");
    const condition = old.instanceNumber === null ? { expect: old.value } : { expectInstance: old.instanceNumber };
    const outcome = await client.propose(value, withTimeLeft({ ...options, ...condition }, timeoutMs, leftMs()));
    if (outcome.outcome === "chosen") return { ...outcome, value };
    const hasChanged = outcome.outcome === "not_chosen" && outcome.cause === "condition";
    if (!hasChanged || performance.now() - beganMs >= LAST_ATTEMPT * timeoutMs) return outcome;
  }
}

function notTried(reason: string, cause: "refused" | "busy"): UpdateOutcome {
  return { outcome: "not_chosen", reason, cause, node: null };
}
