import { load } from "../../src/embed/run_node.ts";
import {
  collection,
  collectionsOf,
  each,
  type Key,
  machine,
  migrate,
  type MigrationStep,
  type StandardSchema,
  walk,
} from "../../src/machine/machine.ts";
import { describeWithoutValues, refusalOf } from "../../src/machine/run/machine_errors.ts";
import { machineFailure } from "../../src/store/refusals.ts";
import { temporaryDirectory } from "../../src/system/storage/temporary_directory.ts";
import { assertEquals, assertMatch, assertStringIncludes, assertThrows } from "../assert.ts";
import { fileOf } from "../cli/backup_cluster.ts";
import { systemTest } from "../permissions.ts";
import { keyOf, repair, rowsOf, takeOver } from "./rows.ts";
import { number, object, optional, schema, text, withDefault } from "./schemas.ts";

const Org = object({ name: text, tax: number });
const ACME = { name: "Acme", tax: 19 };

function billing(value: StandardSchema, data?: MigrationStep | MigrationStep[], key: StandardSchema<Key> = text) {
  const Billing = machine({
    name: "billing",
    collections: { orgs: collection({ key, value }), archive: collection({ value: Org }) },
    commands: {
      put: ({ orgs }, [id, org]: [Key, unknown]) => orgs.set(id, org),
      remove: ({ orgs }, id: string) => orgs.delete(id),
    },
    queries: { all: ({ orgs }) => orgs.scan() },
    versions: data ? { 2: { data, calls: {} } } : {},
  });
  return new Billing();
}

/** Returns what `set` says is wrong. */
function misfitOf(value: StandardSchema, item: unknown, id: Key = "a"): string {
  const error = assertThrows(() => billing(value).do("put", [id, item]), Error, "does not fit the schema of orgs");
  assertEquals(refusalOf(error).code, refusalOf(machineFailure("")).code);
  return /because (.*): correct/.exec(error.message)![1]!;
}

const oldData = (...orgs: unknown[]) => ({
  version: 1,
  items: { orgs: orgs.map((org, n) => [`o${n}`, org] as const) },
});

Deno.test("set names the field or key that does not fit", () => {
  assertEquals(misfitOf(Org, { name: "Acme" }), "tax is missing");
  assertEquals(misfitOf(object({ org: Org }), { org: { name: 1 } }), "org.name is invalid (expected a string)");
  assertEquals(misfitOf(Org, 7), "the value is invalid (expected an object)");
  assertEquals(misfitOf(Org, ACME, 7), "the key is invalid (expected a string)");
});

Deno.test("set keeps the fields that the schema does not know, and needs no optional ones", () => {
  const service = billing(object({ name: text, tax: optional(number) }));
  service.do("put", ["a", { name: "Acme", plan: "gold" }]);
  assertEquals(service.ask("all"), [["a", { name: "Acme", plan: "gold" }]]);
});

Deno.test("an item is refused if it fits the schema only after a default or a transformation", () => {
  const Taxed = object({ tax: withDefault(number, 0) });
  assertEquals(misfitOf(Taxed, {}), "tax is missing, and a schema's default is never applied");
  billing(Taxed).do("put", ["a", { tax: 0 }]);
  const changes = [[" a", "a"], ["1", 1], [{}, new Date(0)], [[1, 2], [1]], [[], {}], [{}, []], [1, undefined]];
  for (const [given, value] of changes) {
    const misfit = misfitOf(object({ field: schema(() => ({ value })) }), { field: given });
    assertEquals(misfit, "the schema would transform field, and its output is never used");
  }
});

Deno.test("a redacted schema error contains neither the schema's message nor the keys of a record", () => {
  const issues = [{ message: "received hunter2", path: ["seats", "ann"] }];
  const error = assertThrows(() => billing(schema(() => ({ issues }))).do("put", ["a", { seats: { ann: 1 } }]), Error);
  assertMatch(error.message, /seats\.ann is invalid \(received hunter2\)/);
  assertMatch(
    describeWithoutValues(error),
    /^the item does not fit the schema of orgs, because <hidden>: correct the item or the schema at .*item_schemas_test/,
  );
});

Deno.test("set refuses an async schema, without an unhandled rejection", () => {
  const service = billing(schema(() => Promise.reject(new Error("late"))));
  assertThrows(() => service.do("put", ["a", 1]), Error, "a collection's schema returned a promise");
});

