import {
  cut,
  decide,
  disagreement,
  elect,
  handle,
  holds,
  knows,
  masters,
  mend,
  restart,
  submit,
  switchOff,
  switchOn,
  wait,
  wires,
} from "../../../src/learn/lab/model/actions.ts";
import { FREE_PLAY, repeatWith, withRule, withStrategy } from "../../../src/learn/lab/model/free_play.ts";
import { decodeRun, encodeRun } from "../../../src/learn/lab/link.ts";
import { Run } from "../../../src/learn/lab/model/run.ts";
import { DEFAULT_START, STRATEGIES } from "../../../src/learn/lab/model/start.ts";
import { verdictOf } from "../../../src/learn/lab/model/verdict.ts";
import { actionsFor, explain, type Selection } from "../../../src/learn/lab/page/views/selection.ts";
import { Random } from "../../../src/machine/define/random.ts";
import { assert, assertEquals } from "../../assert.ts";
import { scaledTest } from "../../permissions.ts";
import { summarize } from "./summarize.ts";

/** Matches every verdict that reports a safety violation. */
const ALARM = /A rule is broken|They disagree|at the same time/;

/** Checks that the list of values agrees with the chain, and that it never takes back "not chosen". */
function assertOrdersAreTrue({ moments, last: { orders, decided } }: Run, place: string): void {
  const listed = orders.filter(({ outcome }) => outcome === "chosen")
    .map(({ value, reason }) => `${value} ${/@\d+/.exec(reason)}`);
  const chosen = decided.filter(({ drink }) => drink !== null)
    .map(({ text, instanceNumber }) => `${text.split(", ").filter((part) => !/ /.test(part))} @${instanceNumber}`);
  assertEquals(listed.toSorted(), chosen.toSorted(), place);
  for (const [index, { outcome }] of orders.entries()) {
    const wasGivenUp = moments.some(({ orders }) => orders[index]?.outcome === "not chosen");
    assertEquals(wasGivenUp, outcome === "not chosen", place);
  }
}

function fatesOf({ last }: Run): string[] {
  return last.orders.map(({ value, outcome, reason }) => `${value}: ${outcome}: ${reason}`);
}

Deno.test("twenty values that wait at one node get an instance each, in their order", () => {
  const run = new Run(FREE_PLAY);
  const drinks = Array.from({ length: 20 }, (_, index) => `drink${index}`);
  for (const drink of drinks) submit(run, "A", drink, true);
  run.until(() => run.isIdle, 2000);
  assertEquals(run.last.decided.map(({ text }) => text), drinks);
  assertOrdersAreTrue(run, "");
});

Deno.test("no card strikes out a chosen value when a master proposes two in a row", () => {
  const run = new Run(withStrategy(FREE_PLAY, "MasterLease", true));
  elect(run, "A");
  for (const drink of ["tea", "coffee"]) submit(run, "A", drink, true);
  run.until(knows("C", "coffee"));
  assertEquals(run.moments.flatMap(({ nodes }) => [...nodes.values()].flatMap(({ was }) => was ?? [])), []);
});

Deno.test("a value is lost with its node before any accept, and afterwards stays open until its instance is decided", () => {
  const run = new Run(FREE_PLAY);
  submit(run, "A", "tea", true);
  restart(run, "A");
  submit(run, "A", "tea", true);
  run.until(holds("A", "tea"));
  handle(run, "lose", "A>B accept", "A>C accept");
  switchOff(run, "A");
  const cause = "A went off, and forgot the request.";
  assertEquals(fatesOf(run), [`tea: not chosen: ${cause}`, `tea: unknown: ${cause} It may still be chosen in @1.`]);
  const revived = run.upTo(run.last.index);
  switchOn(revived, "A");
  revived.until(knows("B", "tea"));
  assertEquals(fatesOf(revived), [`tea: not chosen: ${cause}`, "tea: chosen: in @1."]);
  decide(run, "B", "coffee");
  assertEquals(fatesOf(run).slice(1), [`tea: not chosen: ${cause} @1 chose something else.`, "coffee: chosen: in @1."]);
});

