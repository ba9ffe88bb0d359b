// A former build takes over whatever a later one has stored, and harms none of it.
import { withKeptFields } from "../../../src/machine/define/kept_fields.ts";
import { outlineOf } from "../../../src/machine/define/schema_outline.ts";
import { collection, machine, type StandardSchema, withSchema } from "../../../src/machine/machine.ts";
import { assert, assertEquals } from "../../assert.ts";
import { NAMES, sourceHashOf } from "../machine_cluster.ts";
import { assertSeen, observe } from "../operator_view.ts";
import { number, object, optional as optionalPart, schema, text, withDefault } from "../schemas.ts";
import { ALL_WELL } from "./deploy_cluster.ts";
import { FIRST, isText, oneOf, optional, release, Shop, WITH_TAX } from "./shop_releases.ts";

const WITH_PHONE = { ...FIRST, phone: optional(isText) };

for (const how of ["the same files", "a revert"]) {
  Deno.test(`after a rollback with ${how}, set keeps a later build's field, also through a hotfix`, async () => {
    const First = release("first", { buildId: "1" });
    const Next = release("next", { checks: WITH_PHONE });
    const cluster = Shop.with(First);
    await cluster.roll(Next);
    cluster.put(0, { phone: "555" });
    await cluster.roll(how === "a revert" ? release("first", { buildId: "3" }) : First);
    await assertSeen(cluster, ALL_WELL);
    assertEquals(cluster.put(0, { email: "a@x" }), "first");
    await cluster.roll(release("hotfix"));
    assertEquals(cluster.put(0, { email: "b@x" }), "hotfix");
    await cluster.roll(Next);
    assertEquals(cluster.ask('["get",0]'), { email: "b@x", state: "open", phone: "555" });
    cluster.put(0);
    assertEquals(cluster.ask('["get",0]'), { email: "0@x", state: "open" });
    cluster.put(1, { phone: "556" });
    cluster.deploy(release("renamed", { checks: { ...FIRST, mobile: optional(isText) } }), "A");
    await assertSeen(cluster, "BC ready, status fails: unfit_file", "phone is not in the schema");
  });
}

Deno.test("after a rollback, a caller can save an item that it has read, but cannot change a later field", async () => {
  const crm = <Person>(Person: StandardSchema<Person>) =>
    machine({
      name: "crm",
      collections: { people: collection({ value: Person as StandardSchema<object> }) },
      commands: { save: withSchema(Person as StandardSchema<object>, ({ people }, person) => people.set("a", person)) },
    });
  const First = crm(object({ name: text }));
  const cluster = Shop.with(First, undefined, 0);
  const save = (person: object) => cluster.do(JSON.stringify(["save", person]));
  await cluster.roll(crm(object({ name: text, phone: optionalPart(number) })));
  save({ name: "Ann", phone: 55 });
  await cluster.roll(First);
  assertEquals(save({ name: "Anne", phone: 55 }), null);
  assertEquals([save({ name: "A", phone: 5 }), save({ name: "A", fax: 55 })], ["argument", "argument"]);
  assertEquals(cluster.stored("people"), [{ name: "Anne", phone: 55 }]);
});

Deno.test("after a rollback, only the calls that read an item with a later build's value fail", async () => {
  const First = release("first");
  const cluster = Shop.with(First);
  await cluster.roll(release("next", { checks: { ...FIRST, state: oneOf("open", "paid") } }));
  assertEquals(cluster.put(0, { state: "paid" }), "next");
  cluster.run(2000);
  cluster.Machine = First;
  cluster.restart(NAMES);
  await assertSeen(cluster, "ABC ready, status fails: misfit_items", "state is invalid");
  assertEquals((await observe(cluster)).healthy, "ABC");
  await cluster.roll(release("hotfix"));
  assertEquals([cluster.ask('["get",0]'), cluster.ask('["get",1]')], ["unavailable", { email: "1@x", state: "open" }]);
  // The old misfit does not let a further mistake through.
  cluster.deploy(release("hurried", { checks: WITH_TAX }), "A");
  await assertSeen(cluster, "BC ready, status fails: unfit_file,misfit_items");
  cluster.put(0);
  assertEquals(cluster.ask('["get",0]'), { email: "0@x", state: "open" });
});

Deno.test("a build that was rolled back must pass the trial again", async () => {
  const First = release("first");
  const Next = release("next", { checks: WITH_TAX });
  const cluster = Shop.with(First, undefined, 0);
  await cluster.roll(Next);
  await cluster.roll(First);
  cluster.put(0);
  cluster.deploy(Next, "A");
  await assertSeen(cluster, "BC ready, status fails: unfit_file", "tax is missing");
});

