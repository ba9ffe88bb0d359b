import type { StoryEvent } from "../../../src/learn/exercises/story.ts";
import { MARKS } from "../../../src/learn/exercises/wording.ts";
import { type Chart, isRewindPoint } from "../../../src/learn/lab/diagram/chart.ts";
import { collide, cornersOf, wrap } from "../../../src/learn/lab/diagram/labels.ts";
import { layOut } from "../../../src/learn/lab/diagram/layout.ts";
import { chartOfRun, withoutIdle } from "../../../src/learn/lab/diagram/run_chart.ts";
import { chartOfStory } from "../../../src/learn/lab/diagram/story_chart.ts";
import { chooseCoffee, slowTea } from "../../../src/learn/lab/lessons/promises.ts";
import {
  arrived,
  cut,
  decide,
  elect,
  handle,
  holds,
  knows,
  settle,
  submit,
  switchOff,
  switchOn,
  wait,
} from "../../../src/learn/lab/model/actions.ts";
import { FREE_PLAY, FREE_PLAY_VISIBILITY, withStrategy } from "../../../src/learn/lab/model/free_play.ts";
import { Run } from "../../../src/learn/lab/model/run.ts";
import { DEFAULT_START } from "../../../src/learn/lab/model/start.ts";
import { PAXOS_VISIBILITY } from "../../../src/learn/lab/model/visibility.ts";
import { placeMessages, placeNodes, type Wire } from "../../../src/learn/lab/page/drawing/geometry.ts";
import { Random } from "../../../src/machine/define/random.ts";
import { assert, assertEquals } from "../../assert.ts";
import { scaledTest } from "../../permissions.ts";
import { STORY } from "./story.ts";

const measure = (text: string) => text.length * 7;

/** A's accept to B is still on its way, while B and C choose coffee. */
function overtaken(): Run {
  const run = new Run(DEFAULT_START);
  slowTea(run);
  submit(run, "C", "coffee");
  chooseCoffee(run);
  return run;
}

function crowded(nodes: number): Chart {
  const run = new Run({ ...DEFAULT_START, nodes });
  submit(run, "B", "W".repeat(12), true);
  decide(run, "A", "coffee");
  switchOff(run, "B");
  switchOn(run, "B");
  settle(run);
  return chartOfRun(run.moments, { ...PAXOS_VISIBILITY, late: true });
}

Deno.test("the chart of a run marks a value as chosen before any node learns it", () => {
  const { events } = chartOfRun(overtaken().moments, PAXOS_VISIBILITY);
  assertEquals(events.filter(({ note }) => note !== "").map(({ node, note, chosen }) => [node, note, chosen]), [
    ["A", "A–C cut", undefined],
    ["A", "client: tea", undefined],
    ["A", "accepts tea", undefined],
    ["C", "client: coffee", undefined],
    ["C", "accepts coffee", undefined],
    ["B", "accepts coffee", "coffee"],
    ["C", "learns coffee", undefined],
  ]);
});

Deno.test("with slow disks, the chart shows no node learning a value before it is chosen", () => {
  const run = new Run({ ...DEFAULT_START, slowDisks: true });
  submit(run, "A", "tea");
  run.until(holds("A", "tea"));
  // B hears of A's vote first, so it accepts and learns in one step.
  handle(run, "hold", "A>B accept", "A>C accept");
  run.until(arrived("A>B accepted"));
  handle(run, "release", "A>B accept");
  run.until(knows("A", "tea"));
  const { events } = chartOfRun(run.moments, PAXOS_VISIBILITY);
  assertEquals(events.find(({ note }) => note === "learns tea")!.chosen, "tea");
});

Deno.test("a slow message starts at the event that sent it, and is in flight until it is lost", () => {
  const run = overtaken();
  const slow = () => {
    const { events } = chartOfRun(run.moments, PAXOS_VISIBILITY);
    const { fate, sentBy } = events.findLast(({ message }) => message?.label === "accept tea 1.A")!.message!;
    return [fate, events[sentBy]!.note];
  };
  assertEquals(slow(), ["in flight", "accepts tea"]);
  handle(run, "lose", "A>B accept");
  assertEquals(slow(), ["lost", "accepts tea"]);
});

Deno.test("the chart omits events of hidden nodes, and messages that the lesson has not explained", () => {
  const text = JSON.stringify(chartOfRun(overtaken().moments, {}, ["B"]).events);
  assert(text.includes("accept coffee") && !/B: accepts|chosen|prepare|promise/.test(text), text);
});

