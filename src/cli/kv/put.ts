import type { KvPutOptions } from "../../client/client.ts";
import { textOf } from "../../client/kv/encoding.ts";
import { jsonBytes, MAX_UPDATE_BYTES } from "../../store/limits.ts";
import { UsageError } from "../../system/platform/errors.ts";
import { keepAlive } from "../lease/keep_alive.ts";
import { type Given, LITERAL, refuseGarbled, refuseSeveral } from "../shared/arguments.ts";
import { type Command, command, EXIT, NODE, nodeOf, QUIET } from "../shared/command.ts";
import { hintFile } from "../shared/hints.ts";
import { failureText, readInput, WRITE_EXIT, WRITE_TIMEOUT, writeTimeout } from "../shared/cluster.ts";
import { abortOnStopSignal } from "../shared/signals.ts";
import { checkKey, checkLease, COMMON, ttlOf } from "./shared.ts";
import { CONDITIONS, conditionsOf, EXPECT_NONE, type Send, withLease, write } from "./writes.ts";

const EXPIRY = {
  "ttl TIME": "delete the key after this time, such as 30s",
  "keep-alive":
    "with --ttl: renew the key until this command is stopped, and then delete it; exit with code 1 if the key is lost earlier",
  "lease ID": "attach the key to this lease, from `paxos lease grant`",
  "keep-lease": "keep the key's present lease; the key must exist",
} as const;

export const put: Command = command({
  name: "kv put",
  summary: "set a key",
  parameters: ["KEY", "VALUE"],
  options: {
    ...EXPIRY,
    ...LITERAL,
    binary: "store standard input as bytes if it is too large as text",
    repair: "set an item of a state machine, under _machine/, to this JSON; needs --expect or --expect-none",
    ...CONDITIONS,
    ...EXPECT_NONE,
    ...NODE,
    ...QUIET,
    ...COMMON,
    ...WRITE_TIMEOUT,
  },
  help: [
    "If VALUE is `-`, the value is read from standard input, and may be binary. Exit codes are those of `paxos propose`.",
    "Without --ttl, --lease or --keep-lease, the key becomes permanent, even if it had a lease before.",
  ],
  examples: {
    "paxos kv put flags/dark on": "prints the new revision",
    'paxos kv put --literal -- "$key" "$value"': "in a script, for any key and value",
  },
}, async (given, terminal) => {
  const key = checkKey(given.KEY);
  refuseGarbled({ value: given.VALUE, key });
  refuseSeveral({ "--keep-lease": given["keep-lease"], "--expect-none": given["expect-none"] });
  const repair = given.repair ? (await import("./repair.ts")).repairOf(key, given, terminal) : null;
  const options = { ...conditionsOf(given), ...expiryOf(given), ...nodeOf(given) };
  const isInput = given.VALUE === "-" && !given.literal;
  const input = isInput ? await readInput(terminal, "a value", MAX_UPDATE_BYTES) : given.VALUE;
  const value = given.binary || typeof input === "string" ? input : textIfAny(input);
  if (!given.literal) hintFile(given.VALUE, terminal);
  if (repair !== null) return await write(given, terminal, repair(value));
  const send: Send = async (client) =>
    withLease(await client.kv.put(key, value, { ...options, ...writeTimeout(given.timeout) }), options.lease);
  if (!given["keep-alive"]) return await write(given, terminal, send);
  // Listening from the start leaves no moment in which a signal would skip the deletion.
  using stop = abortOnStopSignal();
  return await write(given, terminal, send, async ({ lease }, client) => {
    if (!await keepAlive(client, lease!, options.ttlMs, stop.signal, terminal)) {
      terminal.note("the key has expired, or was deleted or replaced");
      return EXIT.no;
    }
    const outcome = await client.kv.revoke(lease!);
    if (outcome.outcome === "chosen" || "failure" in outcome) return EXIT.done;
    terminal.note(`the key stays until it expires: ${failureText(outcome)}`);
    return WRITE_EXIT[outcome.outcome];
  });
});

function expiryOf(given: Given<{ options: typeof EXPIRY }>): KvPutOptions {
  const { ttl, lease, "keep-lease": keepLease } = given;
  refuseSeveral({ "--ttl": ttl, "--lease": lease, "--keep-lease": keepLease });
  if (ttl !== undefined) return { ttlMs: ttlOf("--ttl", ttl) };
  if (given["keep-alive"]) {
    const advice = lease === undefined && !keepLease
      ? ""
      : ". For an existing lease: paxos lease renew ID --keep-alive";
    throw new UsageError(`--keep-alive needs --ttl${advice}`);
  }
  if (lease !== undefined) return { lease: checkLease("--lease", lease) };
  // Without `ifExists`, a key that has just expired would be created again without a lease, and never expire.
  return keepLease ? { keepLease, ifExists: true } : {};
}

/**
 * Returns the input as text if it is UTF-8. Refuses oversized text, which the library would store as bytes that most
 * commands cannot read.
 */
function textIfAny(input: Uint8Array): string | Uint8Array {
  const text = textOf(input);
  if (text === null || jsonBytes(text) <= MAX_UPDATE_BYTES) return text ?? input;
  const fitsAsBase64 = 4 / 3 * input.length < MAX_UPDATE_BYTES;
  throw new UsageError(
    `standard input is too large as text: with JSON's escapes, a write takes at most ${MAX_UPDATE_BYTES} bytes. ` +
      `Shorten it${fitsAsBase64 ? ", or store it as bytes with --binary" : ""}`,
  );
}
