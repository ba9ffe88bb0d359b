import type { PaxosClient, ProposeOptions, ProposeOutcome } from "../client/client.ts";
import { textOf } from "../client/kv/encoding.ts";
import { outcomeToJson, withKind } from "../server/http/json.ts";
import { jsonBytes, MAX_UPDATE_BYTES, tooLarge } from "../store/limits.ts";
import { UsageError } from "../system/platform/errors.ts";
import { integerInRange, LITERAL, refuseGarbled, refuseSeveral } from "./shared/arguments.ts";
import {
  awaitWrite,
  failureText,
  readInput,
  withClient,
  WRITE_EXIT,
  WRITE_TIMEOUT,
  writeTimeout,
} from "./shared/cluster.ts";
import { type Command, command, CONNECTION, EXIT, JSON_OUTPUT, NODE, QUIET } from "./shared/command.ts";
import { escapeLine } from "../system/platform/escape.ts";
import { within } from "../system/platform/within.ts";
import { hintFile, hintKey, hintPrefix } from "./shared/hints.ts";
import type { Terminal } from "./shared/terminal.ts";
import { nextPageCall } from "../machine/run/call.ts";
import { idempotencyOptions } from "../client/calls/writes.ts";

const MEMBERS_WRITE_TIMEOUT_MS = 500;
/** How long `--no-wait` gives the value to leave this process. */
const NO_WAIT_MS = 500;

export const propose: Command = command({
  name: "propose",
  summary: "set a value, and wait for the outcome",
  parameters: ["NODE?", "VALUE?"],
  options: {
    "key KEY":
      'the key to set (default: the unnamed value); without it, a state machine takes VALUE as a command: ["NAME",ARGUMENT]',
    delete: "delete the value; omit VALUE",
    ...LITERAL,
    "expect VALUE": "write only if this is the current value",
    "expect-none": "write only if there is no value",
    "expect-instance N": "write only if instance N chose the current value (`paxos get --json` prints it)",
    "idempotency-key ID": "run a command once: a repeat with this ID gets the first answer",
    ...WRITE_TIMEOUT,
    "no-wait": "send the value and exit immediately; it may be lost",
    // Declare --node explicitly. As an alias of the parameter NODE, its argument would be taken for VALUE if that is
    // missing.
    ...NODE,
    ...QUIET,
    ...JSON_OUTPUT,
    ...CONNECTION,
  },
  help: [
    "Without NODE, any node may answer. In that case, a VALUE that is the name of a node needs --literal. The " +
    "command returns when a majority of the nodes has saved the value.",
    "If VALUE is `-`, it is read from standard input, as UTF-8 text. Write -- before a value that begins with a dash.",
    "Prints one of these lines:\n" +
    "  chosen INSTANCE VALUE   the value is set (exit code 0)\n" +
    "  not chosen: REASON      the value was not set, and will not be (1)\n" +
    "  unknown: REASON         no answer came in time; the value may still be set (3)",
  ],
  examples: {
    "paxos propose hello": "set the value through any node",
    "paxos propose B v2 --expect v1": "set v2 only if the value is still v1",
    "paxos propose A on --key dark-mode": "set the key dark-mode",
    "paxos propose A - < notes.txt": "store a small file",
  },
}, async (given, terminal) => {
  const condition = conditionOf(given.expect, given["expect-none"], given["expect-instance"]);
  const timeout = writeTimeout(given.timeout);
  const { key, "idempotency-key": idempotencyKey } = given;
  refuseSeveral({ "--key": key, "--idempotency-key": idempotencyKey });
  const isValueAlone = given.VALUE === undefined && !given.delete;
  const [named, typed] = isValueAlone ? [undefined, given.NODE] : [given.NODE, given.VALUE];
  refuseSeveral({ NODE: named, "--node": given.node });
  const node = named ?? given.node;
  if (!given.delete) refuseGarbled({ value: typed, key });
  if (given.delete !== (typed === undefined)) throw new UsageError("give either VALUE or --delete");
  const value = typed === "-" && !given.literal ? await readValue(terminal) : typed ?? null;
  if (typed !== undefined && !given.literal) hintFile(typed, terminal);
  const bytes = jsonBytes({ value, ...(key !== undefined && { key }), ...condition });
  const problem = tooLarge(bytes);
  if (problem !== null) throw new UsageError(problem);
  const others = [key, idempotencyKey, given.timeout, ...Object.values(condition)].some((option) =>
    option !== undefined
  );
  if (given["no-wait"] && (value === null || given.json || others)) {
    throw new UsageError("--no-wait takes only NODE, VALUE and --config, because it does not report an outcome");
  }
  if (given["no-wait"] && node === undefined) throw new UsageError("--no-wait needs both NODE and VALUE");
  return await withClient(terminal, given, async (client, { explainIfSlow }) => {
    if (isValueAlone && node === undefined && !given.literal && await isNodeName(client, typed!)) {
      throw new UsageError(`${typed} is a node: give either VALUE or --delete. To store its name, write it twice`);
    }
    if (given["no-wait"]) {
      await within(NO_WAIT_MS, client.propose(value, { node: node! }));
      return EXIT.done;
    }
    const options = {
      ...(node !== undefined && { node }),
      ...timeout,
      ...(key !== undefined && { key }),
      ...condition,
    };
    const mayBeCommand = !key && Object.keys(condition).length === 0;
    for (let sent = value, page = 0;; page++) {
      // Each page of a built-in command is another call, and so needs a key of its own.
      const once = idempotencyOptions(page === 0 ? idempotencyKey : idempotencyKey && `${idempotencyKey} page ${page}`);
      const proposing = client.propose(sent, { ...options, ...once }).catch(
        hintKey(value === null ? "del" : "put", node, given.key),
      );
      const outcome = await awaitWrite(explainIfSlow(proposing));
      if (value === null) hintPrefix("del", key, terminal);
      if (given.json) terminal.print(JSON.stringify(outcomeToJson(sent, mayBeCommand ? withKind(outcome) : outcome)));
      else terminal.print(escapeLine(outcomeText(sent, outcome), terminal.isInteractive));
      sent = outcome.outcome === "chosen" ? nextPageCall("command", sent, outcome.result) : null;
      // The exit code reports the outcome even if printing failed.
      if (sent === null) return WRITE_EXIT[outcome.outcome];
    }
  });
});

