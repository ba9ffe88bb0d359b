// The mistakes in `calls`, `buildId` and `uses` that keep a build from loading.
import { collection, eachTimer, machine, walk } from "../../../src/machine/machine.ts";
import { assertThrows } from "../../assert.ts";

const load = (more: object) =>
  new (machine({
    name: "board",
    collections: { cards: collection() },
    commands: { add() {}, card() {} },
    queries: { card() {} },
    ...more,
  }))();

/** Returns the options for versions 2 and 3 with these lists of calls and steps. */
function history(calls: Record<number, unknown>, steps: Record<number, unknown> = {}): object {
  const versions = [2, 3].map((number) => [number, { data: steps[number] ?? [], calls: calls[number] ?? {} }]);
  return { versions: Object.fromEntries(versions) };
}

function assertRefused(more: object, error: string): void {
  assertThrows(() => load(more), Error, error);
}

Deno.test("the calls of a version must be an object", () => {
  for (const calls of [null, undefined, "add", [], ["add"], () => {}]) {
    assertRefused({ versions: { 2: { calls } } }, "does not say which calls it has changed");
  }
});

Deno.test("an entry of `calls` is refused unless its `as` is a name and its conversions are functions", () => {
  const convert = () => 1;
  for (
    const add of [undefined, true, "card", convert, { as: 1 }, { argument: "x" }, { answer: 1 }, { result: convert }]
  ) {
    assertRefused(history({ 2: { add } }), '"add" in the calls of version 2 is invalid');
  }
});

Deno.test("an entry of `calls` is refused unless it resolves to a command or query of the build", () => {
  const lists: object[] = [{ ad: {} }, { put: { as: "ad" } }, { "queries.add": {} }, { valueOf: {} }];
  for (const list of lists) assertRefused(history({ 2: list }), "leads to no command or query");
  assertRefused(history({ 2: { put: { as: "add" } }, 3: { put: {} } }), '"put" in the calls of version 3 leads');
  load(history({ 2: { gone: { argument: () => 1 } }, 3: { gone: null } }));
  load(history({ 2: { put: {} }, 3: { put: { as: "add" } } }));
});

Deno.test("a conversion for a name that is both a command and a query must say which it is for", () => {
  assertRefused(history({ 2: { card: { answer: () => 1 } } }), 'write "commands.card" or "queries.card"');
  load(history({ 2: { card: {} } }));
});

Deno.test("buildId is text, or undefined as from an unset variable", () => {
  for (const buildId of ["", 7, null, {}]) assertRefused({ buildId }, "buildId of board is");
  load({ buildId: undefined });
});

Deno.test("the options of walk must list declared collections", () => {
  for (const options of [{}, { timers: true }, { uses: "cards" }, ["cards"]]) {
    assertThrows(() => walk("cards", () => {}, options as never), Error, "need a list of collections");
  }
  assertRefused(history({}, { 3: walk("cards", () => {}, { uses: ["card"] }) }), 'needs the collection "card"');
  assertRefused(history({}, { 3: walk(".timers", () => {}, { uses: [] }) }), 'needs the collection ".timers"');
});

Deno.test("eachTimer cannot be combined with a renaming of its command in the same version", () => {
  for (const name of ["put", "add"]) {
    assertRefused(history({ 3: { put: { as: "add" } } }, { 3: eachTimer(name, () => 1) }), "renam");
  }
});

Deno.test("eachTimer accepts a command's former name only if `calls` lists the rename", () => {
  const steps = { 2: eachTimer("put", () => 1) };
  assertRefused(history({}, steps), 'needs the command "put"');
  load(history({ 3: { put: { as: "add" } } }, steps));
});
