import { freePorts } from "../../src/cli/shared/local_cluster.ts";
import { loadAnswer } from "../../src/cli/exercise/files.ts";
import { gradeSafely } from "../../src/cli/exercise/verdict.ts";
import { EXERCISES } from "../../src/learn/exercises/catalog.ts";
import { decodeRunOrStory } from "../../src/learn/lab/link.ts";
import { ConfigurationError } from "../../src/system/platform/errors.ts";
import { assert, assertEquals, assertMatch, assertStringIncludes, assertThrows } from "../assert.ts";
import { CORRECT, edited } from "../learn/exercises/lazy_answers.ts";
import { longTest, systemTest } from "../permissions.ts";
import { PaxosProcess } from "../support/paxos_process.ts";
import { Folder, NAMES } from "./exercise_folder.ts";
import { paxos } from "./fake_terminal.ts";

for (const [index, name] of NAMES.entries()) {
  longTest(`exercise ${name} writes a starter file that misses a goal, and never replaces it`, async () => {
    using folder = new Folder();
    assertEquals((await folder.run(String(index + 1))).code, 0);
    const starter = Deno.readTextFileSync(folder.pathOf(name));
    assertMatch(starter, /^\/\/ Exercise \d[^]*\/\/ Goals:\n\/\/ {3}\w/);
    assertEquals((await folder.run(name, "--starter")).text, starter);
    assertStringIncludes((await folder.run()).text, folder.pathOf(name));

    Deno.writeTextFileSync(folder.pathOf(name), `${starter}// mine\n`);
    const goal = { resolution: "finishes", synchronization: "finishes", skipping: "one round", lease: "one master" };
    const { code, text, errors } = await folder.run(
      name,
      "--goal",
      { acceptor: "safe", counting: "safe", ...goal }[name],
    );
    assertEquals([code, errors], [1, ""]);
    assertMatch(text, /MISSED[^]*\d ms [^]*Hint: [^]*--lab/);
    assertEquals(Deno.readTextFileSync(folder.pathOf(name)), `${starter}// mine\n`);
  });
}

longTest("exercise shows a correct answer's costs next to those of the shipped strategy", async () => {
  using folder = new Folder();
  const { code, text } = await folder.grade(
    "synchronization",
    "PAUSE_MS = 100",
    "PAUSE_MS = 90; /* not async at all */ async function unused() {}",
  );
  assertEquals(code, 0, text);
  assertMatch(text, /met +quiet when idle +1 +7\d a minute +3\d a minute/);
  assertMatch(text, /All goals are met. Next: .*exercise 4 --dir/);
});

