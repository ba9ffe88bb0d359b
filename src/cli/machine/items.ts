import { orThrow } from "../../backup/store_contents.ts";
import type { KvEntry } from "../../client/client.ts";
import { decodeKey } from "../../machine/define/key_encoding.ts";
import { keyText, prefixesFor } from "../../machine/define/key_search.ts";
import { type MachineContents, prefixOfCollection } from "../../machine/run/key_counts.ts";
import { tryParse } from "../../common/json.ts";
import { MACHINE_PREFIX } from "../../machine/machine_keys.ts";
import { UsageError } from "../../system/platform/errors.ts";
import { escapeForTerminal } from "../../system/platform/escape.ts";
import { type Command, command, EXIT } from "../shared/command.ts";
import { formatTable } from "../shared/listing.ts";
import { COMMON, LIMIT, limitOf, type MachineSession, withMachine } from "./shared.ts";

/** Two UUIDs in a list still fit. */
const KEY_WIDTH = 80;

export const items: Command = command({
  name: "machine items",
  summary: "list the items of a collection, in the order of their keys",
  parameters: ["COLLECTION", "KEY?"],
  options: { ...LIMIT, "after CURSOR": "continue where an earlier list has ended", ...COMMON },
  help: [
    "With KEY, it lists only the items whose key begins with that. Separate the parts of a list with commas, or write " +
    "it as it is shown. A number matches only as a whole. Items appear as they are stored, so a running " +
    "migration shows both shapes.",
    "--json adds the store_key of each item, for `paxos kv history` and `paxos kv put --repair`.",
  ],
  examples: {
    "paxos machine items orders 42": "the order with the key 42",
    "paxos machine items seats 'main hall, 7'": 'the items whose key begins with ["main hall", 7]',
  },
}, (given, terminal) => {
  const { COLLECTION: name, KEY: search } = given;
  const limit = limitOf(given.limit);
  const start = prefixOfCollection(name);
  if (start === MACHINE_PREFIX) throw new UsageError(`${JSON.stringify(name)} is no name of a collection`);
  return withMachine(given, terminal, async (session) => {
    const found = await read(session, start, search ?? "", given.after, limit + 1);
    const shown = found.slice(0, limit).map(({ key, text, revision }) => ({
      id: key.slice(start.length),
      text,
      revision,
    }));
    // The cursor is encoded, so that any key survives the shell.
    const after = found.length > limit ? encodeURIComponent(JSON.stringify(shown.at(-1)!.id).slice(1, -1)) : null;
    if (given.json) {
      const items = shown.map(({ id, text, revision }) => (
        { key: decodeKey(id), value: tryParse(text ?? ""), revision, store_key: start + id }
      ));
      if (!terminal.print(JSON.stringify({ items, after }))) return EXIT.unknown;
    } else if (shown.length > 0) {
      const rows = shown.map(({ id, text }) => [keyText(id), text ?? "(binary)"].map(escapeForTerminal));
      if (!terminal.print(formatTable([["KEY", "VALUE"], ...rows], KEY_WIDTH))) return EXIT.unknown;
    }
    if (after !== null) {
      const options = [...given.limit ? ["--limit", given.limit] : [], `--after=${after}`];
      session.suggest("for the next page", "items", name, ...search ? [`--key=${search}`] : [], ...options);
    }
    if (shown.length > 0) return EXIT.done;
    const names = (await session.queryIfAllowed<MachineContents>(".collections"))?.collections.map(({ name }) => name);
    session.note(
      names?.includes(name) === false
        ? `there is no collection ${name}; the machine has: ${names.join(", ")}`
        : `${name} has no ${given.after ? "further " : ""}items${search ? ` whose key begins with ${search}` : ""}`,
    );
    return EXIT.no;
  });
});

async function read(
  { client, call }: MachineSession,
  start: string,
  search: string,
  cursor: string | undefined,
  limit: number,
): Promise<KvEntry[]> {
  const after = cursor === undefined ? null : idIn(cursor);
  const prefixes = prefixesFor(search);
  const first = after === null ? 0 : prefixes.findIndex((prefix) => after.startsWith(prefix));
  if (first === -1) throw new UsageError("--after does not begin with KEY: copy it from a list with the same KEY");
  const entries: KvEntry[] = [];
  for (const prefix of prefixes.slice(first)) {
    if (entries.length >= limit) break;
    const from = after?.startsWith(prefix) ? { after: start + after } : {};
    const options = { ...call, ...from, limit: limit - entries.length, timesEachRequest: true };
    for (const entry of orThrow(await client.kv.list(start + prefix, options)).entries) entries.push(entry);
  }
  return entries;
}

function idIn(cursor: string): string {
  try {
    return JSON.parse(`"${decodeURIComponent(cursor)}"`);
  } catch {
    throw new UsageError("--after is invalid: copy it from the end of an earlier list");
  }
}
