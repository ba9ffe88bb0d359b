import type { Step } from "../../client/client.ts";
import { parseJson } from "../../system/config/json_document.ts";
import { decodeText, MAX_FILE_BYTES, readText } from "../../system/config/text_file.ts";
import { withoutNullFlags } from "../../server/http/store_json.ts";
import { ConfigurationError } from "../../system/platform/errors.ts";
import { steps as stepsShape } from "../../protocol/wire/store_shapes.ts";
import { type Command, command, NODE, nodeOf, QUIET } from "../shared/command.ts";
import { readInput, STANDARD_INPUT, WRITE_TIMEOUT, writeTimeout } from "../shared/cluster.ts";
import { COMMON } from "./shared.ts";
import { write } from "./writes.ts";

export const txn: Command = command({
  name: "kv txn",
  summary: "check and change several keys, all or nothing",
  parameters: ["FILE?"],
  options: { ...NODE, ...QUIET, ...COMMON, ...WRITE_TIMEOUT },
  help: [
    "Runs the JSON list of steps in FILE or on standard input, in order:\n" +
    '  {"op": "set", "key": KEY, "value": VALUE}\n' +
    '  {"op": "delete", "key": KEY}       "prefix": true deletes a prefix\n' +
    '  {"op": "check", "key": KEY}',
    'Each step may have the conditions "ifValue", "ifRevision" and "ifExists". If one fails, nothing changes.',
    'A "set" may have "flags", as a decimal string. With "binary": true, its value is base64.',
    'A "set" with "keepRevision": true wakes no watcher if it changes nothing. With "lease": ID it attaches its key to a lease, and ' +
    'with "keepLease": true it keeps the present one. These steps manage leases:\n' +
    '  {"op": "grant", "lease": ID, "ttlMs": 30000}   choose a new random ID\n' +
    '  {"op": "renew", "lease": ID}\n' +
    '  {"op": "revoke", "lease": ID}',
    'An ID has up to 40 letters, digits, - and _. A lease without "ttlMs" never expires. "renew" and "revoke" fail if the lease has ended.',
  ],
  examples: { "paxos kv txn switch.json": "run the steps in switch.json" },
}, async (given, terminal) => {
  const isInput = STANDARD_INPUT.includes(given.FILE ?? "-");
  const source = isInput ? "standard input" : given.FILE!;
  const text = isInput
    ? decodeText(await readInput(terminal, "the steps", MAX_FILE_BYTES), source)
    : readText(source, "the steps", "Name a JSON file");
  const { value, repeated: [repeated] } = parseJson(text, source);
  const steps = withoutNullFlags(value);
  const problem = repeated === undefined ? stepsShape(steps) : `.${repeated} appears twice`;
  if (problem !== null) throw new ConfigurationError(`${source}: steps${problem}. See: paxos help kv txn`);
  const options = { ...nodeOf(given), ...writeTimeout(given.timeout) };
  return await write(given, terminal, (client) => client.kv.txn(steps as Step[], options));
});
