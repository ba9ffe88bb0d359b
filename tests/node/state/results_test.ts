import type { Update } from "../../../src/node/entry.ts";
import { utf8Bytes } from "../../../src/node/state/limits.ts";
import { rulesOf } from "../../../src/node/versions/rules.ts";
import { Sessions } from "../../../src/node/state/sessions.ts";
import type { Applied, StateMachine } from "../../../src/node/state/state_machine.ts";
import { assert, assertEquals } from "../../assert.ts";

/** Counts commands, and answers as a careless author may have written it. */
class Careless implements StateMachine {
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

function answered(answer: () => unknown, version = 2) {
  const machine = new Careless(answer);
  const sessions = new Sessions(machine);
  sessions.rules = rulesOf(version);
  const [first] = sessions.apply([update(1)], 1);
  return { first: first!, again: sessions.resultOf(update(1), 2)!, count: machine.count, sessions };
}

Deno.test("a result that is no text becomes one, as soon as the chain says so", () => {
  assertEquals(answered(() => ({ applied: true, result: 42 })).first.result, "42");
  assertEquals("result" in answered(() => ({ applied: true, result: null })).first, false);
  assertEquals(answered(() => ({ applied: true, result: 42 }), 1).first.result as unknown, 42);
});

Deno.test("a command without a useful answer is undone, and those beside it count", () => {
  for (
    const answer of [() => undefined, () => Promise.resolve({ applied: true }), () => ({ applied: true, result: {} })]
  ) {
    const { first, again, count } = answered(answer);
    assertEquals([first.applied, again.applied, count], [false, false, 0]);
    assertEquals(first.result, "the state machine has returned no result");
  }
  let calls = 0;
  const { sessions } = answered(() => ({ applied: true }));
  const machine = new Careless(() => ++calls % 3 === 2 ? undefined : { applied: true });
  const mixed = new Sessions(machine);
  mixed.rules = sessions.rules;
  mixed.apply([update(1)], 1);
  assertEquals(machine.count, 1);
});

Deno.test("a session remembers 1,000 bytes of a result, and the first answer has all of it", () => {
  for (const letter of ["x", "\u20ac", "\u{1f600}"]) {
    const long = letter.repeat(4_000);
    const { first, again } = answered(() => ({ applied: true, result: long }));
    assertEquals(first.result, long);
    const bytes = utf8Bytes(again.result!);
    assert(bytes <= 1_000 && bytes > 990, `${bytes} bytes`);
    assert(again.result!.endsWith("..."));
    assertEquals(answered(() => ({ applied: true, result: long }), 1).again.result, long);
  }
});
