import {
  decodeMoves,
  decodeRun,
  decodeRunOrStory,
  encodeMoves,
  encodeRun,
  encodeStory,
  playMoves,
  playScript,
  scriptOf,
} from "../../../src/learn/lab/link.ts";
import { disagreement, switchOff } from "../../../src/learn/lab/model/actions.ts";
import { Run } from "../../../src/learn/lab/model/run.ts";
import { DEFAULT_START } from "../../../src/learn/lab/model/start.ts";
import { codesIn } from "../../../src/learn/lab/puzzles/board.ts";
import { PUZZLES } from "../../../src/learn/lab/puzzles/puzzles.ts";
import { assert, assertEquals, assertRejects, assertThrows } from "../../assert.ts";
import { longTest } from "../../permissions.ts";
import { paxos } from "../../cli/fake_terminal.ts";
import { STORY } from "./story.ts";
import { summarize } from "./summarize.ts";

Deno.test("every puzzle solution round-trips through a link of under 100 characters", () => {
  for (const { missing: { bug }, before, attack } of PUZZLES) {
    const moves = codesIn(`${before} ${attack}`);
    const text = encodeMoves(bug, moves);
    assert(text.length < 100 && /^[\w.-]+$/.test(text), text);
    assertEquals(decodeMoves(text), { bug, moves });
    assert(disagreement(playMoves(text).last) !== null);
  }
});

Deno.test("damaged and oversized links are rejected", async () => {
  for (
    const text of [
      "",
      "forget-disk",
      "forget-disk.A",
      "forget-disk.A9",
      `forget-disk.${"A1".repeat(100)}`,
      "no-such-bug.A1",
    ]
  ) {
    assertThrows(() => playMoves(text), RangeError);
  }
  for (const text of ["AAAA", "%", "x".repeat(1000)]) await assertRejects(() => decodeRun(text), Error);
  // A decompression bomb.
  const stream = new Blob([new Uint8Array(20_000_000)]).stream().pipeThrough(new CompressionStream("deflate-raw"));
  const bytes = new Uint8Array(await new Response(stream).arrayBuffer());
  const text = btoa(Array.from(bytes, (byte) => String.fromCharCode(byte)).join(""));
  await assertRejects(() => decodeRun(text.replaceAll("+", "-").replaceAll("/", "_")), RangeError, "too long");
});

Deno.test("replaying a link stops when the run has no more events", () => {
  const run = new Run(DEFAULT_START);
  for (const node of ["A", "B", "C"]) switchOff(run, node);
  const { start, steps } = scriptOf(run);
  assert(playScript({ start, steps: [...steps, 1e15] }).events.length < 100);
});

longTest("the lab link printed by `paxos sim` replays the shrunk failure", async () => {
  const { printed } = await paxos(["sim", "--bug", "own-value-wins"]);
  const run = await decodeRun(/ lab --run ([\w-]+)$/.exec(printed.at(-1)!)![1]!);
  assertEquals(run.start.rule, "own-value-wins");
  assertEquals(Number(/Shrunk to (\d+) events/.exec(printed.join("\n"))![1]), run.events.length);
  assert(run.last.violation!.includes("is decided twice"), run.last.violation!);
  assertEquals(summarize((await decodeRun(await encodeRun(run, run.last.index))).last), summarize(run.last));
});

Deno.test("decoding a link distinguishes a failed exercise run from a lab run", async () => {
  assertEquals(await decodeRunOrStory(await encodeStory(STORY)), STORY);
  assert(await decodeRunOrStory(await encodeRun(new Run(DEFAULT_START), 0)) instanceof Run);
});

Deno.test("a link to a failed exercise run is rejected if a field is damaged", async () => {
  const withEvent = (change: object) => ({ events: STORY.events.with(2, { ...STORY.events[2]!, ...change }) });
  const changes = [
    { title: 1 },
    { verdict: "text" },
    { nodes: ["A", "B", "C", "C"] },
    { events: [null] },
    { events: Array(2001).fill(STORY.events[0]) },
    ...[{ node: "Z" }, { from: "Z" }, { sentBy: 2 }, { atMs: NaN }, { kind: "other" }, { label: {} }].map(withEvent),
  ];
  for (const change of changes) {
    const text = await encodeStory({ ...STORY, ...change } as typeof STORY);
    await assertRejects(() => decodeRunOrStory(text), RangeError, "no valid story");
  }
});