Deno.test("a stored item that violates the schema can be read, corrected and deleted", () => {
  const old = billing(object({ name: text }));
  for (const id of ["a", "b"]) old.do("put", [id, { name: id }]);
  const service = takeOver(billing(Org), old);
  assertEquals(service.ask("all").length, 2);
  service.do("put", ["a", ACME]);
  service.do("remove", "b");
  assertEquals(service.ask("all"), [["a", ACME]]);
});

Deno.test("a repair must fit the schema", () => {
  const service = billing(Org);
  assertThrows(() => repair(service, keyOf("orgs", "a"), { name: "Acme" }), Error, "tax is missing");
  repair(service, keyOf("orgs", "a"), ACME);
  assertEquals(service.ask("all"), [["a", ACME]]);
});

Deno.test("an each() whose result violates the schema fails, and changes nothing if that is in its first page", () => {
  const service = billing(Org, each("orgs", ({ name }: typeof ACME) => ({ name, tax: name === "b" ? "0" : 0 })));
  const error = assertThrows(() => migrate(service, oldData({ name: "a" }, { name: "b" })), Error, "tax is invalid");
  assertStringIncludes(error.message, "the migration of _machine/orgs/o1 has failed");
  assertEquals(rowsOf(service).map(([, value]) => JSON.parse(value)), [
    { name: "billing", version: 1 },
    { name: "a" },
    { name: "b" },
  ]);
});

Deno.test("only the result of a collection's last migration step must fit the schema", () => {
  const steps = [each("orgs", (name: string) => ({ name })), each("orgs", (org: object) => ({ ...org, tax: 19 }))];
  assertEquals(migrate(billing(Org, steps), oldData("Acme")).ask("all"), [["o0", ACME]]);
});

Deno.test("a walk() may read and write items that fit the schema only after a later step", () => {
  const steps = [
    walk("orgs", ({ orgs, archive }, [id, name]: [string, string]) => {
      orgs!.set(id, { name });
      archive!.set(id, { name, tax: 19 });
    }),
    each("orgs", (org: object) => ({ ...org, tax: 19 })),
  ];
  const { orgs, archive } = collectionsOf(migrate(billing(Org, steps), oldData("Acme")));
  assertEquals([orgs.scan(), archive.scan()], [[["o0", ACME]], [["o0", ACME]]]);
});

Deno.test("migrate throws if a step leaves or writes a misfit, or if a step is missing", () => {
  const leaves = walk("orgs", () => {});
  const writes = walk("orgs", ({ archive }, [id]) => archive!.set(id, {}));
  assertThrows(() => migrate(billing(Org, writes), oldData(ACME)), Error, "schema of archive, because name is missing");
  for (const steps of [[leaves], [each("orgs", (org) => org)], []]) {
    const run = () => migrate(billing(Org, steps), oldData(ACME, { name: "b" }));
    assertThrows(run, Error, "the schema of orgs rejects an item (_machine/orgs/o1: tax is missing)");
  }
});

systemTest("load throws if an item of the backup does not fit", () => {
  using directory = temporaryDirectory("paxos-test-");
  const path = `${directory.path}/backup.json`;
  const header = JSON.stringify({ name: "billing", version: 1 });
  Deno.writeTextFileSync(path, fileOf({ "_machine/": header, [keyOf("orgs", "a")]: '{"name":"Acme"}' }));
  assertThrows(() => load(billing(Org), path), Error, "_machine/orgs/a: tax is missing");
  const addTax = each("orgs", (org: object) => ({ ...org, tax: 19 }));
  assertEquals(load(billing(Org, addTax), path).ask("all"), [["a", ACME]]);
});

Deno.test("set refuses an item whose default the schema fills in by changing its input", () => {
  const InPlace = schema((item) => ({ value: Object.assign(item as object, { tax: Object(item).tax ?? 0 }) }));
  assertEquals(misfitOf(InPlace, {}), "tax is missing, and a schema's default is never applied");
});

Deno.test("migrate throws if an item keeps a field that the new schema lacks", () => {
  const run = () => migrate(billing(Org, []), oldData({ ...ACME, discount: 5 }));
  assertThrows(run, Error, "lacks a field of an item (_machine/orgs/o0: discount is not in the schema)");
});
