import { scheduleOf, write } from "../shrink/schedule_builder.ts";
import { findBug } from "../../../src/sim/bugs/index.ts";
import { drawDiagram, PLAIN_STYLE, type Style } from "../../../src/sim/report/diagram.ts";
import { replay } from "../../../src/sim/shrink/replay.ts";
import { compareWithControl, tellStory } from "../../../src/sim/report/story.ts";
import { assert, assertEquals, assertStringIncludes } from "../../assert.ts";
import { LOST_VOTE } from "../shrink/schedules.ts";

const { subject, rule } = findBug("forget-disk")!;
const played = replay(scheduleOf(LOST_VOTE), subject);
const shrunk = { schedule: played.schedule, violation: played.violation!, replays: 1, cutShort: false };
const plot = { title: "Seed 7", command: "paxos sim --seed 7", shrunk, subject, off: { rule, control: {} } };

Deno.test("a diagram has a column per node and per client, and a line per event", () => {
  const clients = { ...played.schedule, clients: 2 };
  const expected = `
                   A         B         C      client0   client1
   1     0 ms      │<────────┼─────────┼─────────●         │      client 0 asks A to set "x"; A promises 1.A
   2   100 ms      ●────────>│         │         │         │      prepare 1.A @1; B promises 1.A
   3   200 ms      │<────────●         │         │         │      promise 1.A @1, accepted none; A accepts 1.A "x"
   4   300 ms      ●────────>│         │         │         │      accept 1.A @1 "x"; B accepts 1.A "x"
   5   400 ms      │         X         │         │         │      B crashes
   6   500 ms      │         O         │         │         │      B starts again; @1, no value, promised none, accepted none
   7   600 ms      │         │         │<────────┼─────────●      client 1 asks C to set "y"; C promises 1.C
   8   700 ms      │         │<────────●         │         │      prepare 1.C @1; B promises 1.C
   9   800 ms      │         ●────────>│         │         │      promise 1.C @1, accepted none; C accepts 1.C "y"
  10   900 ms      │         │<────────●         │         │      accept 1.C @1 "y"; B accepts 1.C "y"`;
  assertEquals(`\n${drawDiagram(clients, subject).join("\n")}`, expected);
});

Deno.test("a counterexample report ends with the violation, the rule and the divergence from the control", () => {
  const lines = tellStory(plot);
  const from = lines.findIndex((line) => line.startsWith("agreement:"));
  assertEquals(lines.slice(0, 2), ["Seed 7", "To see it again: paxos sim --seed 7"]);
  assertEquals(lines.slice(from), [
    `agreement: instance 1 is decided twice: A, B accepted "x" under 1.A, and B, C accepted "y" under 1.C`,
    "The rule that is broken: no instance ever decides two values.",
    `The rule that is off: ${rule}.`,
    "At event 6 the rule makes the difference:",
    "  without it  B: @1, no value, promised none, accepted none",
    `  with it     B: @1, no value, promised 1.A, accepted 1.A "x"`,
    "With the rule in place the same events break nothing.",
  ]);
});

Deno.test("compareWithControl finds no divergence between identical clusters", () => {
  assertEquals(compareWithControl(played.schedule, {}, {}), { violation: null, divergence: null });
});

Deno.test("compareWithControl reports a violation that also occurs in the control", () => {
  const { violation, divergence } = compareWithControl(played.schedule, subject, subject);
  assertEquals([violation?.kind, divergence], ["agreement", null]);
});

Deno.test("a counterexample report escapes control characters and colours only the violation red", () => {
  const nasty = LOST_VOTE.map((step) =>
    typeof step === "object" && step.kind === "call" && step.client === 0 ? write(0, "A", "\u009b31m\n") : step
  );
  const style: Style = {
    ...PLAIN_STYLE,
    escape: (text) => text.replaceAll("\u009b", "?"),
    red: (text) => `<red>${text}</red>`,
  };
  const lines = tellStory(
    { ...plot, shrunk: { ...shrunk, ...replay(scheduleOf(nasty), subject) } as typeof shrunk },
    style,
  );
  assert(lines.every((line) => !line.includes("\u009b") && !line.includes("\n")));
  const red = lines.filter((line) => line.includes("<red>"));
  assertEquals(red.length, 2);
  assertStringIncludes(red[0]!, "accept 1.C @1");
  assertStringIncludes(red[1]!, "agreement: ");
});

Deno.test("a diagram truncates long values and shows when a delayed datagram was sent", () => {
  const schedule = scheduleOf([
    write(0, "A", "x".repeat(100)),
    "A>B prepare",
    "B>A promise",
    write(1, "A", "y"),
    "A>C prepare",
  ]);
  const lines = drawDiagram(schedule, {});
  assertStringIncludes(lines[1]!, `"${"x".repeat(24)}"...`);
  assertStringIncludes(lines[5]!, "(sent at 1)");
});

Deno.test("a liveness report explains an empty schedule", () => {
  const schedule = scheduleOf([], "liveness");
  const lines = tellStory({ ...plot, off: null, shrunk: { ...shrunk, schedule } });
  assertStringIncludes(lines.join("\n"), "The liveness check fails without any preceding events.");
});

Deno.test("a report names a rule once if it is both broken and off", () => {
  const lines = tellStory({ ...plot, shrunk: { ...shrunk, violation: { ...shrunk.violation, rule } } });
  assertEquals(lines.filter((line) => line.includes(rule)), [`The rule that is off: ${rule}.`]);
});
