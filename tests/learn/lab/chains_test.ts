import { decisionOf } from "../../../src/learn/lab/diagram/chart.ts";
import { chartOfRun } from "../../../src/learn/lab/diagram/run_chart.ts";
import {
  decide,
  elect,
  holds,
  knows,
  submit,
  switchOff,
  switchOn,
  wait,
} from "../../../src/learn/lab/model/actions.ts";
import { chainsOf } from "../../../src/learn/lab/model/chains.ts";
import { explainNode } from "../../../src/learn/lab/model/explanations.ts";
import { FREE_PLAY, withStrategy } from "../../../src/learn/lab/model/free_play.ts";
import { Run } from "../../../src/learn/lab/model/run.ts";
import { verdictOf } from "../../../src/learn/lab/model/verdict.ts";
import { labelOf, PAXOS_VISIBILITY } from "../../../src/learn/lab/model/visibility.ts";
import { codesIn, runOf } from "../../../src/learn/lab/puzzles/board.ts";
import { describeMessage } from "../../../src/protocol/describe_messages.ts";
import { assert, assertEquals, assertMatch } from "../../assert.ts";

const CHAIN = { ...PAXOS_VISIBILITY, chain: true };

function rowsOf({ last }: Run): string[] {
  return chainsOf(last).rows.map(({ cells, status }) =>
    [...cells.map(({ state, text }) => state === "learned" ? text : state), status]
      .filter((word) => word !== "open").join(" ").trim()
  );
}

Deno.test("after two writes, every message, decision and caption names its instance", () => {
  const run = new Run(FREE_PLAY);
  decide(run, "A", "tea");
  submit(run, "A", "coffee", true);
  run.until(holds("A", "coffee"));
  assertEquals([verdictOf(run.last, CHAIN), explainNode(run.last.nodes.get("A")!, run.last)], [
    "Tea @1 is chosen, and all have learned it. A waits for a majority in @2.",
    "A has accepted coffee @2 under 8.A, but has not learned what @2 chooses.",
  ]);
  assertEquals(rowsOf(run), ["tea accepted", "tea", "tea"]);
  const crashed = run.upTo(run.last.index);
  switchOff(crashed, "A");
  assertEquals(rowsOf(crashed), rowsOf(run));
  run.until(() => run.isIdle);
  const { events } = chartOfRun(run.moments, CHAIN);
  assertEquals(events.map(decisionOf).filter(Boolean), ["tea @1 is chosen", "coffee @2 is chosen"]);
  for (const { message, note } of events.filter(({ message }) => message)) {
    for (const text of [message!.label, note]) assertMatch(text, /^$| @[12]$/);
  }
});

Deno.test("the chains show what a stopped node has missed, and what its snapshot skips", () => {
  const run = new Run(FREE_PLAY);
  decide(run, "A", "tea");
  wait(run, 3000);
  switchOff(run, "C");
  for (const drink of ["coffee", "juice"]) decide(run, "A", drink);
  assertEquals(rowsOf(run), ["tea coffee juice", "tea coffee juice", "tea missing missing 2 behind"]);
  switchOn(run, "C");
  run.until(knows("C", "juice"));
  assertEquals(rowsOf(run)[2], "tea skipped juice");
});

Deno.test("a node that has lost its disk skips the values before its snapshot", () => {
  const run = new Run(FREE_PLAY);
  for (const drink of ["tea", "coffee"]) decide(run, "A", drink);
  run.act({ kind: "wipe", node: "C" });
  switchOn(run, "C");
  run.until(knows("C", "coffee"));
  assertMatch(rowsOf(run)[2]!, /^skipped coffee/);
});

Deno.test("the verdict and the chains agree on what a stopped node has learned", () => {
  const run = new Run(FREE_PLAY);
  decide(run, "A", "tea");
  switchOff(run, "C");
  assertEquals([rowsOf(run)[2], verdictOf(run.last, CHAIN)], ["tea", "Tea @1 is chosen, and all have learned it."]);
});

Deno.test("the chains show which renewals of a lease a stopped node has missed", () => {
  const run = new Run(withStrategy(FREE_PLAY, "MasterLease", true));
  elect(run, "B");
  switchOff(run, "C");
  wait(run, 1000);
  const { state, text } = chainsOf(run.last).rows[2]!.cells[0]!;
  assertMatch(`${state} ${text}`, /^missing @2–\d+$/);
});

Deno.test("the chains show each node's own value when they disagree", () => {
  const [a, , c] = rowsOf(runOf(codesIn("A1 A2 A3 A4 A5 C1 C2 C3 C4 C5"), "own-value-wins"));
  assertEquals([a, c], ["tea", "coffee"]);
  const [first, , second] = rowsOf(runOf(codesIn("A1 C1"), "quorum-minus-one"));
  assertEquals([first, second], ["tea", "coffee"], "also if no majority has chosen either");
});

Deno.test("lease renewals do not displace values from the lab's chains", () => {
  const run = new Run(withStrategy(FREE_PLAY, "MasterLease", true));
  elect(run, "B");
  decide(run, "B", "tea");
  wait(run, 3000);
  assertEquals(rowsOf(run)[1], "lease B tea lease B");
  assertMatch(chainsOf(run.last).headings[2]!, /^@3–\d+$/);
});

Deno.test("the lab names each message as the terminal does", () => {
  const run = new Run(FREE_PLAY);
  for (const name of ["A", "B"]) submit(run, name, "tea", true);
  wait(run, 1000);
  run.act({ kind: "wipe", node: "C" });
  switchOn(run, "C");
  wait(run, 3000);
  const names = new Set<string>();
  for (const flight of run.moments.flatMap(({ flights }) => flights).filter(({ message }) => message)) {
    const [name] = labelOf(flight, CHAIN)[0].split(/\W/);
    assertMatch(describeMessage(flight.message!), new RegExp(`^${name}\\b`));
    names.add(name!);
  }
  for (const name of ["nack", "sync", "snapshot", "asks"]) assert(names.has(name), name);
});

Deno.test("the lab names the holder of each lease in chains and messages, and merges only renewals", () => {
  const run = new Run(withStrategy(FREE_PLAY, "MasterLease", true));
  elect(run, "B");
  switchOff(run, "B");
  elect(run, "A");
  assertEquals(rowsOf(run)[0], "lease B lease A");
  const { events } = chartOfRun(run.moments, { ...CHAIN, leases: true });
  const topics = events.flatMap(({ message }) => /^accept (.+) \d/.exec(message?.label ?? "")?.[1] ?? []);
  assertEquals([...new Set(topics)], ["lease B", "lease A"]);
});
