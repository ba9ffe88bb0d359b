import { SentAhead } from "../../../src/node/flow/sent_ahead.ts";
import type { Env } from "../../../src/node/ports.ts";
import type { Put } from "../../../src/store/operations.ts";
import { assert, assertEquals } from "../../assert.ts";

const VALUE = 'x"€$&'.repeat(10_000);

function start() {
  const clock = { nowMs: 0 };
  let draws = 0;
  const env = { now: () => clock.nowMs, random: () => ++draws / 1000 } as Env;
  return { clock, sender: new SentAhead(env), receiver: new SentAhead(env) };
}

const put = (sequence: number, value = VALUE): Put => ({ kind: "put", session: [1, "s", sequence], key: "k", value });

Deno.test("a message with an update or only its value is restored exactly, once the receiver has the update", () => {
  const { sender, receiver } = start();
  const { id, text } = sender.add(put(1));
  const messages = [{ operations: [{ ...put(1), policy: {} }] }, { changes: [["k", VALUE], ["j", VALUE]] }]
    .map((message) => JSON.stringify(message));
  const compressed = messages.map((message) => sender.compress(message));
  assert(compressed.every(({ length }) => length < 100));
  assertEquals(compressed.map((one) => receiver.expand(one)), [new Set([id]), new Set([id])]);
  receiver.add(JSON.parse(text), id, text);
  assertEquals(compressed.map((one) => receiver.expand(one)), messages);
});

Deno.test("a message refers to its own update, and not to an earlier one with the same value", () => {
  const { sender, receiver } = start();
  sender.add(put(1));
  const { id } = sender.add(put(2));
  assertEquals(receiver.expand(sender.compress(JSON.stringify([put(2)]))), new Set([id]));
});

Deno.test("a repeated message names the same one of two updates with its value", () => {
  const { sender } = start();
  for (const sequence of [1, 2]) sender.add(put(sequence));
  const slice = JSON.stringify([["k", VALUE]]);
  assertEquals(sender.compress(slice), sender.compress(slice));
});

Deno.test("a retry finds the first attempt only if their contents are equal", () => {
  const { sender } = start();
  const first = sender.add(put(1));
  assert(sender.find(put(1)) === first);
  assertEquals([sender.find(put(1, `${VALUE}!`)), sender.find(put(2))], [undefined, undefined]);
});

Deno.test("updates are forgotten by number, size and age", () => {
  for (const [count, units, nowMs, isKept] of [[3, 1, 0, 1], [40, 1, 0, 0], [9, 2e6, 0, 0], [1, 1, 31_000, 0]]) {
    const { clock, sender } = start();
    const { id } = sender.add(put(0));
    clock.nowMs = nowMs!;
    for (let sequence = 1; sequence <= count!; sequence++) sender.add(put(sequence, "x".repeat(units!)));
    assertEquals(Number(sender.withId(id) !== undefined), isKept);
  }
});
