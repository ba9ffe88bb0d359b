// The program around its commands: help, errors, completions, and how commands are named.
import { COMMANDS } from "../../src/cli/commands.ts";
import { LEAST_DENO, run } from "../../src/cli/run.ts";
import { programName } from "../../src/cli/shared/self.ts";
import { assert, assertEquals, assertMatch, assertStringIncludes } from "../assert.ts";
import { systemTest } from "../permissions.ts";
import { COMMANDS_PAGE, commandsPage } from "./commands_page.ts";
import { FakeTerminal, paxos } from "./fake_terminal.ts";

Deno.test("without a command the program says how it is used, and ends with 2", async () => {
  const { code, printed, noted } = await paxos([]);
  assertEquals([code, printed], [2, []]);
  assertMatch(noted[0]!, /^usage: .*paxos <COMMAND> \[ARGUMENTS\]/);
});

Deno.test("a version of Deno that is too old is refused with the command that replaces it", async () => {
  for (
    const [version, code] of [["1.46.3", 2], ["2.8.7", 2], [LEAST_DENO, 0], ["2.10.0", 0], ["3.0.0-rc.1", 0]] as const
  ) {
    const terminal = new FakeTerminal();
    assertEquals(await run(["help"], terminal, version), code, version);
    const says = `error: paxos needs Deno ${LEAST_DENO} or later, and this is ${version}. Run: deno upgrade`;
    assertEquals(terminal.noted, code === 0 ? [] : [says]);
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

Deno.test("a command that does not exist is refused, with the one that was probably meant", async () => {
  for (
    const [name, hint] of [["sttus", "did you mean status?"], ["prop", "did you mean propose?"], ["x", "lists all"]]
  ) {
    const { code, noted } = await paxos([name!]);
    assertEquals(code, 2);
    assertStringIncludes(noted[0]!, hint!);
  }
  assertEquals((await paxos(["help", "nothing"])).code, 2);
});

Deno.test("an error names commands as they are typed here", async () => {
  const { noted } = await paxos(["get", "--config", "/nowhere.json"]);
  assertMatch(noted[0]!, new RegExp(`^error: Cannot read .* with: ${programName()} init$`));
  assertEquals(programName(), "deno task paxos", "the tests run in a checkout");
});

Deno.test("completions offer commands, options, nodes, and the words that an option takes", async () => {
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

systemTest("bash completes a command line by the script", async () => {
  const [bash] = (await paxos(["completions", "bash"])).printed;
  const fake = 'paxos() { printf "%s\\n" status serve "$@"; }';
  const script = `${fake}\n${bash}\nCOMP_WORDS=(paxos s); COMP_CWORD=1; _paxos paxos s paxos; echo "\${COMPREPLY[@]}"`;
  const { stdout, stderr } = await new Deno.Command("bash", { args: ["-c", script] }).output();
  assertEquals([new TextDecoder().decode(stdout), new TextDecoder().decode(stderr)], ["status serve\n", ""]);
});

systemTest("commands.md is what `deno task commands` makes", async () => {
  assertEquals(Deno.readTextFileSync(COMMANDS_PAGE), await commandsPage());
});

Deno.test("a mistake in the program is an internal error, not a stack trace of a user's", async () => {
  const terminal = new FakeTerminal();
  terminal.print = () => {
    throw new Error("the moon is full");
  };
  assertEquals((await paxos(["version"], terminal)).code, 3, "what was asked for may have been done");
  assertMatch(terminal.noted[0]!, /^internal error: Error: the moon is full\n/);
});
