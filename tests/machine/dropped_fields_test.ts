import { z } from "zod";
import { droppedFields } from "../../src/machine/define/dropped_fields.ts";
import { formatPath, validate } from "../../src/machine/define/schema.ts";
import {
  action,
  claimActions,
  collection,
  machine,
  migrate,
  setTime,
  type StandardSchema,
  withSchema,
} from "../../src/machine/machine.ts";
import { assert, assertEquals, assertThrows } from "../assert.ts";
import { schema } from "./schemas.ts";

function droppedBy(type: StandardSchema, input: unknown): string[] {
  return droppedFields(type, input, validate(type, structuredClone(input)).value).map(formatPath).sort();
}

Deno.test("the fields that a schema ignores are found at any depth, and those that it transforms are not", () => {
  const Line = z.object({ sku: z.string() });
  const renamed = z.object({ line: Line }).transform(({ line }) => ({ item: line.sku }));
  const cases: [StandardSchema, unknown, string[]][] = [
    [z.object({ lines: z.array(Line) }), { lines: [{ sku: "a" }, { sku: "b", tax: 0 }], x: null }, [
      "lines[1].tax",
      "x",
    ]],
    [z.object({}), { a: 1 }, ["a"]],
    [z.looseObject({}), { a: 1 }, []],
    [z.record(z.string(), z.number()).transform((all) => new Map(Object.entries(all))), { a: 1, b: 2 }, []],
    [renamed, { line: { sku: "a" } }, []],
    [renamed, { line: { sku: "a", tax: 1 }, note: "" }, ["line.tax", "note"]],
    [z.object({ on: z.coerce.boolean() }).transform(({ on }) => on), { on: 1 }, []],
    [z.object({ id: z.string().default(() => crypto.randomUUID()) }), { note: "a" }, ["note"]],
    [z.union([z.object({ a: z.number(), b: z.string() }), z.object({ a: z.number() })]), { a: 1, b: 2 }, ["b"]],
    [z.union([Line.extend({ b: z.string() }), Line.extend({ n: z.int().default(1) })]), { sku: "a", b: 2 }, ["b"]],
    [z.object({ by: z.enum(["a", "b"]).catch("a") }).transform(({ by }) => ({ order: by })), { by: "a" }, []],
    [z.object({ host: z.coerce.string() }).transform(({ host }) => new URL(`http://${host}`)), { host: "a" }, []],
    [z.object({}), JSON.parse('{"__proto__":1}'), ["__proto__"]],
  ];
  for (const [type, input, dropped] of cases) assertEquals(droppedBy(type, input), dropped, JSON.stringify(input));
});

Deno.test("thousands of unknown fields take few validations, and known ones take none", () => {
  let count = 0;
  const sum = schema((value) => (count++, { value: { total: Object(value).a + 1 } }));
  const unknown = Object.fromEntries(Array.from({ length: 5000 }, (_, number) => [`k${number}`, number]));
  assertEquals(droppedBy(sum, { a: 1, ...unknown }).length, 5000);
  assert(count < 40, `${count} validations`);
  count = 0;
  assertEquals([droppedBy(sum, { total: 1 }), count], [[], 1]);
});

Deno.test("an unknown field is found in a long list whose elements are renamed", () => {
  const lines = Array.from({ length: 200 }, () => ({ sku: "a", note: "" }));
  const byName = z.object({ sku: z.unknown() }).transform(({ sku }) => ({ item: sku }));
  const upperCase = (line: object) => Object.fromEntries(Object.entries(line).map(([k, v]) => [k.toUpperCase(), v]));
  const byLoop = z.preprocess(upperCase, z.object({ SKU: z.string() }));
  for (const Line of [byName, byLoop]) assertEquals(droppedBy(z.array(Line), lines).length, 200);
});

Deno.test("a transform that renames a field gets only the values that the caller has sent", () => {
  const seen = new Set<unknown>();
  const type = z.object({ name: z.unknown() }).transform(({ name }) => (seen.add(name), { title: name }));
  assertEquals([droppedBy(type, { name: "a", note: "" }), [...seen]], [["note"], ["a"]]);
});

