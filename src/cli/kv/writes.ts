// What the commands that write keys and leases share.
import type { GetOutcome, KeyConditions, KvWriteOutcome, PaxosClient } from "../../client/client.ts";
import { type Given, integerInRange } from "../shared/arguments.ts";
import { awaitWrite, type Call, callOf, failureText, withClient, WRITE_EXIT } from "../shared/cluster.ts";
import { counted } from "../../system/platform/counted.ts";
import type { Terminal } from "../shared/terminal.ts";
import type { COMMON } from "./shared.ts";
import type { NODE } from "../shared/command.ts";

export const CONDITIONS = {
  "expect VALUE": "only if this is the current value",
  "expect-revision N": "only if this is the key's revision",
} as const;

export const EXPECT_NONE = { "expect-none": "only if the key does not exist" } as const;

export function conditionsOf(
  given: Partial<Given<{ options: typeof CONDITIONS & typeof EXPECT_NONE }>>,
): KeyConditions {
  const { expect, "expect-revision": revision } = given;
  return {
    ...(given["expect-none"] && { ifExists: false }),
    ...(expect !== undefined && { ifValue: expect }),
    ...(revision !== undefined && { ifRevision: integerInRange("--expect-revision", revision, 0, 2 ** 52) }),
  };
}

export type Send = (client: PaxosClient, call: Call) => Promise<KvWriteOutcome>;
export type Chosen = Extract<KvWriteOutcome, { outcome: "chosen" }>;

/** The key or prefix, if the command has one. */
type Target = Readonly<{ KEY?: string | undefined; prefix?: boolean; repair?: boolean }>;

/** Sends a write and prints its outcome. If it is chosen, `then` continues and may return another exit code. */
export function write(
  given: Given<{ options: typeof COMMON }> & Partial<Given<{ options: typeof NODE }>> & Target,
  terminal: Terminal,
  send: Send,
  then: (outcome: Chosen, client: PaxosClient) => Promise<number> | void = () => {},
  isLongTask = false,
): Promise<number> {
  const call = callOf(given);
  return withClient(terminal, given, async (client, { explainIfSlow }) => {
    const outcome = await awaitWrite(explainIfSlow(send(client, call)));
    const isChosen = outcome.outcome === "chosen";
    terminal.print(
      given.json ? writeJson(outcome) : isChosen ? `chosen revision ${outcome.revision}` : failureText(outcome),
    );
    if (outcome.outcome === "not_chosen" && (outcome.code === "machine_key" || given.repair)) {
      const { adviceForInternalKey } = await import("./machine_keys.ts");
      const advice = adviceForInternalKey(given.KEY ?? "", given.prefix ?? false);
      if (advice !== null) terminal.note(advice);
      else if (!given.repair) terminal.note("to correct or delete a single item, use kv put or kv del with --repair");
    }
    return (isChosen ? await then(outcome, client) : undefined) ?? WRITE_EXIT[outcome.outcome];
  }, isLongTask ? { taskTimeoutMs: call.timeoutMs } : {});
}

export function writeJson(outcome: KvWriteOutcome): string {
  const isChosen = outcome.outcome === "chosen";
  return JSON.stringify({
    outcome: outcome.outcome,
    revision: isChosen ? outcome.revision : null,
    instance_number: isChosen ? outcome.instanceNumber : null,
    lease: isChosen && outcome.lease || null,
    node: outcome.node,
    reason: isChosen ? null : outcome.reason,
    failed_step: "failedStep" in outcome ? outcome.failedStep : null,
    deleted_count: isChosen ? outcome.deletedCount : undefined,
  });
}

export function deletedText({ deletedCount, node }: Chosen): string {
  if (deletedCount !== undefined) return `deleted ${counted(deletedCount, "key")}`;
  return `node ${node} cannot tell how many keys were deleted: it has just caught up`;
}

/** Names an existing lease in the outcome, as the library does for a new one. */
export function withLease(outcome: KvWriteOutcome, lease: string | undefined): KvWriteOutcome {
  return outcome.outcome === "chosen" && lease !== undefined ? { ...outcome, lease } : outcome;
}

/** Returns the outcome of a write that was not sent, because the read before it has failed. */
export function failedBeforeWrite({ outcome, reason }: Exclude<GetOutcome, { outcome: "value" }>): KvWriteOutcome {
  return { outcome: outcome === "refused" ? "not_chosen" : "unknown", reason, node: null };
}
