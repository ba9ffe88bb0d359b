import { PaxosClient, type StatusResult } from "../../src/client/client.ts";
import { awaitBootstrap, Consoles, roundOf } from "../../src/cli/demo/consoles.ts";
import { parseInput } from "../../src/cli/demo/input.ts";
import { runPrompt } from "../../src/cli/demo/prompt.ts";
import { runTour, TourError } from "../../src/cli/demo/tour.ts";
import { LocalCluster } from "../../src/cli/shared/local_cluster.ts";
import { selfCommand } from "../../src/cli/shared/self.ts";
import { assert, assertEquals, assertMatch, assertRejects, assertStringIncludes } from "../assert.ts";
import { longTest } from "../permissions.ts";
import config from "../../deno.json" with { type: "json" };
import { hasLines } from "../support/doc_steps.ts";

longTest("the demo tour kills, wipes and restarts real nodes, then cleans up and exits with code 0", async () => {
  const { command, args } = selfCommand(["demo"], ["--allow-run"]);
  const { code, stdout, stderr } = await new Deno.Command(command, { args: [...args], stdin: "null" }).output();
  const transcript = new TextDecoder().decode(stdout);
  const errors = new TextDecoder().decode(stderr);
  assertEquals([code, errors], [0, ""]);
  assertEquals(transcript.match(/was killed by SIGKILL/g)?.length, 2);
  assertMatch(transcript, /C: caught up from [AB] to instance \d+\n/);
  assertStringIncludes(transcript, "Done: 3 nodes, one chain, one value.");
  const steps = transcript.split(/^\d\. /m);
  const stepsWith = (pattern: RegExp) => steps.flatMap((text, step) => pattern.test(text) ? [step] : []);
  assertEquals(
    [/ is ready/, /A: -> B prepare/, /chosen \d+ hello/, /chosen \d+ world/, /chosen \d+ again/].map(stepsWith),
    [[1, 4, 6], [2], [2], [3], [5]],
    transcript,
  );
  const directory = /state in (.*)\.\n/.exec(transcript)?.[1];
  assert(directory !== undefined);
  await assertRejects(() => Deno.stat(directory), Deno.errors.NotFound);
});

longTest("the demo task reads only the source, and has the permissions that the tour and --lab need", async () => {
  assertMatch(config.tasks.demo.command, / --allow-read=src /);
  const { code, stdout, stderr } = await new Deno.Command(Deno.execPath(), {
    args: ["task", "--quiet", "demo", "--lab"],
    cwd: new URL("../../", import.meta.url),
    stdin: "null",
  }).output();
  assertEquals([code, new TextDecoder().decode(stderr)], [0, ""]);
  assertStringIncludes(new TextDecoder().decode(stdout), "Watch the nodes at http://127.0.0.1:");
});

longTest("the demo prompt sets values, shows their rounds, and kills, wipes and restarts nodes", async () => {
  const consoles = new Consoles();
  await using cluster = new LocalCluster({ count: 3, printed: consoles.add });
  const client = await PaxosClient.open(cluster);
  await cluster.start();
  const first = (await awaitBootstrap(client, cluster.names, 20_000))!;
  const chosen = (count: number) => `chosen by instance ${first + count}`;
  const dialogue: Record<string, readonly string[]> = {
    "hello": ["...: -> ... prepare ...", "...: <- ... promise ...", '... accept ... "hello"', chosen(0)],
    "": [],
    "explain 0": ["instance 0 created the cluster..."],
    "explain 1": ["Instance 1 chose: ...hello..."],
    "kill C": ["C was killed"],
    "crash C": ["C is not running"],
    "set exit": [chosen(1)],
    "wipe C": ["C was killed, and its state is gone"],
    "wipe c": ["C was killed, and its state is gone"],
    "restart c": ['C is back and has caught up: "exit"'],
    "crash": ["Which node? crash A | B | C. ..."],
    "get C": ["C: -> A poll", "exit"],
    "status": ["quorum: yes, 3 of 3 members vote and 2 are needed"],
    "crash A": ["A was killed"],
    "crash B": ["B was killed"],
    "kill c": ["C was killed"],
    "restart A": ["A is running, but has not rejoined the cluster", "quorum: no, ..."],
    "restart B": ['B is back and has caught up: "exit"'],
    "exit": [],
  };
  const answers: string[][] = [[]];
  const lines = ReadableStream.from([...Object.keys(dialogue), "late"]);
  const print = (line: string) => void answers.at(-1)!.push(line);
  await runPrompt({ cluster, client, consoles, lines, print, prompt: () => answers.push([]) });
  client.close();
  assertMatch(answers.shift()![0]!, /^Nodes A, B, C are running\. Type a value/);
  assertEquals([answers.length, answers.at(-1)], [Object.keys(dialogue).length, []]);
  for (const [index, [typed, wanted]] of Object.entries(dialogue).entries()) {
    assert(hasLines(answers[index]!, wanted), `${typed}: ${answers[index]!.join("\n")}`);
  }
});

