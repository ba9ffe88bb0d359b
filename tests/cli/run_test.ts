// Command dispatch: help, error reporting, completions and the program name.
import { COMMANDS } from "../../src/cli/commands.ts";
import { MIN_DENO, run } from "../../src/cli/run.ts";
import { programName, selfCommand } from "../../src/cli/shared/self.ts";
import { assert, assertEquals, assertMatch, assertStringIncludes } from "../assert.ts";
import { systemTest } from "../permissions.ts";
import { COMMANDS_PAGE, commandsPage } from "./commands_page.ts";
import { FakeTerminal, paxos } from "./fake_terminal.ts";

Deno.test("without a command, paxos prints its usage and exits with code 2", async () => {
  const { code, printed, noted } = await paxos([]);
  assertEquals([code, printed], [2, []]);
  assertMatch(noted[0]!, /^usage: .*paxos <COMMAND> \[ARGUMENTS\]/);
});

Deno.test("an unsupported Deno version is rejected with upgrade instructions", async () => {
  for (
    const [version, code] of [["1.46.3", 2], ["2.8.7", 2], [MIN_DENO, 0], ["2.10.0", 0], ["3.0.0-rc.1", 0]] as const
  ) {
    const terminal = new FakeTerminal();
    assertEquals(await run(["help"], terminal, version), code, version);
    const message = `error: paxos needs Deno ${MIN_DENO} or later, and this is ${version}. Run: deno upgrade`;
    assertEquals(terminal.noted, code === 0 ? [] : [message]);
  }
});

Deno.test("help explains the program and each command", async () => {
  for (const args of [["help"], ["--help"], ["-h"]]) {
    assertStringIncludes((await paxos(args)).printed[0]!, "propose      set a value, and wait");
  }
  for (const { name, summary, options = {} } of await COMMANDS.loadAll()) {
    const [text] = (await paxos(["help", name])).printed;
    assertEquals((await paxos([name, "--help"])).printed, [text!]);
    for (const part of [summary.slice(1), ...Object.keys(options)]) assertStringIncludes(text!, part);
  }
});

Deno.test("an unknown command is rejected with a suggestion", async () => {
  for (
    const [name, hint] of [["sttus", "did you mean status?"], ["prop", "did you mean propose?"], ["x", "lists all"]]
  ) {
    const { code, noted } = await paxos([name!]);
    assertEquals(code, 2);
    assertStringIncludes(noted[0]!, hint!);
  }
  assertEquals((await paxos(["help", "nothing"])).code, 2);
});

systemTest("error messages suggest commands with the launcher in use", async () => {
  const { noted } = await paxos(["get", "--config", "/nowhere.json"]);
  assertMatch(noted[0]!, new RegExp(`^error: Cannot read .* with: ${programName()} init$`));
  const launcher = Deno.execPath().split(/[/\\]/).includes("_npx") ? `npx -y deno@${Deno.version.deno}` : "deno";
  assertEquals(programName(), `${launcher} task paxos`, "the tests run in a checkout");
});

systemTest("completions offer commands, options, nodes and option values", async () => {
  const offers = async (...words: string[]) => (await paxos(["completion-words", "--", ...words])).printed;
  assert((await offers()).includes("propose"));
  const get = await offers("get");
  assert(["A", "B", "C", "--local", "--timeout", "--help"].every((word) => get.includes(word)), `${get}`);
  assertEquals(await offers("serve", "A", "--log"), ["text", "json"]);
  assert((await offers("sim", "--bug")).includes("own-value-wins"));
  assert((await offers("help")).includes("status"));
  for (const nothing of [["get", "--config"], ["nonsense"]]) assertEquals(await offers(...nothing), []);
  assertEquals((await paxos(["completions", "tcsh"])).code, 2);
});

systemTest("the bash completion script completes command names", async () => {
  const [bash] = (await paxos(["completions", "bash"])).printed;
  const fake = 'paxos() { printf "%s\\n" status serve "$@"; }';
  const script = `${fake}\n${bash}\nCOMP_WORDS=(paxos s); COMP_CWORD=1; _paxos paxos s paxos; echo "\${COMPREPLY[@]}"`;
  const { stdout, stderr } = await new Deno.Command("bash", { args: ["-c", script] }).output();
  assertEquals([new TextDecoder().decode(stdout), new TextDecoder().decode(stderr)], ["status serve\n", ""]);
});

systemTest("commands.md matches the output of `deno task generate commands`", async () => {
  assertEquals(Deno.readTextFileSync(COMMANDS_PAGE), await commandsPage());
});

Deno.test("an unexpected exception is reported as an internal error with exit code 3", async () => {
  const terminal = new FakeTerminal();
  terminal.print = () => {
    throw new Error("the moon is full");
  };
  assertEquals((await paxos(["version"], terminal)).code, 3, "the command may have taken effect");
  assertMatch(terminal.noted[0]!, /^internal error: Error: the moon is full\n/);
});

Deno.test("--help lists every command once, grouped by purpose, with serve and propose first", async () => {
  const sections = (await paxos(["--help"])).printed[0]!.split("\n\nTry it:")[0]!.split("\n\n").slice(2);
  const groups = sections.map((section) => [...section.matchAll(/^ {2}(\w+)/gm)].map(([, name]) => name!));
  assertEquals(groups[0], ["serve", "propose", "get", "watch", "kv", "lease", "machine"]);
  assertEquals(groups.flat(), [...COMMANDS.names]);
});

Deno.test("child processes use the executable's original path after an upgrade replaces the file", () => {
  const { execPath } = Deno;
  Deno.execPath = () => `${execPath()} (deleted)`;
  try {
    assertEquals(selfCommand([]).command, execPath());
  } finally {
    Deno.execPath = execPath;
  }
});

Deno.test("without a command, paxos shows only the first steps, and --help begins its examples with them", async () => {
  const stepsOf = (text: string) =>
    [...text.split("Try it:")[1]!.matchAll(/^ {2}\S*.*?paxos (.+?)(?: {2}|$)/gm)].map(([, line]) => line!);
  const [short] = (await paxos([])).noted;
  const steps = ["serve A", "serve B", "serve C", "propose A hello", "get", "status", "lab", "exercise"];
  assertEquals(stepsOf(short!), steps);
  assertStringIncludes(short!, "paxos help` lists all commands");
  assertEquals(stepsOf((await paxos(["--help"])).printed[0]!).slice(0, steps.length), steps);
});
