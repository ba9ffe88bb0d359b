import { orThrow } from "../../backup/store_contents.ts";
import { idempotencyOptions } from "../../client/calls/writes.ts";
import { textOf } from "../../client/kv/encoding.ts";
import { isDeeperThan, roundsNumber, tryParse } from "../../common/json.ts";
import { bind } from "../../machine/run/call.ts";
import type { MachineContents } from "../../machine/run/key_counts.ts";
import { outcomeToJson, withKind } from "../../server/http/json.ts";
import { MAX_ARGUMENT_DEPTH, MAX_UPDATE_BYTES } from "../../store/limits.ts";
import { UsageError } from "../../system/platform/errors.ts";
import { quoted } from "../../system/platform/shell.ts";
import { didYouMean } from "../../system/platform/spelling.ts";
import { integerInRange, refuseGarbled } from "../shared/arguments.ts";
import { type Command, command, EXIT } from "../shared/command.ts";
import { awaitWrite, failureText, readInput, WRITE_EXIT } from "../shared/cluster.ts";
import type { Terminal } from "../shared/terminal.ts";
import { COMMON, type MachineSession, withMachine } from "./shared.ts";

const VERSION = {
  "machine-version N": "the version for which you have written the call; the nodes convert it if they have a later one",
} as const;

const ARGUMENT_HELP = "The argument is one value, or an object with one NAME=VALUE for each field. A value that is " +
  `valid JSON, such as 19, true or [1,2], counts as that, and any other as text. So write '"19"' for that text. ` +
  "With `-`, the argument is JSON from standard input. It prints the answer as JSON.";

export const ask: Command = command({
  name: "machine ask",
  summary: "run a query",
  parameters: ["QUERY", "ARGUMENT..."],
  options: { ...VERSION, ...COMMON },
  help: [ARGUMENT_HELP],
  examples: { "paxos machine ask latest ann@example.com": "a query whose argument is text" },
}, async (given, terminal) => {
  const key = await callText(given.QUERY, given.ARGUMENT, given["machine-version"], terminal);
  return await withMachine(given, terminal, async (session) => {
    const found = await session.client.getOrQuery({ ...session.call, key });
    if (found.outcome === "refused" && !given.json && await notesUnknownName(session, found, "ask", given.QUERY)) {
      return EXIT.no;
    }
    const { value, node } = orThrow(found);
    const answer = tryParse(value ?? "null");
    const text = given.json ? JSON.stringify({ answer, node }) : answerText(answer, terminal);
    return terminal.print(text) ? EXIT.done : EXIT.unknown;
  });
});

export const run: Command = command({
  name: "machine do",
  summary: "run a command",
  parameters: ["COMMAND", "ARGUMENT..."],
  options: {
    ...VERSION,
    "idempotency-key ID": "run the command once: a repeat with this ID gets the first answer",
    ...COMMON,
  },
  help: [ARGUMENT_HELP],
  examples: { "paxos machine do setTax org=acme percent=19": 'the argument is {"org":"acme","percent":19}' },
}, async (given, terminal) => {
  const text = await callText(given.COMMAND, given.ARGUMENT, given["machine-version"], terminal);
  return await withMachine(given, terminal, async (session) => {
    const { client, call } = session;
    const once = idempotencyOptions(given["idempotency-key"]);
    const outcome = await awaitWrite(client.propose(text, { ...call, ...once }));
    const answer = outcome.outcome === "chosen" ? tryParse(outcome.result ?? "null") : null;
    if (given.json) {
      const { value: _call, result: _result, ...fields } = outcomeToJson(text, withKind(outcome));
      terminal.print(JSON.stringify({ ...fields, answer }));
    } else if (outcome.outcome !== "chosen") {
      if (!await notesUnknownName(session, outcome, "do", given.COMMAND)) terminal.note(failureText(outcome));
    } else if (outcome.result === null) terminal.note("done");
    else terminal.print(answerText(answer, terminal));
    return WRITE_EXIT[outcome.outcome];
  });
});

