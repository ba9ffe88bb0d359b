import { setTimeout as sleep } from "node:timers/promises";
import type { KeyConditions, KvClient, KvWriteOutcome, PaxosClient, Step } from "../../client/client.ts";
import { textOf } from "../../client/kv/encoding.ts";
import { deleteInBatches } from "../../client/kv/prefix_deletion.ts";
import { parseJson } from "../../config/json_document.ts";
import { jsonBytes, MAX_LEASE_MS, MAX_SHORT_KEY_UNITS, MAX_UPDATE_BYTES } from "../../state/limits.ts";
import { ConfigurationError, UsageError } from "../../platform/errors.ts";
import { steps as stepsShape } from "../../wire/store_shapes.ts";
import { duration, type Given, integerInRange, refuseGarbled } from "../shared/arguments.ts";
import { timeoutMs, withClient } from "../shared/cluster.ts";
import { type Command, command, EXIT } from "../shared/command.ts";
import { counted } from "../shared/counted.ts";
import { hintPrefix } from "../shared/hints.ts";
import { Progress } from "../shared/progress.ts";
import { awaitWrite, failureText, readFileOrInput, readInput, WRITE_EXIT } from "../shared/requests.ts";
import { onStopSignal } from "../shared/signals.ts";
import { checkSmallStore } from "../shared/small_store.ts";
import type { Terminal } from "../shared/terminal.ts";
import { checkKey, COMMON } from "./shared.ts";

const CONDITIONS = {
  "expect VALUE": "only if this is the current value",
  "expect-revision N": "only if this is the key's revision",
} as const;

/** Leaves time for a second attempt if a renewal fails. */
const RENEWALS_PER_TTL = 3;
const MAX_INTERVAL_MS = 3_600_000;

export const put: Command = command({
  name: "kv put",
  summary: "set a key",
  parameters: ["KEY", "VALUE"],
  options: {
    "ttl TIME": "delete the key after this time, such as 30s",
    "keep-alive": "with --ttl: renew the key until stopped, then delete it; exit with 1 if it is lost",
    binary: "store standard input as bytes if it is too large as text",
    ...CONDITIONS,
    "expect-none": "only if the key does not exist",
    ...COMMON,
  },
  help: ["If VALUE is `-`, any bytes are read from standard input. Exit codes are those of `paxos propose`."],
  examples: { "paxos kv put flags/dark on": "prints the new revision" },
}, async (given, terminal) => {
  const key = checkKey(given.KEY);
  refuseGarbled({ value: given.VALUE, key });
  const ttlMs = given.ttl === undefined ? undefined : duration("--ttl", given.ttl, 0.1, MAX_LEASE_MS / 1000);
  if (given["keep-alive"] && ttlMs === undefined) throw new UsageError("--keep-alive needs --ttl");
  const options = { ...conditionsOf(given), ...(ttlMs && { ttlMs }), ...(given["expect-none"] && { ifExists: false }) };
  const input = given.VALUE === "-" ? await readInput(terminal, "a value", MAX_UPDATE_BYTES) : given.VALUE;
  const value = given.binary || typeof input === "string" ? input : textIfAny(input);
  const send: Send = async (client, timeoutMs) => {
    await checkSmallStore(client, { key, bytes: input.length }, timeoutMs);
    return await client.kv.put(key, value, { ...options, timeoutMs });
  };
  if (!given["keep-alive"]) return await write(given, terminal, send);
  // Listening from the start leaves no moment in which a signal would skip the deletion.
  const stopped = new AbortController();
  const removeListeners = onStopSignal(() => stopped.abort());
  return await write(
    given,
    terminal,
    send,
    (client, lease) => keepAlive(client, lease, ttlMs!, stopped.signal, terminal),
  )
    .finally(removeListeners);
});

export const del: Command = command({
  name: "kv del",
  summary: "delete a key, or all keys with a prefix",
  parameters: ["KEY?"],
  options: {
    prefix: "delete all keys that begin with KEY",
    all: "instead of KEY: delete every key, and the unnamed value",
    ...CONDITIONS,
    ...COMMON,
  },
  help: [
    "Exits with code 1 if there is nothing to delete. A prefix is deleted atomically, unless its keys are too many for one update: " +
    "then they go in batches, each with its own timeout.",
  ],
  examples: { "paxos kv del flags/ --prefix": "delete all flags" },
}, (given, terminal) => {
  if (given.all && given.KEY !== undefined) throw new UsageError("use only one of KEY and --all");
  if (!given.all && given.KEY === undefined) throw new UsageError("KEY is missing");
  const key = given.KEY === undefined ? "" : checkKey(given.KEY);
  const conditions = conditionsOf(given);
  const isPrefix = given.prefix || given.all;
  if (isPrefix && Object.keys(conditions).length > 0) {
    throw new UsageError(`${given.all ? "--all" : "--prefix"} allows no condition`);
  }
  return write(given, terminal, async (client, timeoutMs) => {
    const { kv } = client;
    await checkSmallStore(client, { key }, timeoutMs);
    if (isPrefix) return await deletePrefix(kv, key, timeoutMs, terminal);
    const outcome = await kv.delete(key, { ...conditions, ifExists: true, timeoutMs });
    if (outcome.outcome !== "not_chosen" || outcome.failure !== "missing") return outcome;
    hintPrefix("del", key, terminal);
    return { ...outcome, reason: `there is no key ${key}` };
  });
});

