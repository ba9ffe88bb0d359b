// `paxos sim` warns of a value that a command changes and does not store.
import { fromFileUrl } from "@std/path";
import type { Terminal } from "../../src/cli/shared/terminal.ts";
import { reportDryRun } from "../../src/cli/sim/dry_run_report.ts";
import { findingLostChanges, type LostChange } from "../../src/cli/sim/lost_changes.ts";
import { type Collection, collection, machine } from "../../src/machine/machine.ts";
import { assertEquals, assertMatch, assertThrows } from "../assert.ts";
import { addBallast } from "./ballast.ts";

type Cart = { items: string[]; owner?: { name?: string } };
type Carts = Collection<string, Cart>;
type Change = (cart: Cart, carts: Carts, other: Collection<string, unknown>) => unknown;

function shop(change: Change) {
  return machine({
    name: "shop",
    collections: { carts: collection<string, Cart>(), other: collection<string, unknown>() },
    commands: {
      open({ carts, other }) {
        carts.set("ann", { items: ["b", "a"], owner: { name: "Ann" } });
        addBallast(other);
      },
      change: ({ carts, other }) => change(carts.get("ann") ?? { items: [] }, carts, other),
    },
    sample: (random) => [random() < 0.5 ? "open" : "change"],
  });
}

function lostBy(change: Change, found = new Map<string, LostChange>()): string[] {
  const Shop = shop(change);
  findingLostChanges(() => new Shop(), found)().apply({ value: '[["open"],["change"]]' }, 1);
  return [...found.values()].map(({ command, collection, key }) => `${command} ${collection} ${key}`);
}

Deno.test("the dry run reports a change at any depth of a value if no set follows it", () => {
  const changes: Change[] = [
    (cart) => cart.items.push("c"),
    (cart) => cart.items.sort(),
    (cart) => cart.items = [],
    (cart) => delete cart.owner!.name,
    (_, carts) => carts.scan()[0]![1].items.pop(),
    (cart, carts) => [carts.set("ann", cart), cart.items.pop()],
    (cart, carts) => [carts.set("ann", structuredClone(cart)), cart.items.pop()],
    (cart, carts) => [cart.items.pop(), carts.set("bob", { items: [] }), carts.delete("bob")],
    (cart, _, other) => [cart.items.pop(), other.set("ann", cart.owner)],
    (cart, _, other) => [other.set("ann", cart), cart.items.pop()],
  ];
  for (const change of changes) assertEquals(lostBy(change), ['change carts "ann"'], String(change));
});

Deno.test("the dry run reports a change to a new value that is made after its set", () => {
  const list: number[] = [];
  assertEquals(lostBy((_cart, _carts, other) => [other.set("new", list), list.push(1)]), ['change other "new"']);
});

Deno.test("the dry run reports no change that is stored or undone, or whose item is replaced or deleted", () => {
  const changes: Change[] = [
    (cart, carts) => [cart.items.pop(), carts.set("ann", cart)],
    (cart, carts) => [cart.items.pop(), carts.set("ann", { items: [] })],
    (cart, carts) => [cart.items.pop(), carts.delete("ann")],
    (cart, carts) => [carts.delete("ann"), cart.items.pop()],
    (cart, carts) => [cart.items.pop(), carts.set("bob", cart), cart.items.pop(), carts.set("eve", cart)],
    (cart, _, other) => [cart.items.pop(), other.set("items", { sold: cart.items })],
    (cart, carts, other) => [other.set("old", cart), cart.items = [], carts.set("ann", { ...cart })],
    (cart) => [cart.items.push("c"), cart.items.pop()],
    (cart, carts) => [cart.items.toSorted(), carts.scan().pop()],
  ];
  for (const change of changes) assertEquals(lostBy(change), [], String(change));
});

Deno.test("the dry run reports no lost change for a command that throws", () => {
  const found = new Map<string, LostChange>();
  const refuse: Change = (cart) => {
    throw new Error(`no ${cart.items.pop()}`);
  };
  assertThrows(() => lostBy(refuse, found), Error, "no a");
  assertEquals(found.size, 0);
});

Deno.test("the dry run passes, and warns once of a lost change with its file and line", () => {
  const notes: string[] = [];
  const terminal = { note: (text: string) => void notes.push(text) } as Terminal;
  const Shop = shop((cart) => cart.items.push("c"));
  assertEquals(reportDryRun(() => new Shop(), fromFileUrl(import.meta.url), terminal, { json: true }), null);
  assertEquals(notes.length, 1);
  assertMatch(notes[0]!, /^warning: .*lost_changes_test\.ts:\d+: the command change .* "ann" in carts .*carts\.set/);
});

Deno.test("the dry run warns once of a write in a promise's callback", async () => {
  const notes: string[] = [];
  const terminal = { note: (text: string) => void notes.push(text) } as Terminal;
  const Shop = shop((cart, carts) => void Promise.resolve().then(() => carts.set("bob", cart)));
  assertEquals(reportDryRun(() => new Shop(), fromFileUrl(import.meta.url), terminal, { json: true }), null);
  await Promise.resolve();
  assertEquals(notes.length, 1);
  assertMatch(notes[0]!, /lost_changes_test\.ts:\d+: the command change writes after it has returned/);
});
