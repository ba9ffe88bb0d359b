import { UsageError } from "../../platform/errors.ts";
import { inputOf } from "../backup/open_input.ts";
import type { Backup, Item, Items, ReadOptions } from "../../backup/item.ts";
import { LOAD_EXIT_CODES, LOAD_OPTIONS, LoadCommand } from "../backup/load_command.ts";
import { Collector } from "../../backup/import/collector.ts";
import { isDirectory, readDirectory } from "../../backup/import/directory.ts";
import { anyFormat, FORMATS, readAs } from "../../backup/import/formats.ts";
import { refuseGarbled } from "../shared/arguments.ts";
import { type Command, command } from "../shared/command.ts";
import { STANDARD_INPUT } from "../shared/requests.ts";
import type { Terminal } from "../shared/terminal.ts";

export const kvImport: Command = command({
  name: "kv import",
  summary: "load keys from Consul, etcd, JSON, .env or a directory",
  parameters: ["FILE"],
  options: {
    "prefix PREFIX": "put this before every key, such as app/",
    "format NAME": `${FORMATS.join(", ")} (default: recognize it)`,
    delete: "also delete the keys under PREFIX that FILE lacks",
    ...LOAD_OPTIONS,
  },
  help: [
    "FILE (`-` for standard input) is the output of `paxos kv export`, `consul kv export` or `etcdctl get --prefix '' -w json`, " +
    "nested JSON, a .env file, or a directory whose files are the values. It checks everything first, and then writes as " +
    "`paxos restore` does.",
    LOAD_EXIT_CODES,
  ],
  examples: {
    "consul kv export | paxos kv import -": "move from Consul",
    "paxos kv import .env --prefix app/ --dry-run": "see which keys it would write",
  },
}, async (given, terminal) => {
  using load = new LoadCommand(given, terminal);
  const { prefix = "" } = given;
  refuseGarbled({ prefix });
  if (/[\p{L}\p{N}]$/u.test(prefix)) {
    const problem = `no separator follows ${prefix}`;
    if (given.delete) throw new UsageError(`${problem}, so --delete could reach other keys: use --prefix ${prefix}/`);
    load.warn(`warning: ${problem}: did you mean ${prefix}/?`);
  }
  using contents = await read(given.FILE, given.format, terminal, load);
  const scope = prefix + (contents.origin.prefix ?? "");
  if (given.delete && scope === "") {
    throw new UsageError("--delete needs --prefix; to limit it without renaming keys, use paxos restore --prefix");
  }
  // A failed step of a script often leaves an empty directory or list.
  if (given.delete && contents.count === 0 && contents.origin.prefix === undefined) {
    throw new UsageError(`${contents.source} has no keys, so --delete would remove all: use paxos kv del --prefix`);
  }
  return await load.run({
    subject: contents.source,
    verb: "imported",
    source: prefix === "" ? contents : prefixed(contents, prefix, load),
    ...(given.delete && { deletePrefix: scope }),
  });
});

async function read(file: string, name: string | undefined, terminal: Terminal, options: ReadOptions): Promise<Backup> {
  const format = FORMATS.find((known) => known === name);
  if (format !== name) throw new UsageError(`--format is ${JSON.stringify(name)}: use one of ${FORMATS.join(", ")}`);
  if (!STANDARD_INPUT.includes(file) && isDirectory(file)) {
    if (format !== undefined) throw new UsageError(`${file} is a directory, which takes no --format`);
    return Collector.collect(file, options, (keys) => readDirectory(file, keys, options.onProgress));
  }
  const input = await inputOf(terminal, file, "the input", "Name a file or a directory");
  return readAs(input, format ?? anyFormat, options);
}

function prefixed(contents: Backup, prefix: string, { warn }: ReadOptions): Items {
  const [first] = contents.items();
  if (first !== undefined && Iterator.from(contents.items()).every(({ key }) => key.startsWith(prefix))) {
    throw new UsageError(
      `the keys already begin with ${prefix}, and would get it twice: leave out --prefix, or use paxos restore --prefix`,
    );
  }
  const unnamed = Number(first?.key === "");
  if (unnamed > 0) warn("warning: the unnamed value is left out, because --prefix needs a key");
  const rename = (item: Item): Item => ({ ...item, key: prefix + item.key });
  return { count: contents.count - unnamed, items: () => Iterator.from(contents.items()).drop(unnamed).map(rename) };
}
