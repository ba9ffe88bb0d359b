import { collection, machine, setTime, type StandardSchema, withSchema } from "../../src/machine/machine.ts";
import { refusalOf } from "../../src/machine/run/machine_errors.ts";
import { assertEquals, assertMatch, assertNotEquals, assertThrows } from "../assert.ts";
import { programOf } from "../../src/machine/program.ts";

function schema<Input, Output = Input>(validate: (value: unknown) => unknown): StandardSchema<Input, Output> {
  return { "~standard": { version: 1, validate } };
}

const length = schema<string, number>((value) =>
  typeof value === "string" ? { value: value.length } : { issues: [{ message: "expected text" }] }
);
const limit = schema<number | undefined, number>((value = 10) =>
  typeof value === "number" ? { value } : { issues: [{ message: "expected a number" }] }
);

const Lengths = machine({
  name: "lengths",
  collections: { lengths: collection<number, number>() },
  commands: {
    add: withSchema(length, ({ lengths }, count, { now }) => {
      lengths.set(now, count);
      return count + now;
    }),
  },
  queries: {
    exceeds: withSchema(length, ({ lengths }, count) => lengths.scan().some(([, stored]) => stored > count)),
    first: withSchema(limit, ({ lengths }, limit) => ({ limit, items: lengths.scan({ limit }) })),
  },
});

function refusalBy(argumentSchema: StandardSchema): string {
  return refusalOf(assertThrows(() => withSchema(argumentSchema, () => {})(null, 1), Error)).text;
}

function refusalAt(...path: unknown[]): string {
  return refusalBy(schema(() => ({ issues: [{ message: "wrong", path }, { message: "also wrong" }] })));
}

Deno.test("a call takes its schema's input and gets its output", () => {
  const lengths = new Lengths();
  setTime(lengths, 100);
  assertEquals<number>(lengths.do("add", "abc"), 103);
  assertEquals<boolean>(lengths.ask("exceeds", "ab"), true);
  // @ts-expect-error: callers pass the input type.
  assertThrows(() => lengths.do("add", 3), Error, "invalid argument: expected text");
  // @ts-expect-error: the argument is required.
  assertThrows(() => lengths.ask("exceeds"), Error, "invalid argument: expected text");
  assertEquals(lengths.ask("first").items, [[100, 3]]);
});

Deno.test("an optional schema accepts an omitted argument and undefined, and a nullable one keeps null", () => {
  const lengths = new Lengths();
  assertEquals([lengths.ask("first"), lengths.ask("first", undefined), lengths.ask("first", 2)].map((a) => a.limit), [
    10,
    10,
    2,
  ]);
  assertEquals(withSchema(schema((value = 1) => ({ value })), (_, value) => value)(null, null), null);
  assertThrows(() => lengths.do("add", null as never), Error, "expected text");
});

Deno.test("a refusal names the field of the first issue, and keeps its message after a long path", () => {
  assertEquals(refusalAt("guests", 1, "name"), "invalid argument at guests[1].name: wrong");
  assertEquals(refusalAt({ key: 0 }, { key: "a.b" }), 'invalid argument at [0]["a.b"]: wrong');
  assertEquals(refusalAt(), "invalid argument: wrong");
  assertMatch(refusalAt("guests", "x".repeat(1_000), "name"), /^invalid argument at guests\.x+\.\.\.x+\.name: wrong$/);
  assertEquals(refusalBy(schema(() => ({ issues: [] }))), "invalid argument: the schema gave no reason");
});

Deno.test("an async schema is refused, without an unhandled rejection", () => {
  assertMatch(refusalBy(schema(() => Promise.reject(new Error("late")))), /neither be async nor throw/);
});

Deno.test("withSchema accepts a schema that is a function, and throws at once without a schema or a function", () => {
  assertEquals(withSchema(Object.assign(() => {}, length), (_, count) => count)(null, "ab"), 2);
  for (const wrong of [undefined, null, {}, () => {}, { "~standard": { ...length["~standard"], version: 2 } }]) {
    assertThrows(() => withSchema(wrong as never, () => {}), Error, "needs a Standard Schema");
  }
  assertThrows(() => withSchema(length, undefined as never), Error, "and a function");
});

Deno.test("the source text that nodes compare shows a command's function, and whether it has a schema", () => {
  const sourceOf = (add: (collections: unknown, argument: never) => unknown) =>
    programOf(new (machine({ name: "m", collections: {}, commands: { add } }))())!.code.source;
  assertEquals(sourceOf(withSchema(length, () => 1)), sourceOf(withSchema(length, () => 1)));
  assertNotEquals(sourceOf(withSchema(length, () => 1)), sourceOf(withSchema(length, () => 2)));
  assertNotEquals(sourceOf(withSchema(length, () => 1)), sourceOf(() => 1));
});
