// Under Jest, the runtime's values come from another realm than the library's.
import { runInNewContext } from "node:vm";
import { encodeValue } from "../../src/client/kv/encoding.ts";
import { collection, machine, withSchema } from "../../src/machine/machine.ts";
import { refusalOf } from "../../src/machine/run/machine_errors.ts";
import { REFUSALS } from "../../src/store/refusals.ts";
import { asError, osReason } from "../../src/system/platform/errors.ts";
import { assert, assertEquals, assertThrows } from "../assert.ts";

const rejection = (): unknown => runInNewContext("Promise.reject(new Error())");

const Store = machine({
  name: "store",
  collections: { items: collection<string, unknown>() },
  commands: {
    put: ({ items }, source: string) => items.set("a", runInNewContext(`(${source})`)),
    wait: rejection,
    check: withSchema({ "~standard": { version: 1, validate: rejection } }, () => {}),
  },
  queries: { get: ({ items }) => items.get("a") },
});

Deno.test("a collection stores plain objects of another realm", () => {
  const store = new Store();
  store.do("put", "{ sizes: [{ eu: 42 }], constructor: 1 }");
  assertEquals(JSON.stringify(store.ask("get")), '{"sizes":[{"eu":42}],"constructor":1}');
});

Deno.test("a collection refuses the other objects of another realm", () => {
  const sources = { Map: "new Map()", Date: "new Date(0)", Seat: "new class Seat {}", Object: "Object.create({})" };
  for (const [name, source] of Object.entries(sources)) {
    assertThrows(() => new Store().do("put", source), Error, `cannot store a ${name}`);
  }
});

Deno.test("a command or schema fails if it returns a promise of another realm", () => {
  assertThrows(() => new Store().do("wait"), Error, "must not be async");
  assertThrows(() => new Store().do("check"), Error, "schema returned a promise");
});

Deno.test("an error of another realm gives a refusal its reason only if it is a failed assertion", () => {
  const error = runInNewContext('new Error("sold out")');
  assertEquals(refusalOf(error).text, REFUSALS.noReason().text);
  assertEquals(refusalOf(Object.assign(error, { code: "ERR_ASSERTION" })).text, "sold out");
});

Deno.test("bytes of another realm are encoded as bytes", () => {
  assertEquals(encodeValue(runInNewContext("Uint8Array.of(255)")), { value: "/w==", binary: true });
});

Deno.test("a system error of another realm keeps its identity and its reason", () => {
  const error = runInNewContext('Object.assign(new Error("EIO: i/o error, write"), { code: "EIO" })');
  assert(asError(error) === error);
  assertEquals(osReason(error), "EIO, i/o error");
});