async function deletePrefix(
  kv: KvClient,
  prefix: string,
  timeoutMs: number,
  terminal: Terminal,
): Promise<KvWriteOutcome> {
  const found = await kv.list(prefix, { keysOnly: true, limit: 1, timeoutMs });
  if (found.outcome !== "value") {
    return { outcome: found.outcome === "refused" ? "not_chosen" : "unknown", reason: found.reason, node: null };
  }
  if (found.entries.length === 0) {
    const reason = prefix === "" ? "there are no keys" : `no key begins with ${prefix}`;
    return { outcome: "not_chosen", reason, node: found.node };
  }
  using progress = new Progress();
  let count = 0;
  const outcome = await deleteInBatches(kv, prefix, { timeoutMs }, (deleted) => {
    if (count === 0) terminal.note("too many keys for one update: deleting them in batches, which is not atomic");
    count = deleted;
    progress.show(`deleted ${counted(deleted, "key")}`);
  });
  progress.clear();
  if (count > 0 && outcome.outcome === "chosen") terminal.note(`deleted ${counted(count, "key")}`);
  return outcome;
}

export const txn: Command = command({
  name: "kv txn",
  summary: "check and change several keys, all or nothing",
  parameters: ["FILE?"],
  options: COMMON,
  help: [
    "Runs the JSON list of steps in FILE or on standard input, in order:\n" +
    '  {"op": "set", "key": KEY, "value": VALUE}\n' +
    '  {"op": "delete", "key": KEY}       "prefix": true deletes a prefix\n' +
    '  {"op": "check", "key": KEY}',
    'Each may have the conditions "ifValue", "ifRevision" and "ifExists". If one fails, nothing changes.',
  ],
  examples: { "paxos kv txn switch.json": "run the steps in switch.json" },
}, async (given, terminal) => {
  const [text, source] = await readFileOrInput(terminal, given.FILE ?? "-", "the steps", "Name a JSON file");
  const { value: steps, repeated: [repeated] } = parseJson(text, source);
  const problem = repeated === undefined ? stepsShape(steps) : `.${repeated} appears twice`;
  if (problem !== null) throw new ConfigurationError(`${source}: steps${problem}. See: paxos help kv txn`);
  const keys = (steps as Step[]).map((step) => "key" in step ? step.key : "");
  return await write(given, terminal, async (client, timeoutMs) => {
    await checkSmallStore(client, { key: keys.find(({ length }) => length > MAX_SHORT_KEY_UNITS) }, timeoutMs);
    return await client.kv.txn(steps as Step[], { timeoutMs });
  });
});

/** The library would store text that is too large as bytes, which most commands cannot read. */
function textIfAny(input: Uint8Array): string | Uint8Array {
  const text = textOf(input);
  if (text === null || jsonBytes(text) <= MAX_UPDATE_BYTES) return text ?? input;
  const fitsAsBase64 = 4 / 3 * input.length < MAX_UPDATE_BYTES;
  throw new UsageError(
    `standard input is too large as text: with JSON's escapes, a write takes at most ${MAX_UPDATE_BYTES} bytes. ` +
      `Shorten it${fitsAsBase64 ? ", or store it as bytes with --binary" : ""}`,
  );
}

function conditionsOf({ expect, "expect-revision": revision }: Given<{ options: typeof CONDITIONS }>): KeyConditions {
  return {
    ...(expect !== undefined && { ifValue: expect }),
    ...(revision !== undefined && { ifRevision: integerInRange("--expect-revision", revision, 0, 2 ** 52) }),
  };
}

type Send = (client: PaxosClient, timeoutMs: number) => Promise<KvWriteOutcome>;

/** Sends a write and prints its outcome. `hold` then takes over the lease that it created. */
function write(
  given: Given<{ options: typeof COMMON }>,
  terminal: Terminal,
  send: Send,
  hold?: (client: PaxosClient, lease: string) => Promise<number>,
): Promise<number> {
  const waitMs = timeoutMs(given.timeout);
  return withClient(terminal, given.config, async (client, configuration) => {
    const outcome = await awaitWrite(client, configuration, terminal, send(client, waitMs));
    const isChosen = outcome.outcome === "chosen";
    const json = {
      outcome: outcome.outcome,
      revision: isChosen ? outcome.revision : null,
      instance_number: isChosen ? outcome.instanceNumber : null,
      lease: isChosen && outcome.lease || null,
      node: outcome.node,
      reason: isChosen ? null : outcome.reason,
      failed_step: "failedStep" in outcome ? outcome.failedStep : null,
    };
    terminal.print(
      given.json ? JSON.stringify(json) : isChosen ? `chosen revision ${outcome.revision}` : failureText(outcome),
    );
    return isChosen && hold ? await hold(client, outcome.lease!) : WRITE_EXIT[outcome.outcome];
  });
}

/** Renews a lease until the signal aborts, and then revokes it. It keeps trying in an outage, which a lease outlasts. */
async function keepAlive(
  { kv }: PaxosClient,
  lease: string,
  ttlMs: number,
  signal: AbortSignal,
  terminal: Terminal,
): Promise<number> {
  const intervalMs = Math.min(ttlMs / RENEWALS_PER_TTL, MAX_INTERVAL_MS);
  let nextMs = performance.now() + intervalMs;
  while (await sleep(Math.max(nextMs - performance.now(), 0), true, { signal }).catch(() => false)) {
    nextMs = performance.now() + intervalMs;
    const outcome = await kv.renew(lease);
    if (outcome.outcome === "chosen") continue;
    const isLost = outcome.outcome === "not_chosen" && outcome.failure === "no_lease";
    terminal.note(isLost ? "the key has expired, or was deleted or replaced" : `not renewed: ${failureText(outcome)}`);
    if (isLost) return EXIT.no;
  }
  const outcome = await kv.revoke(lease);
  if (outcome.outcome === "chosen" || "failure" in outcome) return EXIT.done;
  terminal.note(`the key stays until it expires: ${failureText(outcome)}`);
  return WRITE_EXIT[outcome.outcome];
}
