import { PaxosClient } from "../../src/client/client.ts";
import { runPrompt } from "../../src/cli/demo/prompt.ts";
import { runTour, TourError } from "../../src/cli/demo/tour.ts";
import { LocalCluster } from "../../src/cli/shared/local_cluster.ts";
import { selfCommand } from "../../src/cli/shared/self.ts";
import { assert, assertEquals, assertMatch, assertRejects, assertStringIncludes } from "../assert.ts";
import { systemTest } from "../permissions.ts";

systemTest("the demo tour kills, wipes and restarts real nodes, then cleans up and exits with code 0", async () => {
  const { command, args } = selfCommand(["demo"], ["--allow-run"]);
  const { code, stdout, stderr } = await new Deno.Command(command, { args: [...args], stdin: "null" }).output();
  const [transcript, errors] = [new TextDecoder().decode(stdout), new TextDecoder().decode(stderr)];
  assertEquals([code, errors], [0, ""]);
  assertEquals(transcript.match(/was killed by SIGKILL/g)?.length, 2);
  assertMatch(transcript, /C: caught up from [AB] to instance \d+\n/);
  assertStringIncludes(transcript, "Done: 3 nodes, one chain, one value.");
  const directory = /state in (.*)\.\n/.exec(transcript)?.[1];
  assert(directory !== undefined);
  await assertRejects(() => Deno.stat(directory), Deno.errors.NotFound);
});

systemTest("the demo prompt sets values, and kills, wipes and restarts nodes", async () => {
  await using cluster = new LocalCluster({ count: 3 });
  const client = await PaxosClient.open(cluster);
  const output: string[] = [];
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
  await runPrompt({ cluster, client, lines, print: (line) => output.push(line), prompt: () => output.push(">") });
  client.close();
  const expected = [
    /^Nodes A, B, C are running\. Type a value/,
    /^chosen by instance \d+$/,
    /^C was killed$/,
    /^chosen by instance \d+$/,
    /^C was killed, and its state is gone$/,
    /^C is back and has caught up: "two words"$/,
    /^two words$/,
    /^Which node\? crash A \| B \| C$/,
    /^quorum: yes, 3 of 3 members vote and 2 are needed$/,
  ];
  const answers = output.filter((line) => line !== ">");
  assertEquals([answers.length, output.length - answers.length], [expected.length, typed.length - 1]);
  for (const [index, pattern] of expected.entries()) assertMatch(answers[index]!, pattern);
});

Deno.test("the demo tour fails if a value is not chosen", async () => {
  const cluster = { names: ["A", "B", "C"], directory: "nowhere", start: () => Promise.resolve() };
  const client = { propose: () => Promise.resolve({ outcome: "unknown", reason: "nobody answers" }) };
  const output: string[] = [];
  const tour = () =>
    runTour(cluster as unknown as LocalCluster, client as unknown as PaxosClient, (line) => output.push(line));
  assertEquals((await assertRejects(tour, TourError)).message, '"hello" is unknown: nobody answers');
  assertEquals(output.length, 2, "later steps are not printed");
});