Deno.test("after a rollback, set keeps a later build's field among many old unknown ones", async () => {
  const First = release("first");
  const cluster = Shop.with(First);
  cluster.put(1, Object.fromEntries(Array.from({ length: 20 }, (_, number) => [`extra${number}`, 1])));
  await cluster.roll(release("next", { checks: WITH_PHONE }));
  cluster.put(0, { phone: "555" });
  await cluster.roll(First);
  cluster.put(0);
  assertEquals(cluster.ask('["get",0]'), { email: "0@x", state: "open", phone: "555" });
});

Deno.test("a restore keeps the record of the items that a later build has written", async () => {
  const First = release("first");
  const cluster = Shop.with(First);
  await cluster.roll(release("next", { checks: { ...FIRST, state: oneOf("open", "paid") } }));
  cluster.put(0, { state: "paid" });
  await cluster.roll(First);
  const backup = cluster.backUp();
  cluster.putRows({ "_machine/": "restoring 00000000 1" });
  cluster.run(3000);
  cluster.load(backup);
  assertEquals(cluster.ask('["get",0]'), "unavailable");
});

Deno.test("a revert is recognized by its source if the schemas' outlines do not show the change", async () => {
  const cluster = Shop.with(release("first", { buildId: "1" }));
  const sourceHash = sourceHashOf(cluster.Machine);
  await cluster.roll(release("next", { buildId: "2", checks: { ...FIRST, state: isText } }));
  cluster.put(0, { state: "paid" });
  cluster.Machine = release("first", { buildId: "3" });
  cluster.restart(NAMES, { sourceHash });
  assertEquals(cluster.put(1), "first");
});

Deno.test("a new collection deploys and rolls back, and its items are then reported", async () => {
  const cluster = Shop.with(release("first"));
  await cluster.roll(release("next", { more: { notes: collection() } }));
  cluster.do('["note"]');
  await cluster.roll(release("reverted"));
  await assertSeen(cluster, `${ALL_WELL}undeclared_collection`, "does not declare notes");
  // These items are no reason to take a later collection for a rename.
  await cluster.roll(release("later", { more: { tags: collection() } }));
});

function listOf(element: StandardSchema): StandardSchema {
  return schema((list) => ({
    value: (Array.isArray(list) ? Array.from(list) : []).map((part) =>
      Object(element["~standard"].validate(part)).value
    ),
  }));
}

const Cart = object({
  owner: optionalPart(object({ name: text })),
  lines: listOf(object({ item: text, count: number })),
});
const TEA = { item: "tea", count: 1 };
const JAM = { item: "jam", count: 2 };
const GIFT = { ...TEA, gift: true };
const kept = (item: object) =>
  withKeptFields(Cart, { owner: { name: "a", phone: 5, own: 1 }, lines: [GIFT, JAM] }, item, (name) => name !== "own");

Deno.test("a later build's fields follow nested objects and moved elements, and go with their removal", () => {
  assertEquals(kept({ owner: { name: "b" }, lines: [JAM, { ...TEA }] }), {
    owner: { name: "b", phone: 5 },
    lines: [JAM, GIFT],
  });
  assertEquals(kept({ lines: [JAM] }), { lines: [JAM] });
  assertEquals(kept({ lines: [{ ...TEA }, { ...JAM, count: 3 }] }), { lines: [GIFT, { ...JAM, count: 3 }] });
  assertEquals(kept({ lines: [{ ...GIFT, count: 2 }, JAM] }), { lines: [{ ...GIFT, count: 2 }, JAM] });
});

Deno.test("a write is refused if it rebuilds and changes an element that has a later build's field", () => {
  assertEquals(kept({ lines: [{ ...TEA, count: 2 }, JAM] }), undefined);
});

Deno.test("a schema's outline changes with an optional field, but not with a generated default", () => {
  const withJson = (fields: StandardSchema, json: () => object) => ({
    "~standard": { ...fields["~standard"], jsonSchema: { input: json } },
  });
  let clock = 0;
  const Stamped = withJson(
    object({ at: withDefault(number, 0) }),
    () => ({ default: `t${clock++}`, examples: [`t${clock}`], maximum: clock }),
  );
  assertEquals(outlineOf(Stamped), outlineOf(Stamped));
  const nested = (name: string) => outlineOf(object({ lines: listOf(object({ [name]: optionalPart(text) })) }));
  assert(nested("discount") !== nested("discountPercent"));
});

Deno.test("the outline of a recursive union takes a bounded number of steps", () => {
  let steps = 0;
  const Expression: StandardSchema = schema((node) => {
    assert(++steps < 100_000);
    for (let option = 0; node !== undefined && option < 8; option++) {
      for (const side of ["left", "right"]) Expression["~standard"].validate(Object(node)[side]);
    }
    return { issues: [{ message: "no option fits" }] };
  });
  assert(outlineOf(Expression).includes("left.right"));
  assert(steps < 100_000);
});