Deno.test("the demo prompt stores text that resembles a command only if it is preceded by set", () => {
  const parse = (line: string) => parseInput(line, ["A", "B", "C"]);
  const doubtful = ["exti", "quit now", "carsh B", "kil b", "pause B", "kill D", "get milk", "explain", "explian 2"];
  for (const line of [...doubtful, "paxos status", "propose A x", "stats", "q"]) {
    assertEquals(parse(line).command, "hint", line);
    assertEquals(parse(`set ${line}`), { command: "set", value: line });
  }
  for (const value of ["hello", "world", "two  words", "wine", "42", "x", "db-1", "constructor"]) {
    assertEquals(parse(value), { command: "set", value });
  }
  assertEquals(["exit", "QUIT"].map(parse), [{ command: "quit" }, { command: "quit" }]);
});

Deno.test("the demo shows the Paxos round at the node that a client was redirected to, and counts repeats", () => {
  const lines = [
    ...['A <- client request to set "x"', "A -> client redirected to B", 'B <- client request to set "x"'],
    ...["B -> A prepare 1.B @2", "A <- B prepare 1.B @2", "B -> A poll", "B -> A prepare 1.B @2"],
  ].map((line) => ({ node: line[0]!, text: line.slice(2) }));
  assertEquals(roundOf(lines), [{ node: "B", text: "-> A prepare 1.B @2" }, { node: "B", text: "... and 1 repeat" }]);
});

Deno.test("the demo tour fails if a value is not chosen", async () => {
  const cluster = { names: ["A", "B", "C"], directory: "nowhere", start: () => Promise.resolve() };
  const client = {
    status: () => Promise.resolve({ votes: true, nodeInstanceNumber: 2 }),
    propose: () => Promise.resolve({ outcome: "unknown", reason: "nobody answers" }),
  };
  const consoles = { ready: () => Promise.resolve(true), settle: () => Promise.resolve(), take: () => [] };
  const output: string[] = [];
  const print = (line: string) => output.push(line);
  const tour = () => runTour({ cluster, client, consoles, print } as unknown as Parameters<typeof runTour>[0]);
  assertEquals((await assertRejects(tour, TourError)).message, '"hello" is unknown: nobody answers');
  assertEquals(output.length, 2, "later steps are not printed");
});

Deno.test("the demo begins once every node votes", async () => {
  const report = (nodeInstanceNumber: number, votes: boolean) => ({ nodeInstanceNumber, votes }) as StatusResult;
  const reports = [null, report(1, false), report(3, true)];
  const status = (name: string) => Promise.resolve(name === "A" ? reports.shift()! : report(3, true));
  assertEquals([await awaitBootstrap({ status }, ["A", "B"], Infinity), reports], [3, []]);
  assertEquals(await awaitBootstrap({ status: () => Promise.resolve(report(1, false)) }, ["A"], 0), null);
});