/** The nodes' own advice is about calls in JSON. Returns whether it has been replaced. */
async function notesUnknownName(
  session: MachineSession,
  failure: object,
  verb: "ask" | "do",
  name: string,
): Promise<boolean> {
  const isUnknown = "code" in failure && failure.code === "unknown_name";
  const calls = isUnknown ? await session.queryIfAllowed<MachineContents>(".collections") : null;
  if (calls === null) return false;
  const [kind, names, others] = verb === "do"
    ? ["command", calls.commands, calls.queries]
    : ["query", calls.queries, calls.commands];
  if (names.includes(name)) return false;
  const advice = others.includes(name)
    ? `use \`paxos machine ${verb === "do" ? "ask" : "do"}\` for it`
    : didYouMean(name, names) ?? `the machine has: ${names.join(", ") || "none"}`;
  session.note(`${name} is no ${kind} of this machine; ${advice}`);
  return true;
}

async function callText(
  name: string,
  words: readonly string[],
  stated: string | undefined,
  terminal: Terminal,
): Promise<string> {
  const version = stated === undefined ? undefined : integerInRange("--machine-version", stated, 1, 1e15);
  for (const value of words) refuseGarbled({ value });
  const argument = words.join() === "-" ? await readArgument(terminal) : argumentOf(words);
  const call = `[${JSON.stringify(name)}${argument === null ? "" : `,${argument}`}]`;
  return version === undefined ? call : bind(call, { since: version, version });
}

async function readArgument(terminal: Terminal): Promise<string> {
  const text = textOf(await readInput(terminal, "the argument", MAX_UPDATE_BYTES))?.trim();
  refuseNesting(text ?? "");
  if (text !== undefined && (tryParse(text) !== null || text === "null")) return text;
  throw new UsageError("standard input is not JSON in UTF-8: correct it, or give the argument on the command line");
}

function refuseNesting(json: string): void {
  if (!isDeeperThan(json, MAX_ARGUMENT_DEPTH)) return;
  throw new UsageError(`the argument is nested more than ${MAX_ARGUMENT_DEPTH} levels deep: send a flatter one`);
}

function answerText(answer: unknown, { isInteractive }: Terminal): string {
  return JSON.stringify(answer, null, isInteractive ? 2 : 0);
}

const FIELD = /^([\p{ID_Start}_$][\p{ID_Continue}$-]*)=(.*)$/su;

/** Returns the JSON of one value, or of the object that `NAME=VALUE` words describe; `null` without words. */
export function argumentOf(words: readonly string[]): string | null {
  if (words.length === 0) return null;
  if (words.length === 1 && !FIELD.test(words[0]!)) return jsonOf(words[0]!);
  if (words.length === 1 && /^[^=]*=+$/.test(words[0]!)) {
    // Base64 ends like this.
    const [word, name, value] = FIELD.exec(words[0]!)!;
    const [asText, asField] = [word, { [name!]: value }].map((reading) => quoted(JSON.stringify(reading)));
    throw new UsageError(`${word} may be text or NAME=VALUE: write ${asText}, or ${asField}`);
  }
  const fields = new Map<string, string>();
  for (const word of words) {
    const [, name, value] = FIELD.exec(word) ?? [];
    if (name === undefined) {
      throw new UsageError(`${JSON.stringify(word)} is not NAME=VALUE: give one argument, or name each of its fields`);
    }
    if (fields.has(name)) throw new UsageError(`the field ${name} is given twice`);
    fields.set(name, `${JSON.stringify(name)}:${jsonOf(value!)}`);
  }
  return `{${[...fields.values()].join(",")}}`;
}

function jsonOf(word: string): string {
  if (/^\s*[[{]/.test(word)) refuseNesting(word);
  const value = tryParse(word);
  const asText = quoted(JSON.stringify(word));
  if (value === null && word !== "null") {
    if (!/^\s*[[{"]/.test(word)) return JSON.stringify(word);
    throw new UsageError(`${word} is not valid JSON: correct it, or write it as text: ${asText}`);
  }
  // A version such as 1.10, or a long ID, would change in silence.
  if (typeof value === "number" && String(value) !== word) {
    if (roundsNumber(word)) throw new UsageError(`${word} would be rounded: write it as text: ${asText}`);
    throw new UsageError(`${word} may be a number or text: write ${value}, or ${asText}`);
  }
  return word.trim();
}
