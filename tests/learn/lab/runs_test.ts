import { disagreement, knows, submit, switchOn } from "../../../src/learn/lab/model/actions.ts";
import { openTrace } from "../../../src/learn/lab/model/recordings.ts";
import { Run } from "../../../src/learn/lab/model/run.ts";
import { playScript, type Script, scriptOf } from "../../../src/learn/lab/link.ts";
import { DEFAULT_START } from "../../../src/learn/lab/model/start.ts";
import { run as runCommand } from "../../../src/cli/run.ts";
import { assert, assertEquals, assertStringIncludes, assertThrows } from "../../assert.ts";
import { longTest } from "../../permissions.ts";
import { FakeTerminal } from "../../cli/fake_terminal.ts";
import { summarize } from "./summarize.ts";

/** Serializes and replays a run, as a shared link does. */
function roundTrip(run: Run): Run {
  return playScript(JSON.parse(JSON.stringify(scriptOf(run))) as Script);
}

Deno.test("a node that has lost its disk votes again only when the others have admitted it", () => {
  const run = new Run(DEFAULT_START);
  submit(run, "A", "tea");
  while (!run.isIdle) run.next();
  run.act({ kind: "wipe", node: "C" });
  switchOn(run, "C");
  assertEquals(run.last.nodes.get("C")!.hasVote, false);
  run.until(({ nodes }) => nodes.get("C")!.hasVote);
  assertEquals(run.last.decided.map(({ drink, text }) => drink ?? text), ["tea", "admit C"]);
  assert(knows("C", "tea")(run.last));
  assertEquals([run.last.violation, disagreement(run.last)], [null, null]);
});

Deno.test("a run is deterministic when resumed from an earlier moment or replayed from a link", () => {
  const run = new Run({ ...DEFAULT_START, nodes: 5, slowDisks: true });
  submit(run, "A", "tea");
  submit(run, "E", "coffee");
  for (let count = 0; count < 30; count++) run.next();
  run.act({ kind: "hold", letter: run.last.flights[0]! });
  run.act({ kind: "crash", node: "B", saved: false });
  for (let count = 0; count < 30; count++) run.next();
  const again = run.upTo(20);
  while (again.last.index < 30) again.next();
  assertEquals(summarize(again.last), summarize(run.moments[30]!));
  assertEquals(roundTrip(run).moments.map(summarize), run.moments.map(summarize));
});

longTest("the lab reproduces a `paxos sim` storm from its trace or a link", async () => {
  const path = await Deno.makeTempFile();
  try {
    await runCommand(["sim", "--seed", "3", "--trace", path], new FakeTerminal());
    const storm = openTrace(await Deno.readTextFile(path));
    assert(storm.last.index > 100);
    assertEquals(summarize(roundTrip(storm).last), summarize(storm.last));
    await runCommand(["check", "--bug", "own-value-wins", "--trace", path], new FakeTerminal());
    assertStringIncludes(openTrace(await Deno.readTextFile(path)).last.violation!, "is decided twice");
  } finally {
    await Deno.remove(path);
  }
  assertThrows(() => openTrace("{}"), SyntaxError, "it is not a trace");
});