const Order = z.object({ id: z.int(), note: z.string().optional() });

Deno.test("withSchema refuses a field that its schema would drop, also if the schema works in place", () => {
  const inPlace = schema((value) => (delete Object(value).coupon, { value: Object.assign(value!, { size: 1 }) }));
  const shop = new (machine({
    name: "shop",
    collections: {},
    commands: { order: withSchema(Order, (_, order) => order), fill: withSchema(inPlace, (_, order) => order) },
    queries: { echo: withSchema(Order, (_, order) => order) },
  }))();
  const order = { id: 1, coupon: "HALF" };
  for (const call of [() => shop.do("order", order), () => shop.do("fill", order), () => shop.ask("echo", order)]) {
    assertThrows(call, Error, "invalid argument at coupon: the schema has no such field");
  }
  assertEquals(shop.do("fill", { id: 1 }), { id: 1, size: 1 });
});

function clinicWith(Message: StandardSchema<unknown, object>) {
  return new (machine({
    name: "clinic",
    collections: { expired: collection<number, true>() },
    actions: { remind: action({ argument: Message }) },
    commands: {
      later: (_, [name, argument]: [string, object], { timers }) => timers.schedule(1, name, argument),
      expire: withSchema(Order, ({ expired }, { id }) => expired.set(id, true)),
    },
  }))();
}

Deno.test("schedule refuses an argument that the schema of its command or action refuses, strips or changes", () => {
  const clinic = clinicWith(Order.extend({ by: z.string().default("mail") }));
  const cases = [
    ["expire", { id: "1" }, "argument of expire, id is invalid"],
    ["expire", { id: 1, nte: "" }, "argument of expire, nte is not in the schema"],
    ["remind", { by: "sms" }, "argument of remind, id is missing"],
    ["remind", { id: 1, by: "sms", nte: "" }, "argument of remind, nte is not in the schema"],
    ["remind", { id: 1 }, "default is never applied"],
  ] as const;
  for (const [name, argument, text] of cases) assertThrows(() => clinic.do("later", [name, argument]), Error, text);
  clinic.do("later", ["remind", { id: 1, by: "sms" }]);
  setTime(clinic, 1);
  assertEquals(claimActions(clinic, "remind").map(({ argument }) => argument), [{ id: 1, by: "sms" }]);
});

Deno.test("a worker gets no misfit, and a field that the schema lacks reaches it whole", () => {
  const old = clinicWith(z.looseObject({}));
  for (const argument of [{ to: "1" }, { phone: "2", cc: "3" }]) old.do("later", ["remind", argument]);
  const clinic = clinicWith(z.object({ phone: z.string() }));
  clinic.restore(old.save());
  setTime(clinic, 1);
  assertEquals(claimActions(clinic, "remind").map(({ argument }) => argument), [{ phone: "2", cc: "3" }]);
  assertEquals(JSON.parse(clinic.read('[".timers",{"state":"failed"}]')!).timers.length, 1);
});

Deno.test("migrate reports a waiting timer or action that does not fit", () => {
  for (const name of ["expire", "remind"]) {
    const timers = [[5, name, { key: 1 }]] as const;
    assertThrows(() => migrate(clinicWith(Order), { version: 1, timers }), Error, `argument of ${name}, id is`);
  }
});

Deno.test("an action takes its schema as an option, which gives its argument a type", () => {
  assertThrows(() => action(Order as never), Error, "use action({ argument: SCHEMA })");
  assertThrows(() => action({ argument: undefined as never }), Error, "must be a Standard Schema");
  const office = new (machine({
    name: "office",
    collections: {},
    actions: { print: action({ argument: Order }) },
    // @ts-expect-error The ID is a number.
    commands: { submit: (_, __, { timers }) => timers.schedule(1, "print", { id: "1" }) },
  }))();
  assertThrows(() => office.do("submit"), Error, "print cannot be scheduled");
});
