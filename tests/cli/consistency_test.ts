// Rules for the whole table of commands, so that what a user learns from one command works in the others.
import { COMMANDS } from "../../src/cli/commands.ts";
import { commandHelp } from "../../src/cli/help.ts";
import { adviceFor } from "../../src/cli/option_advice.ts";
import { optionsOf, parseCommandLine, spellingsOf } from "../../src/cli/shared/arguments.ts";
import { type Command, loadSubcommands, select, VERBS } from "../../src/cli/shared/command.ts";
import { UsageError } from "../../src/system/platform/errors.ts";
import { assert, assertEquals, assertStringIncludes, assertThrows } from "../assert.ts";
import { sampledTest, systemTest } from "../permissions.ts";
import { paxos } from "./fake_terminal.ts";

const TOP = await COMMANDS.loadAll();
const ALL: Command[] = [...TOP, ...(await Promise.all(TOP.map(loadSubcommands))).flat().map(([, one]) => one)];
const LEAVES = ALL.filter(({ subcommands, options }) => subcommands === undefined || options !== undefined);
const SHARED = ["prefix", "timeout", "json", "raw", "local", "quiet", "config", "url", "dry-run", "node"];

const namesOf = (command: Command): string[] => Object.keys(optionsOf(command)).map((option) => option.split(" ")[0]!);
const named = (name: string): Command => ALL.find((command) => command.name === name)!;
const parse = (command: Command, args: string[]): Record<string, unknown> => parseCommandLine(args, command);

Deno.test("every command takes each shared option, or its error says what to do instead", async () => {
  for (const command of LEAVES) {
    for (const option of SHARED.filter((name) => !namesOf(command).includes(name))) {
      const advice = adviceFor(command, `--${option}`);
      assert(advice !== undefined, `${command.name} needs --${option}, or a line in option_advice.ts`);
      for (const [, line] of advice.matchAll(/`paxos (.*?)`/g)) {
        const [first, ...words] = line!.split(" ");
        const [meant] = await select(named(first!), words);
        assertEquals(words.filter((word) => /^--/.test(word) && !namesOf(meant).includes(word.slice(2))), [], line);
      }
    }
  }
  const { code, noted } = await paxos(["kv", "watch", "k", "--timeout=5"]);
  assertEquals(code, 2);
  assertStringIncludes(noted[0]!, "use --max-outage TIME");
});

systemTest("a command gives advice if an argument or option is written as another command would take it", async () => {
  const cases = {
    "kv export app/ out.json": "use --output FILE",
    "backup out.json app/": "use --prefix PREFIX",
    "backup out.json app/ --prefix": "--prefix needs a value after it",
    "kv get A k": "use --node NODE",
    "get A --prefix app/": "use --node NODE",
    "get A k": "use --key KEY",
    "doctor A": "paxos status NODE",
    "serve --node A": "paxos serve A",
    "kv --json get k": 'write "--json" after that',
    "lease --json list": 'write "--json" after that',
    "kv put k v --flags 3": 'the field "flags"',
    "restore in.json --format paxos": "--format NAME",
  };
  for (const [line, advice] of Object.entries(cases)) {
    const { code, noted } = await paxos(line.split(" "));
    assertEquals(code, 2, line);
    assertStringIncludes(noted[0]!, advice);
  }
});

Deno.test("an option is a switch in all commands or in none, and every time has the same placeholder", () => {
  const options = LEAVES.flatMap((command) => Object.keys(optionsOf(command)).map((option) => option.split(" ")));
  for (const [name, uses] of Map.groupBy(options, ([name]) => name!)) {
    if (name !== "prefix") assertEquals(new Set(uses.map(({ length }) => length)).size, 1, name);
    if (/^(timeout|wait|ttl|seconds)$/.test(name)) assert(uses.every(([, value]) => /^(TIME|TTL)$/.test(value!)), name);
  }
});

systemTest("each alias of an option works like its target, and appears in the help and the completions", async () => {
  for (const command of LEAVES) {
    const words = (command.parameters ?? []).filter((word) => !word.startsWith("--")).map((word) =>
      word.replace(/[?.]+$/, "")
    );
    for (const [name, target] of spellingsOf(command)) {
      const expected = parse(command, target.startsWith("--") ? [...words, `${target}=${target}`] : words);
      assertEquals(parse(command, [...words.filter((word) => word !== target), `--${name}=${target}`]), expected);
      assertStringIncludes(await commandHelp(command), `--${name} `);
      assert(
        (await paxos(["completion-words", "--", ...command.name.split(" ")])).printed.includes(`--${name}`) ||
          command.subcommands,
      );
    }
  }
});

Deno.test("a prefix may stand before or after --prefix, or be attached to it", () => {
  for (const command of LEAVES.filter((one) => one.options?.prefix || spellingsOf(one).has("prefix"))) {
    const [first, ...others] = ["p/ --prefix", "--prefix p/", "--prefix=p/"].map((line) =>
      parse(command, line.split(" "))
    );
    assertEquals([first!.KEY ?? first!.PREFIX, ...others], ["p/", first, first], command.name);
    assertThrows(() => parse(command, ["k", "--prefix=p/"]), UsageError, "already gives");
    for (const word of ["false", "no", "Off", "0"]) {
      assertThrows(() => parse(command, [`--prefix=${word}`]), UsageError, "could be a switch");
    }
  }
  assertThrows(() => parse(named("kv export"), ["--prefix"]), UsageError, "needs a value");
});

Deno.test("each alias of a subcommand selects exactly one subcommand of its group", async () => {
  for (const group of TOP) {
    for (const [word, command] of await loadSubcommands(group)) {
      for (const verb of [word, ...VERBS[word] ?? []]) {
        assertEquals((await select(group, [verb]))[0].name, command.name);
      }
    }
  }
});

sampledTest("kv del never ignores a key argument or assumes --prefix, for any combination of arguments", (scale) => {
  const words = [
    "a",
    "",
    "--",
    "--prefix",
    "--prefix=b",
    "--prefix=",
    "--prefix=false",
    "--key",
    "--key=c",
    "--recurse",
  ];
  let lines: string[][] = [[]];
  for (let length = 1; length <= scale(3, 4); length++) {
    lines = lines.flatMap((line) => words.map((word) => [...line, word]));
    for (const line of lines) {
      let given;
      try {
        given = parse(named("kv del"), line);
      } catch (error) {
        assert(error instanceof UsageError, line.join(" "));
        continue;
      }
      const head = line.includes("--") ? line.slice(0, line.indexOf("--")) : line;
      const keys = head.filter((word) => !/^--\w+$/.test(word)).map((word) => word.split("=").at(-1));
      assertEquals<unknown>([...keys, ...line.slice(head.length + 1)], given.KEY === undefined ? [] : [given.KEY]);
      assertEquals(given.prefix, head.some((word) => /^--prefix(=b?)?$/.test(word)), line.join(" "));
    }
  }
});