Deno.test("a value waits at a paused node, and its outcome is unknown once a node without a majority has timed out", () => {
  const run = new Run(FREE_PLAY);
  run.act({ kind: "pause", node: "A" });
  submit(run, "A", "tea", true);
  assertEquals(fatesOf(run), ["tea: waiting: at A, which is paused."]);
  wires(run, "A", cut);
  run.act({ kind: "resume", node: "A" });
  assertEquals(fatesOf(run), ["tea: waiting: for a majority in @1."]);
  wait(run, 6000);
  assertEquals(fatesOf(run), ["tea: unknown: A got no majority for it in time. It may still be chosen in @1."]);
});

Deno.test("a run with slow disks is not idle while a value waits for a save", () => {
  const run = new Run({ ...FREE_PLAY, slowDisks: true });
  submit(run, "A", "tea", true);
  run.until(() => run.isIdle);
  assertEquals(fatesOf(run), ["tea: chosen: in @1."]);
});

Deno.test("free play decides twice and reports no violation if the same value is written twice", () => {
  const run = new Run(DEFAULT_START);
  // More writes than the lab has clients.
  const drinks = Array.from({ length: run.world.clients.length + 2 }, (_, index) => index % 3 ? "tea" : "coffee");
  drinks.push("coffee");
  for (const drink of drinks) {
    submit(run, "A", drink, true);
    run.until(() => run.isIdle);
  }
  assertEquals(run.last.decided.map(({ drink }) => drink), drinks);
  assertEquals(verdictOf(run.last), "Coffee is chosen, and all have learned it.");
});

Deno.test("free play does not offer to lose a disk that the majority needs", () => {
  const run = new Run(DEFAULT_START);
  const wipeOf = (name: string) => actionsFor({ kind: "node", name }, run.last).find(({ label }) => /disk/.test(label));
  wipeOf("A")!.act(run);
  assertEquals([wipeOf("B"), wipeOf("C")], [undefined, undefined]);
});

for (let bits = 0; bits < 8; bits++) {
  const strategies = STRATEGIES.filter((_, index) => bits >> index & 1);
  Deno.test(`nodes with [${strategies.join(", ")}] retry, catch up and skip phase 1 only with that strategy`, () => {
    const start = () => new Run({ ...DEFAULT_START, strategies });
    const lossy = start();
    const behind = start();
    const steady = start();
    switchOff(lossy, "C");
    submit(lossy, "A", "tea");
    lossy.until(holds("A", "tea"));
    handle(lossy, "lose", "A>B accept");
    wait(lossy, 5000);
    assertEquals(knows("A", "tea")(lossy.last), strategies.includes("Resolution"));
    wires(behind, "C", cut);
    decide(behind, "A", "tea");
    wires(behind, "C", mend);
    wait(behind, 30_000);
    assertEquals([knows("C", "tea")(behind.last), behind.isIdle], [strategies.includes("Synchronization"), true]);
    for (const drink of ["tea", "coffee", "juice"]) decide(steady, "A", drink);
    const prepares = steady.moments.filter(({ flight }) => flight?.type === "prepare" && flight.to === "B");
    assertEquals(prepares.length, strategies.includes("SingleRoundTrip") ? 1 : 3);
    for (const [node, drink] of [["B", "cocoa"], ["A", "milk"]] as const) decide(steady, node, drink);
  });
}

Deno.test("enabling MasterLease enables the other strategies, and disabling any of them disables it", () => {
  const all = withStrategy(withStrategy(FREE_PLAY, "Resolution", false), "MasterLease", true);
  assertEquals([all.strategies, all.master], [STRATEGIES, true]);
  const fewer = withStrategy(all, "Synchronization", false);
  assertEquals([fewer.strategies, fewer.master], [["Resolution", "SingleRoundTrip"], false]);
  assertEquals(["forget-disk", "lease-outlives-master"].map((rule) => withRule(fewer, rule).master), [false, true]);
});

