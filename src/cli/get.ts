import type { GetOutcome } from "../client/client.ts";
import { ALL_VALUES } from "../store/limits.ts";
import { failedQueryToJson } from "../server/http/json.ts";
import { refuseSeveral, timeoutMs } from "./shared/arguments.ts";
import { reportFailedRead, TIMEOUT, withClient } from "./shared/cluster.ts";
import { type Command, command, CONNECTION, EXIT, JSON_OUTPUT } from "./shared/command.ts";
import { counted } from "../system/platform/counted.ts";
import { hintIfMachine, hintKey, hintPrefix } from "./shared/hints.ts";
import { keyField, textField } from "./shared/listing.ts";
import { withProgramName } from "./shared/self.ts";
import type { Terminal } from "./shared/terminal.ts";
import { fromJson } from "../common/json.ts";
import { nextPageCall } from "../machine/run/call.ts";

/** How long `--all` may take to look for binary values. */
const NOTE_MS = 1000;

export const get: Command = command({
  name: "get",
  summary: "print a value",
  parameters: ["NODE?"],
  options: {
    "key KEY": 'the key to read (default: the unnamed value), or a query of your state machine: ["NAME",ARGUMENT]',
    all: "print a line KEY VALUE for each key whose value is text",
    "prefix PREFIX": "run `paxos kv list` instead, for all keys that begin with this; NODE is then written as --node",
    local: "read the node's local copy, which may be stale",
    raw: "print the exact value without adding a newline, even on a terminal",
    ...TIMEOUT,
    ...JSON_OUTPUT,
    ...CONNECTION,
  },
  forwards: { prefix: () => import("./kv/list.ts").then(({ list }) => list) },
  help: [
    "The answer includes every write that finished before you asked. Without NODE, any node may answer.",
    "Exit codes: 0 found, 1 no value or the request was refused, 3 timed out.",
  ],
  examples: {
    "paxos get": "the value, from any node that answers",
    "paxos get --key dark-mode": "read the key dark-mode",
    "paxos get B --json": "from node B, with the instance that chose it",
    "paxos get --raw > backup": "restore it with: paxos propose A - < backup",
  },
}, async (given, terminal) => {
  const { NODE: node, key, local, all, json } = given;
  refuseSeveral({ "--key": key, "--all": all });
  const waitMs = timeoutMs(given.timeout);
  return await withClient(terminal, given, async (client, { explainIfSlow }) => {
    const wanted = all ? ALL_VALUES : key;
    const options = { local, timeoutMs: waitMs, ...(node && { node }), ...(wanted !== undefined && { key: wanted }) };
    let found = await explainIfSlow(client.getOrQuery(options)).catch(hintKey("get", node, given.key));
    for (let call = key ?? null; found.outcome === "value";) {
      call = nextPageCall("query", call, found.value);
      if (call === null) break;
      if (!terminal.print(json ? toJson(found) : found.value!)) return EXIT.unknown;
      found = await explainIfSlow(client.getOrQuery({ ...options, key: call }));
    }
    if (found.outcome !== "value") {
      const code = reportFailedRead(found, terminal);
      const isQuery = key?.startsWith("[") || "data" in found;
      // Scripts take anything on standard output for an answer.
      if (json && isQuery) terminal.note(JSON.stringify(failedQueryToJson(found)));
      return code;
    }
    if (all) {
      const code = printAll(found.value, json, terminal);
      const listing = await client.kv.list("", { node: found.node, local: true, keysOnly: true, timeoutMs: NOTE_MS });
      const count = listing.outcome === "value" ? listing.entries.filter(({ text }) => text === null).length : 0;
      if (count > 0) {
        terminal.note(withProgramName(`left out ${counted(count, "binary value")}; to see all keys: paxos kv list`));
      }
      return code;
    }
    if (found.value === null) {
      terminal.note("there is no value");
      hintPrefix("list", key, terminal);
      const query = key || "NAME";
      const advice = `for a query of the state machine: paxos get --key '["${query}"]', or '["${query}",ARGUMENT]'`;
      if (/^\w*$/.test(key ?? "")) await hintIfMachine(client, found.node, advice, terminal);
    }
    const isPrinted = json
      ? terminal.print(toJson(found))
      : found.value === null || terminal.print(found.value, given.raw ? "" : "\n", given.raw);
    if (!isPrinted) return EXIT.unknown;
    return found.value === null ? EXIT.no : EXIT.done;
  });
});

function toJson({ value, instanceNumber, nodeInstanceNumber, node, read }: GetOutcome & { outcome: "value" }): string {
  const instances = { instance_number: instanceNumber, node_instance_number: nodeInstanceNumber };
  return JSON.stringify({ value, ...instances, node, read });
}

function printAll(text: string | null, json: boolean, terminal: Terminal): number {
  const values = Object.entries<string>(fromJson(text ?? "{}"));
  if (values.length === 0) terminal.note("there are no keys");
  const lines = json
    ? [JSON.stringify(Object.fromEntries(values))]
    : values.map(([name, value]) =>
      `${keyField(name, terminal.isInteractive)} ${textField(value, terminal.isInteractive)}`
    );
  if (!lines.every((line) => terminal.print(line))) return EXIT.unknown;
  return values.length === 0 ? EXIT.no : EXIT.done;
}