/** Returns a story of any events, with texts of any length. */
function randomStory(seed: number): Chart {
  const random = new Random(seed);
  const below = (count: number) => Math.floor(random.unit() * count);
  const nodes = [..."ABCDEFGHI".slice(0, 1 + below(9))];
  const text = () => Array.from({ length: below(9) }, () => "x".repeat(1 + below(12))).join(" ");
  let atMs = 0;
  const events = Array.from({ length: 25 }, (_, index): StoryEvent => {
    atMs += below(3) === 0 ? 5000 : 1;
    const common = { atMs, node: nodes[below(nodes.length)]!, label: text(), effect: text(), isCause: false };
    if (below(3) === 0) return { ...common, kind: "timer" };
    const from = nodes[below(nodes.length)]!;
    return { ...common, kind: "message", from, sentBy: below(index + 1) - 1, sentMs: 0, isLost: below(4) === 0 };
  });
  return chartOfStory({ ...STORY, nodes, events });
}

scaledTest("no two labels overlap or leave the diagram, on a phone or a desktop", (scale) => {
  const stories = [chartOfStory(STORY), ...Array.from({ length: scale(3, 20) }, (_, seed) => randomStory(seed))];
  for (const chart of [...stories, crowded(2), crowded(3), crowded(5)]) {
    for (const width of [320, 420, 800]) {
      const { rows, height } = layOut(chart, width, measure);
      for (const { event: { message, note, chosen }, labels } of rows) {
        assert(labels.length >= [message?.label, note, chosen].filter(Boolean).length, "a label is missing");
      }
      const shapes = rows.flatMap(({ labels }) => labels).map(cornersOf);
      assert(shapes.flat().every(({ x, y }) => x >= 0 && x <= width && y >= 0 && y <= height), `outside ${width}`);
      shapes.forEach((shape, at) => assert(!shapes.slice(0, at).some((other) => collide(shape, other))));
    }
  }
});

Deno.test("arrows slant down, a lost one ends before its lane, and a long wait takes one more row", () => {
  const { rows, lanes } = layOut(chartOfStory(STORY), 420, measure);
  for (const { arrow, event, x } of rows.filter(({ arrow }) => arrow !== null)) {
    const [from, to] = arrow!;
    const sender = rows[event.message!.sentBy]!;
    assertEquals(from, { x: sender.x, y: sender.y });
    assert(to.y > from.y);
    assertEquals(to.x === x, event.message!.fate === "arrived");
  }
  assertEquals(rows.at(-1)!.labels.at(-1)!.lines, ["26 s later"]);
  assert(rows.at(-1)!.y - rows.at(-2)!.y < 100);
  assertEquals(lanes[2]!.states.map(({ kind }) => kind), ["idle", "down", "idle"]);
});

Deno.test("later events do not move earlier rows", () => {
  const chart = crowded(3);
  const ys = (count: number) =>
    layOut({ ...chart, events: chart.events.slice(0, count) }, 420, measure).rows.map(({ y }) => y);
  assertEquals(ys(Infinity).slice(0, 12), ys(12));
});

Deno.test("rotated labels collide only where they really overlap", () => {
  const at = (y: number) => cornersOf({ x: 0, y, width: 100, height: 10, angle: 0.5 });
  assertEquals([collide(at(0), at(10)), collide(at(0), at(13))], [true, false]);
});

Deno.test("text wraps at spaces, and ends in an ellipsis if the lines are full", () => {
  assertEquals(wrap("accept tea 1.A", 70, 2, measure), ["accept tea", "1.A"]);
  assertEquals(wrap("one two three four five six", 70, 2, measure), ["one two", "three fou…"]);
});

Deno.test("on a phone, each message is drawn on its own link and touches no other", () => {
  const stage = { width: 366, height: 368 };
  const card = { width: 117, height: 118 };
  const size = { width: 107, height: 40 };
  const cards = placeNodes(3, stage, card).map((place) => ({ ...place, ...card }));
  const wires = cards.flatMap((from) => cards.filter((to) => to !== from).map((to): Wire => [from, to]));
  placeMessages(wires.map((wire) => ({ wire, size })), cards, stage).forEach((box, at) => {
    const touched = wires.filter((wire) => collide(cornersOf({ ...box!, height: size.height + 8, angle: 0 }), wire));
    assertEquals(touched.map((wire) => wire.every((end) => wires[at]!.includes(end))), [true, true], `message ${at}`);
  });
});

Deno.test("the chart gives the direction of a cut that is one-way", () => {
  const run = new Run(DEFAULT_START);
  cut(run, "A", "C");
  run.act({ kind: "cut", from: "B", to: "A" });
  assertEquals(chartOfRun(run.moments, PAXOS_VISIBILITY).events.map(({ note }) => note), ["A–C cut", "B→A cut"]);
});

