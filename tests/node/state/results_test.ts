import type { Update } from "../../../src/node/state/entry.ts";
import { utf8Bytes } from "../../../src/node/state/limits.ts";
import { rulesOf } from "../../../src/node/state/rules.ts";
import type { Applied, StateMachine } from "../../../src/node/state/state_machine.ts";
import { assert, assertEquals } from "../../assert.ts";
import { ChainState } from "../../../src/node/apply/chain_state.ts";
import { Members } from "../../../src/node/state/members.ts";

/** Counts commands and returns whatever `answer` produces, valid or not. */
class ScriptedMachine implements StateMachine {
  count = 0;
  constructor(readonly answer: () => unknown) {}
  apply(): Applied {
    this.count++;
    return this.answer() as Applied;
  }
  read = () => String(this.count);
  save = () => this.count;
  restore = (count: unknown) => void (this.count = count as number);
}

const update = (sequence: number): Update => ({ value: "x", session: [0, "s", sequence] });

function applyOnce(answer: () => unknown, version = 2) {
  const machine = new ScriptedMachine(answer);
  const state = new ChainState(new Members([]), machine);
  state.rules = rulesOf(version);
  const [first] = state.applyUpdates([update(1)], 1);
  return { first: first!, again: state.sessions.resultOf(update(1), 2)!, count: machine.count, state };
}

Deno.test("non-string results are converted to strings from protocol version 2 on", () => {
  assertEquals(applyOnce(() => ({ applied: true, result: 42 })).first.result, "42");
  assertEquals("result" in applyOnce(() => ({ applied: true, result: null })).first, false);
  assertEquals(applyOnce(() => ({ applied: true, result: 42 }), 1).first.result as unknown, 42);
});

Deno.test("a command with an invalid result is rolled back, and one with a valid result is kept", () => {
  for (
    const answer of [() => undefined, () => Promise.resolve({ applied: true }), () => ({ applied: true, result: {} })]
  ) {
    const { first, again, count } = applyOnce(answer);
    assertEquals([first.applied, again.applied, count], [false, false, 0]);
    assertEquals(first.result, "the state machine has returned no result");
  }
  let calls = 0;
  const { state } = applyOnce(() => ({ applied: true }));
  const machine = new ScriptedMachine(() => ++calls % 3 === 2 ? undefined : { applied: true });
  const mixed = new ChainState(new Members([]), machine);
  mixed.rules = state.rules;
  mixed.applyUpdates([update(1)], 1);
  assertEquals(machine.count, 1);
});

Deno.test("a session caches 1,000 bytes of a result, while the first response has all of it", () => {
  for (const character of ["x", "\u20ac", "\u{1f600}"]) {
    const long = character.repeat(4_000);
    const { first, again } = applyOnce(() => ({ applied: true, result: long }));
    assertEquals(first.result, long);
    const bytes = utf8Bytes(again.result!);
    assert(bytes <= 1_000 && bytes > 990, `${bytes} bytes`);
    assert(again.result!.endsWith("..."));
    assertEquals(applyOnce(() => ({ applied: true, result: long }), 1).again.result, long);
  }
});
