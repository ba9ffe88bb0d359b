import { PaxosClient } from "../../src/client/client.ts";
import { runPrompt } from "../../src/cli/demo/prompt.ts";
import { runTour, TourError } from "../../src/cli/demo/tour.ts";
import { LocalCluster } from "../../src/cli/shared/local_cluster.ts";
import { selfCommand } from "../../src/cli/shared/self.ts";
import { assert, assertEquals, assertMatch, assertRejects, assertStringIncludes } from "../assert.ts";
import { systemTest } from "../permissions.ts";

systemTest("the guided tour wipes, heals and kills real nodes, says what happened and ends with 0", async () => {
  const { command, args } = selfCommand(["demo"], ["--allow-run"]);
  const { code, stdout, stderr } = await new Deno.Command(command, { args: [...args], stdin: "null" }).output();
  const [told, complaint] = [new TextDecoder().decode(stdout), new TextDecoder().decode(stderr)];
  assertEquals([code, complaint], [0, ""]);
  assertEquals(told.match(/was killed by SIGKILL/g)?.length, 2);
  assertMatch(told, /C: caught up from [AB] to instance \d+\n/);
  assertStringIncludes(told, "Done: 3 nodes, one chain, one value.");
  const directory = /state in (.*)\.\n/.exec(told)?.[1];
  assert(directory !== undefined);
  await assertRejects(() => Deno.stat(directory), Deno.errors.NotFound);
});

systemTest("at the prompt values are typed, and nodes are killed, wiped and started again", async () => {
  await using cluster = new LocalCluster({ count: 3 });
  const client = await PaxosClient.open(cluster);
  const said: string[] = [];
  const typed = [
    "hello",
    "",
    "crash C",
    "two words",
    "wipe C",
    "restart c",
    "get C",
    "crash",
    "status",
    "quit",
    "late",
  ];
  const lines = ReadableStream.from(typed);
  await runPrompt({ cluster, client, lines, say: (line) => said.push(line), prompt: () => said.push(">") });
  client.close();
  const expected = [
    /^Nodes A, B, C run\. Type a value/,
    /^chosen by instance \d+$/,
    /^C was killed$/,
    /^chosen by instance \d+$/,
    /^C was killed, and its state is gone$/,
    /^C is back and has caught up: "two words"$/,
    /^two words$/,
    /^Which node\? crash A \| B \| C$/,
    /^quorum: yes, 3 of 3 members vote and 2 are needed$/,
  ];
  const answers = said.filter((line) => line !== ">");
  assertEquals([answers.length, said.length - answers.length], [expected.length, typed.length - 1]);
  for (const [index, pattern] of expected.entries()) assertMatch(answers[index]!, pattern);
});

Deno.test("the tour ends with an error if a value is not chosen", async () => {
  const cluster = { names: ["A", "B", "C"], directory: "nowhere", start: () => Promise.resolve() };
  const client = { propose: () => Promise.resolve({ outcome: "unknown", reason: "nobody answers" }) };
  const said: string[] = [];
  const tour = () =>
    runTour(cluster as unknown as LocalCluster, client as unknown as PaxosClient, (line) => said.push(line));
  assertEquals((await assertRejects(tour, TourError)).message, '"hello" is unknown: nobody answers');
  assertEquals(said.length, 2, "it says nothing of steps that it has not reached");
});