systemTest("exercise reports a mistake with its file and line, and exits with code 2", async () => {
  using folder = new Folder();
  const at = "super.decisionWanted();";
  const mistakes = [
    ["resolution", at, "const limit: = 3;", /Expression expected|Unexpected|expected/i],
    ["resolution", at, "this.out.setTimr('retry', 1);", /setTimr is not a function/],
    ["resolution", at, "this.out.setTimer('retry', this.nothing * 2);", /NaN/],
    ["resolution", at, "setTimeout(() => {}, 5);", /this.out.setTimer/],
    ["resolution", at, "void Math.random();", /this.env.random/],
    ["resolution", at, "void Date.now();", /this.env.now/],
    ["resolution", at, "throw new Error('not yet');", /not yet/],
    ["resolution", at, "this.out.send('D', { type: 'sync' });", /name of a node/],
    [
      "resolution",
      "override advance(instanceNumber: number): void {",
      "override async advance(instanceNumber) {",
      /Remove async/,
    ],
    ["lease", "override nextEntry(): unknown {", "override nextEntry() { return;", /nextEntry returned undefined/],
    ["resolution", at, "void (async() => this.typo())();", /Remove async/],
    ["resolution", at, "if (true) this.offerSoon();", /in a loop/],
    [
      "acceptor",
      /export function safeValue.*/,
      "export function safeValue() { return; } function f(promises, ownValue) {",
      /returned undefined/,
    ],
    [
      "acceptor",
      /export function receiveAccept.*/,
      "export function receiveAccept(memory, { proposalId, value }) { return true;",
      /Return \{ type: "accepted"/,
    ],
  ] as const;
  for (const [name, from, to, reason] of mistakes) {
    const { code, errors, path, source } = await folder.grade(name, from, to);
    const line = source.split("\n").findIndex((text) => text.includes(to)) + 1;
    assertEquals(code, 2, to);
    assertStringIncludes(errors, `${path}:${line}: `);
    assertMatch(errors, reason);
  }
});

systemTest("exercise points out a mistake that the failed run does not show", async () => {
  using folder = new Folder();
  for (
    const [from, to, slip] of [
      ["override timerFired(name: string): void {", "timerfired(name) {", /the chain has no method timerfired/],
      ["super.advance(instanceNumber);", "", /:\d+: advance does not call super/],
      [
        "override timerFired(name: string): void {",
        "override timerFird(name) {",
        /:\d+: the chain has no method timerFird/,
      ],
      [/setTimer\("retry"/g, 'setTimer("sync"', /:\d+: another part uses the timer "sync"/],
    ] as const
  ) {
    const { code, text } = await folder.grade("resolution", from, to, "--goal", "recovers");
    assertEquals(code, 1, text);
    assertMatch(text, slip);
  }
});

systemTest("an answer with an endless loop is stopped with a plain error", async () => {
  using folder = new Folder();
  const exercise = EXERCISES[1]!;
  const path = folder.pathOf("resolution");
  Deno.writeTextFileSync(path, edited(CORRECT.resolution, [["super.decisionWanted();", "while (true);"]]));
  const answer = await loadAnswer(exercise, path);
  const { log } = console;
  assertThrows(() => gradeSafely(exercise.goals[0]!, [answer], 100), ConfigurationError, "endless loop");
  assertEquals(console.log, log);
});

systemTest("exercise says what is missing from a file that lacks the exports of its starter file", async () => {
  using folder = new Folder();
  for (
    const [name, from, to, reason] of [
      ["acceptor", "export function safeValue", "function safeValue", /must export the function safeValue/],
      ["skipping", "export default ", "", /default export must be a function/],
      ["skipping", "return class extends Base", "return class extends Object", /subclass/],
      ["lease", "get isMaster()", "isMaster()", /get isMaster/],
    ] as const
  ) {
    const { code, errors } = await folder.grade(name, from, to);
    assertEquals(code, 2, errors);
    assertMatch(errors, reason);
  }
});

systemTest("exercise shows an answer's console output, escaped, in the trace of the failed run", async () => {
  using folder = new Folder();
  const printing = 'console.log("why", "\\x1b[2J"); return;';
  const { text } = await folder.grade("resolution", "super.decisionWanted();", printing, "--goal", "messages");
  assertStringIncludes(text, "client: tea");
  assertStringIncludes(text, "prints: why \\u001b[2J");
});

systemTest("exercise refuses invalid arguments without writing a file", async () => {
  using folder = new Folder();
  const invalid = [["7"], ["0"], ["all"], ["--starter"], ["all", "x.ts"], ["1", "missing.ts"], ["1", "--goal", "fast"]];
  const serving = [["D"], ["A"], ["A", "--only", "7"], ["A", "--ports", "1,2"], ["A", "--ports", "5,5,6"]];
  for (const args of [...invalid, ...serving.map((rest) => ["serve", ...rest])]) {
    const { code, errors } = await folder.run(...args);
    assertEquals(code, 2, `${args}: ${errors}`);
  }
  assertEquals((await paxos(["exercise", "propose", "A", "x".repeat(201)])).code, 2);
  assertEquals([...Deno.readDirSync(folder.path)], []);
});

systemTest("exercise --lab serves the story of the failure", async () => {
  using folder = new Folder();
  await folder.run("3");
  const child = new PaxosProcess(["exercise", "3", "--dir", folder.path, "--goal", "recovers", "--lab"]);
  try {
    const [, text] = /#run=([\w-]+)/.exec(await child.line(/the lab is at/))!;
    const story = await decodeRunOrStory(text!);
    assert("verdict" in story);
    assertEquals(story.title, "Exercise 3, synchronization: recovers in time");
  } finally {
    assertEquals(await child.kill("SIGINT"), 1);
  }
});

/** Runs the answers as three processes, kills the node that took the first value, and lets it catch up. */
async function surviveKill(...options: string[]): Promise<void> {
  using folder = new Folder();
  for (const name of NAMES) Deno.writeTextFileSync(folder.pathOf(name), CORRECT[name]);
  const ports = ["--ports", freePorts(3).join(",")];
  const nodes = new Map<string, PaxosProcess>();
  const start = (name: string, until: RegExp) => {
    nodes.set(name, new PaxosProcess(["exercise", "serve", name, "--dir", folder.path, ...ports, ...options]));
    return nodes.get(name)!.line(until);
  };
  const propose = async (name: string, value: string) => {
    const { code, printed } = await paxos(["exercise", "propose", name, value, ...ports]);
    assertEquals(code, 0, `${printed}\n${nodes.get(name)!.tail}`);
    const [, instance, by] = /^chosen by instance (\d+), says (\w)$/.exec(printed[0]!)!;
    return { instance: Number(instance), by: by! };
  };
  const watchdog = setTimeout(() => nodes.forEach((node) => node.kill()), 90_000);
  try {
    await Promise.all(["A", "B", "C"].map((name) => start(name, /To propose/)));
    const first = await propose("A", "one");
    await nodes.get(first.by)!.kill();
    const last = ["A", "B", "C"].findLast((name) => name !== first.by);
    // The client must find a running node, and must not take the earlier value for its own.
    const second = await propose(first.by, "one");
    await start(first.by, /catches up to instance/);
    // Every quorum now includes the restarted node.
    await nodes.get(last!)!.kill();
    const third = await propose(first.by, "three");
    assert(first.instance < second.instance && second.instance < third.instance);
  } finally {
    clearTimeout(watchdog);
    await Promise.all([...nodes.values()].map((node) => node.kill()));
  }
}

longTest(
  "the first four answers run as a real cluster that survives kill -9",
  () => surviveKill("--only", "1,2,3,4"),
);

longTest("all five answers run as a real cluster that elects a new master after kill -9", () => surviveKill());

longTest("exercise serve blames the starter file that miscounts, and not the correct answers", async () => {
  using folder = new Folder();
  await folder.run("counting");
  for (const name of ["acceptor", "resolution"] as const) Deno.writeTextFileSync(folder.pathOf(name), CORRECT[name]);
  const ports = ["--ports", freePorts(3).join(",")];
  const node = new PaxosProcess(["exercise", "serve", "A", "--dir", folder.path, ...ports]);
  const processes = [node];
  const watchdog = setTimeout(() => node.kill(), 60_000);
  try {
    await node.line(/To propose/);
    // Without peers, A repeats its prepare and counts its own promise twice.
    processes.push(new PaxosProcess(["exercise", "propose", "A", "hello", ...ports]));
    assertEquals(await node.exited, 2, node.tail);
    assertMatch(node.tail, /error: .*6_counting.ts:\d+: A counted a quorum of promises/);
  } finally {
    clearTimeout(watchdog);
    await Promise.all(processes.map((process) => process.kill()));
  }
});
