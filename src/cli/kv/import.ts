import { UsageError } from "../../system/platform/errors.ts";
import { quoted } from "../../system/platform/shell.ts";
import { Deletion } from "../backup/deletion.ts";
import { lacksSeparator, parseStrip, selectItems } from "../backup/selection.ts";
import { inputOf } from "../backup/open_input.ts";
import type { Backup, ReadOptions } from "../../backup/item.ts";
import { LOAD_EXIT_CODES, LOAD_OPTIONS, LoadCommand } from "../backup/load_command.ts";
import { Collector } from "../../backup/import/collector.ts";
import { isDirectory, readDirectory } from "../../backup/import/directory.ts";
import { anyFormat, type FormatOptions, FORMATS, readAs } from "../../backup/import/formats.ts";
import { refuseGarbled } from "../shared/arguments.ts";
import { type Command, command } from "../shared/command.ts";
import { STANDARD_INPUT } from "../shared/cluster.ts";
import type { Terminal } from "../shared/terminal.ts";

export const kvImport: Command = command({
  name: "kv import",
  summary: "load keys from Consul, etcd, JSON, YAML, .env, .properties or a directory",
  parameters: ["FILE"],
  options: {
    "prefix PREFIX": "put this before every key, such as app/",
    "strip-prefix OLD": "import only the keys that begin with OLD, and remove OLD before adding PREFIX",
    "format NAME": `${FORMATS.join(", ")} (default: detected from the name and contents)`,
    "numbered-lists": "store JSON and YAML lists as KEY/0, KEY/1 and {} as an empty value, as Traefik needs",
    "document LIST": "import only these documents of YAML or .properties: numbers or Spring profiles, such as 1,prod",
    literal: "store ambiguous .env values, such as $VAR, exactly as they are written",
    delete: "also delete the keys under PREFIX that FILE lacks",
    ...LOAD_OPTIONS,
  },
  help: [
    'FILE (`-` for standard input) is the output of `paxos kv export`, `consul kv export` or `etcdctl get --prefix "" -w json`, ' +
    "nested JSON or YAML, a .env or .properties file, or a directory whose files are the values. YAML and .properties on " +
    "standard input need --format. It checks everything first, and then writes as `paxos restore` does.",
    LOAD_EXIT_CODES,
  ],
  examples: {
    "consul kv export | paxos kv import -": "move from Consul",
    "paxos kv import .env --prefix app/ --dry-run": "see which keys it would write",
    "paxos kv import prod.json --strip-prefix prod/ --prefix test/": "copy an export of prod/ to test/",
  },
}, async (given, terminal) => {
  using load = new LoadCommand(given, terminal);
  const { prefix = "" } = given;
  refuseGarbled({ prefix });
  const strip = parseStrip(given["strip-prefix"]);
  if (lacksSeparator(prefix)) {
    const problem = `no separator follows ${prefix}`;
    if (given.delete) throw new UsageError(`${problem}, so --delete could reach other keys: use --prefix ${prefix}/`);
    load.warn(`warning: ${problem}: did you mean ${prefix}/?`);
  }
  const formatOptions = { ...given, numberedLists: given["numbered-lists"] };
  using contents = await read(given.FILE, given.format, terminal, load, formatOptions);
  if (prefix !== "" && strip === "") checkNesting(contents, prefix, load);
  const selection = { only: strip, strip, add: prefix };
  const source = selectItems(contents, selection, load);
  // An empty selection is expected only if the file is an export of exactly these keys, which shows that there were
  // none.
  const isUnexpectedlyEmpty = source.count === 0 && !contents.origin.prefix?.startsWith(strip);
  if (isUnexpectedlyEmpty && strip !== "") {
    throw new UsageError(`no key in ${contents.source} is under ${strip}: check --strip-prefix`);
  }
  const deletion = given.delete ? new Deletion(contents, selection, source, load.deletionOptions("kv import")) : null;
  if (deletion?.prefix === "") {
    const advice = strip === "" ? "; if the keys have their prefix already, give it as --strip-prefix too" : "";
    throw new UsageError(
      `--delete needs --prefix, or it would reach the whole store: add one, such as --prefix app/${advice}`,
    );
  }
  // A failed step of a script often leaves an empty directory or list.
  if (given.delete && isUnexpectedlyEmpty && contents.count === 0) {
    throw new UsageError(`${contents.source} has no keys, so --delete would remove all: use paxos kv del --prefix`);
  }
  const { origin, isIntact } = contents;
  return await load.run({ subject: contents.source, verb: "imported", source, origin, isIntact, deletion });
});

async function read(
  file: string,
  name: string | undefined,
  terminal: Terminal,
  options: ReadOptions,
  formatOptions: FormatOptions,
): Promise<Backup> {
  const format = FORMATS.find((known) => known === name);
  if (format !== name) throw new UsageError(`--format is ${JSON.stringify(name)}: use one of ${FORMATS.join(", ")}`);
  if (!STANDARD_INPUT.includes(file) && isDirectory(file)) {
    if (format !== undefined || formatOptions.document !== undefined) {
      throw new UsageError(`${file} is a directory, which takes no --format or --document`);
    }
    return Collector.collect(file, options, (keys) => readDirectory(file, keys, options.onProgress));
  }
  const input = await inputOf(terminal, file, "the input", "Name a file or a directory");
  return readAs(input, format ?? anyFormat, options, formatOptions);
}

/**
 * Refuses or warns if `--prefix` would be added to a prefix that the keys already have. Users expect it to select or
 * replace that.
 */
function checkNesting(contents: Backup, prefix: string, { warn }: ReadOptions): void {
  if (contents.count > 0 && Iterator.from(contents.items()).every(({ key }) => key.startsWith(prefix))) {
    const alternative = lacksSeparator(prefix) ? "use paxos restore" : `add --strip-prefix ${quoted(prefix)}`;
    const problem = `the keys already begin with ${prefix}, and would get it twice`;
    throw new UsageError(`${problem}: leave out --prefix, or ${alternative}`);
  }
  const { prefix: saved = "" } = contents.origin;
  const [first] = contents.items();
  const old = lacksSeparator(saved) ? `${saved}/` : saved;
  if (old !== "" && first?.key.startsWith(old)) {
    warn(`warning: ${first.key} becomes ${prefix}${first.key}: to replace ${old}, add --strip-prefix ${quoted(old)}`);
  }
}