Deno.test("a stalled run finishes once Resolution is switched on, and its link has the same nodes and events", async () => {
  const stalled = new Run(withStrategy(FREE_PLAY, "Resolution", false));
  switchOff(stalled, "C");
  submit(stalled, "A", "tea");
  stalled.until(holds("A", "tea"));
  handle(stalled, "lose", "A>B accept");
  wait(stalled, 5000);
  const run = repeatWith(stalled, stalled.last.index, withStrategy(stalled.start, "Resolution", true));
  assertEquals(summarize(run.last), "A tea, B -, C no power");
  run.until(knows("A", "tea"));
  for (const one of [stalled, run]) {
    const shared = await decodeRun(await encodeRun(one, one.last.index));
    assertEquals([shared.start, shared.moments.map(summarize)], [one.start, one.moments.map(summarize)]);
  }
});

scaledTest("random moves in free play never report a violation while all rules are enabled", (scale) => {
  const seeds = scale(8, 64);
  let decisions = 0;
  for (let seed = 0; seed < seeds; seed++) {
    const random = new Random(seed, 0);
    const pick = <T>(items: readonly T[]) => items[Math.floor(random.unit() * items.length)]!;
    const [master, slowDisks, byHand] = [0.4, 0.3, 0.3].map((share) => random.unit() < share) as [true, true, true];
    const strategies = STRATEGIES.filter((name, index) => master || (name !== "MasterLease" && seed >> index + 1 & 1));
    const start = { ...DEFAULT_START, seed, nodes: pick([2, 3, 3, 3, 4, 5, 7]), master, slowDisks, byHand };
    const run = new Run(seed % 2 === 0 ? start : { ...start, strategies });
    const names = [...run.last.nodes.keys()];
    for (let move = 0; move < 40; move++) {
      const a = pick(names);
      const b = pick(names);
      const flight = pick(run.last.flights);
      const selection = pick<Selection | null>([
        null,
        { kind: "node", name: a },
        a === b ? null : { kind: "wire", a, b },
        flight ? { kind: "flight", flight } : null,
      ]);
      if (selection === null) submit(run, a, pick(["tea", "coffee"]), true);
      else {
        assert(explain(selection, run.last) !== "");
        pick(actionsFor(selection, run.last)).act(run);
      }
      for (let count = pick([0, 2, 10, 30]); count > 0 && !run.isIdle; count--) run.next();
    }
    for (const moment of run.moments) {
      const place = `seed ${seed}, moment ${moment.index}: ${verdictOf(moment)}`;
      assert(!ALARM.test(verdictOf(moment)) && disagreement(moment) === null && masters(moment).length < 2, place);
    }
    assertOrdersAreTrue(run, `seed ${seed}`);
    decisions += run.last.decided.length;
  }
  assert(decisions > 2 * seeds, `only ${decisions} decisions were made`);
});

Deno.test("an idle master's renewals neither change the buttons nor copy earlier decisions", () => {
  const run = new Run(withStrategy(FREE_PLAY, "MasterLease", true));
  elect(run, "B");
  decide(run, "B", "tea");
  const { index, decided } = run.last;
  wait(run, 1000);
  const labels = run.moments.slice(index).map((moment) =>
    actionsFor({ kind: "node", name: "B" }, moment).map(({ label }) => label).join()
  );
  assertEquals(new Set(labels).size, 1);
  assert(run.last.decided.length > decided.length && run.last.decided[0] === decided[0]);
});

Deno.test("the explanation of a learned value names the same quorum as the animation", () => {
  for (let seed = 0; seed < 8; seed++) {
    const run = new Run({ ...withStrategy(FREE_PLAY, "MasterLease", true), seed });
    elect(run, "B");
    decide(run, "B", "tea");
    const names = run.last.majorities[0]!.members.toSorted().join(" and ");
    assertEquals(
      explain({ kind: "node", name: "A" }, run.last),
      `A has learned tea @2. The votes of ${names} were enough to choose it.`,
    );
  }
});