/** Members that joined later are not in the configuration, so this also asks the first node that answers. */
async function isNodeName(client: PaxosClient, word: string): Promise<boolean> {
  if (!client.nodes.includes(word)) {
    await Promise.race(client.nodes.map((node) => client.status(node, { timeoutMs: MEMBERS_WRITE_TIMEOUT_MS })));
  }
  return client.nodes.includes(word);
}

type Condition = Pick<ProposeOptions, "expect" | "expectInstance">;

function conditionOf(value: string | undefined, none: boolean, instance: string | undefined): Condition {
  refuseSeveral({ "--expect": value, "--expect-none": none, "--expect-instance": instance });
  if (none) return { expect: null };
  if (instance === undefined) return value === undefined ? {} : { expect: value };
  return { expectInstance: integerInRange("--expect-instance", instance, 0, 2 ** 52) };
}

async function readValue(terminal: Terminal): Promise<string> {
  const bytes = await readInput(terminal, "a value", MAX_UPDATE_BYTES);
  const isUtf16 = (bytes[0] === 0xff && bytes[1] === 0xfe) || (bytes[0] === 0xfe && bytes[1] === 0xff);
  if (isUtf16) throw new UsageError(`standard input is UTF-16 text; ${convertFrom("UTF-16")}`);
  const value = textOf(bytes);
  if (value === null) {
    const advice = `${convertFrom("ISO-8859-1")}. If it is not text, encode it with base64, or use: paxos kv put KEY -`;
    throw new UsageError(`standard input is not UTF-8 text; ${advice}`);
  }
  if (!value.startsWith("\ufeff")) return value;
  terminal.note("removed the byte-order mark at the start of standard input");
  return value.slice(1);
}

function convertFrom(encoding: string): string {
  return `convert it first, for example: iconv -f ${encoding} -t UTF-8 notes.txt | paxos propose A -`;
}

/** Formats an outcome, such as `chosen 7 hello`. */
function outcomeText(value: string | null, outcome: ProposeOutcome): string {
  if (outcome.outcome !== "chosen") return failureText(outcome);
  const result = outcome.result === null ? "" : `, result ${outcome.result}`;
  return `chosen ${outcome.instanceNumber} ${value ?? "(deleted)"}${result}`;
}