Deno.test("the renewals of an idle master are left out, and the chart stays the same", () => {
  const run = new Run({ ...DEFAULT_START, master: true });
  elect(run, "B");
  for (const drink of ["tea", "coffee"]) {
    decide(run, "B", drink);
    wait(run, 3000);
  }
  const kept = withoutIdle(run.moments, PAXOS_VISIBILITY);
  assert(kept.length < 50 && run.moments.length > 200, `${kept.length} of ${run.moments.length}`);
  assertEquals(chartOfRun(kept, PAXOS_VISIBILITY), chartOfRun(run.moments, PAXOS_VISIBILITY));
});

Deno.test("free play charts the election and a late failover, and sums up the renewals between them", () => {
  const run = new Run(withStrategy(FREE_PLAY, "MasterLease", true));
  const runUpTo = (instances: number) => run.until(({ decided }) => decided.length === instances, 1000);
  elect(run, "B");
  runUpTo(25);
  settle(run);
  switchOff(run, "B");
  elect(run, "A");
  runUpTo(30);
  const { events } = chartOfRun(withoutIdle(run.moments, FREE_PLAY_VISIBILITY), FREE_PLAY_VISIBILITY);
  assertEquals(
    events.filter(({ note }) => /master|renews|power/.test(note)).map(({ node, note }) => `${node}: ${note}`),
    ["B: is master", "B: renews lease @2–25", "B: no power", "A: is master", "A: renews lease @27–30"],
  );
  const instances = events.flatMap(({ message }) => message?.label.match(/@\d+/) ?? []);
  assertEquals([...new Set(instances)], ["@1", "@26"]);
});

for (const slowDisks of [false, true]) {
  Deno.test(`renewals are left out while a message is held back, with ${slowDisks ? "slow" : "fast"} disks`, () => {
    const run = new Run({ ...DEFAULT_START, master: true, slowDisks });
    elect(run, "B");
    submit(run, "B", "tea", true);
    run.until(({ flights }) => flights.some(({ to, drink }) => to === "C" && drink === "tea"));
    handle(run, "hold", "B>C accept");
    wait(run, 500);
    const kept = () => withoutIdle(run.moments, FREE_PLAY_VISIBILITY);
    const { length } = kept();
    wait(run, 1000);
    assertEquals([kept().length, run.last.held.size], [length, 1]);
    assertEquals(chartOfRun(kept(), FREE_PLAY_VISIBILITY), chartOfRun(run.moments, FREE_PLAY_VISIBILITY));
  });
}

Deno.test("a story's lane shows a pause, also one that began before the story", () => {
  const [paused, resumed] = MARKS.pause;
  const events = [["A", paused], ["B", resumed], ["A", resumed]].map(([node, label], atMs): StoryEvent => (
    { kind: "note", atMs, node: node!, label: label!, effect: "", isCause: false }
  ));
  const { lanes } = layOut(chartOfStory({ ...STORY, events }), 420, measure);
  assertEquals(lanes.map(({ states }) => states.map(({ kind }) => kind).join()), [
    "idle,paused,idle",
    "paused,idle",
    "idle",
  ]);
});

Deno.test("the diagram draws a lease until it ends for each node, first for the master, even a paused one", () => {
  const run = new Run({ ...DEFAULT_START, master: true });
  elect(run, "B");
  run.act({ kind: "pause", node: "B" });
  elect(run, "A");
  switchOff(run, "C");
  const visibility = { ...PAXOS_VISIBILITY, leases: true };
  const chart = chartOfRun(withoutIdle(run.moments, visibility), visibility);
  const { lanes } = layOut(chart, 420, measure);
  assertEquals(lanes.map(({ leases }) => leases.map(({ holder }) => holder ?? "-").join("")), ["-B-A", "-B-", "-B-A-"]);
  const [a, b, c] = lanes.map(({ leases }) => leases[2]!.y);
  assert(b! < Math.min(a!, c!) && Math.max(a!, c!) < lanes[0]!.leases[3]!.y);
  const { atMs, nodes } = run.moments.findLast(({ nodes }) => nodes.get("B")!.lease !== null)!;
  assertEquals(
    chart.events.find(({ note }) => note === "lease B ends")!.atMs,
    atMs + nodes.get("B")!.knownLease!.leftMs,
  );
  assert(chart.events.some((event) => isRewindPoint(event) && event.description.includes("B: lease B ends")));
  assert(chartOfRun(run.moments, PAXOS_VISIBILITY).events.every(({ lease }) => lease === undefined));
});
