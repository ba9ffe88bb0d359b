// The mistakes in `calls`, `buildId` and `uses` that keep a file from loading.
import { collection, defineMachine, eachTimer, walk } from "../../../src/machine/machine.ts";
import { assertThrows } from "../../assert.ts";

const load = (more: object) =>
  new (defineMachine({
    name: "board",
    version: 3,
    migrations: {},
    collections: { cards: collection() },
    commands: { add() {}, card() {} },
    queries: { card() {} },
    ...more,
  }))();

function assertRefused(more: object, error: string): void {
  assertThrows(() => load(more), Error, error);
}

Deno.test("calls needs migrations, and an object for each version from 2 up to the file's", () => {
  assertRefused({ version: 1, migrations: undefined, calls: { 2: {} } }, "calls needs migrations");
  for (const number of ["0", "1", "4", "-2", "2.5", "02", "add"]) {
    assertRefused({ calls: { [number]: {} } }, `its calls for ${number} are invalid`);
  }
  for (const list of [null, undefined, "add", [], ["add"], () => {}]) {
    assertRefused({ calls: { 2: list } }, "its calls for 2 are invalid");
  }
});

Deno.test("an entry of calls has only a name and two functions", () => {
  const convert = () => 1;
  for (
    const add of [undefined, true, "card", convert, { as: 1 }, { argument: "x" }, { answer: 1 }, { result: convert }]
  ) {
    assertRefused({ calls: { 2: { add } } }, '"add" in the calls of version 2 is invalid');
  }
});

Deno.test("an entry of calls must lead to a call of the file", () => {
  const lists: object[] = [{ ad: {} }, { put: { as: "ad" } }, { "queries.add": {} }, { valueOf: {} }];
  for (const list of lists) assertRefused({ calls: { 2: list } }, "leads to no command or query");
  assertRefused({ calls: { 2: { put: { as: "add" } }, 3: { put: {} } } }, '"put" in the calls of version 3 leads');
  load({ calls: { 2: { gone: { argument: () => 1 } }, 3: { gone: null } } });
  load({ calls: { 2: { put: {} }, 3: { put: { as: "add" } } } });
});

Deno.test("a conversion must say whether it is for the command or the query of one name", () => {
  assertRefused({ calls: { 2: { card: { answer: () => 1 } } } }, 'write "commands.card" or "queries.card"');
  load({ calls: { 2: { card: {} } } });
});

Deno.test("buildId is text, or undefined as from an unset variable", () => {
  for (const buildId of ["", 7, null, {}]) assertRefused({ buildId }, "buildId of board is");
  load({ buildId: undefined });
});

Deno.test("the options of walk must list declared collections", () => {
  for (const options of [{}, { timers: true }, { uses: "cards" }, ["cards"]]) {
    assertThrows(() => walk("cards", () => {}, options as never), Error, "need a list of collections");
  }
  assertRefused({ migrations: { 3: walk("cards", () => {}, { uses: ["card"] }) } }, 'needs the collection "card"');
  assertRefused({ migrations: { 3: walk(".timers", () => {}, { uses: [] }) } }, 'needs the collection ".timers"');
});

Deno.test("eachTimer cannot be combined with a renaming of its command in the same version", () => {
  for (const name of ["put", "add"]) {
    assertRefused({ migrations: { 3: eachTimer(name, () => 1) }, calls: { 3: { put: { as: "add" } } } }, "renam");
  }
});

Deno.test("eachTimer takes a former name only if calls has it", () => {
  const migrations = { 2: eachTimer("put", () => 1), 3: [] };
  assertRefused({ migrations }, 'needs the command "put"');
  load({ migrations, calls: { 3: { put: { as: "add" } } } });
});
