import {
  collection,
  collectionsOf,
  each,
  eachTimer,
  machine,
  type MachineVersion,
  migrate,
  type MigrationStep,
  walk,
} from "../../src/machine/machine.ts";
import { assertEquals, assertThrows } from "../assert.ts";

const ORDER = { email: "a@x", euros: 2, address: { city: "Oslo", zip: "01" }, lines: [{ sku: "tea", tax: 7 }] };
type Order = typeof ORDER;

function shopWith(version: MachineVersion<"orders" | "addresses">) {
  return new (machine({
    name: "shop",
    collections: { orders: collection<number, unknown>(), addresses: collection<number, unknown>() },
    commands: { echo: (_, argument: unknown) => argument },
    versions: { 2: version },
  }))();
}

function converted(data: MigrationStep<"orders" | "addresses">): unknown {
  const shop = migrate(shopWith({ data, calls: {} }), { version: 1, items: { orders: [[1, ORDER]] } });
  return collectionsOf(shop).orders.get(1);
}

const SOUND: ((order: Order) => unknown)[] = [
  ({ euros, ...rest }) => ({ ...rest, cents: 100 * euros }),
  ({ euros, ...rest }) => ({ ...rest, isFree: euros === 0 }),
  ({ address: _, ...rest }) => rest,
  ({ address, ...rest }) => ({ ...rest, shipping: address }),
  (order) => ({ ...order, lines: order.lines.filter(({ tax }) => tax === 0) }),
  (order) => (delete (order as Partial<Order>).email, order),
  (order) => ({ order }),
  (order) => Object.entries(order),
  ({ email, ...rest }) => ({ email, details: structuredClone(rest) }),
];

const LOSSY: (readonly [(order: Order) => unknown, fields: string])[] = [
  [({ email, euros }) => ({ email, cents: 100 * euros }), "address, lines"],
  [(order) => ({ ...order, address: { city: order.address.city } }), "address.zip"],
  [({ address, ...rest }) => ({ ...rest, city: address.city }), "address.zip"],
  [(order) => ({ ...order, lines: order.lines.map(({ sku }) => sku) }), "lines.tax"],
];

const STEPS: Record<string, (convert: (order: Order) => unknown) => MigrationStep<"orders">> = {
  "each": (convert) => each("orders", convert),
  "walk": (convert) => walk("orders", ({ orders }, [id, order]: [number, Order]) => orders!.set(id, convert(order))),
  "a function that scans": (convert) => ({ orders }) => {
    for (const [id, order] of orders.scan<Order>()) orders.set(id, convert(order));
  },
  "a function that gets": (convert) => ({ orders }) => orders.set(1, convert(orders.get<Order>(1)!)),
};

for (const [kind, stepOf] of Object.entries(STEPS)) {
  Deno.test(`${kind} may drop only the fields that it has read`, () => {
    for (const convert of SOUND) {
      assertEquals(converted(stepOf(convert)), convert(structuredClone(ORDER)), `${convert}`);
    }
    for (const [convert, fields] of LOSSY) assertThrows(() => converted(stepOf(convert)), Error, `drop ${fields}:`);
  });
}

Deno.test("a spread does not name the fields that a conversion then leaves out", () => {
  const convert = ({ email, ...rest }: Order) => ({ email, cents: 100 * rest.euros, lines: rest.lines });
  assertThrows(() => converted(each("orders", convert)), Error, "would drop address:");
});

Deno.test("a walk may read a field after it has replaced the item, but not replace an item unread", () => {
  const move = walk("orders", ({ orders, addresses }, [id, order]: [number, Order]) => {
    orders!.set(id, { email: order.email, euros: order.euros, lines: order.lines });
    addresses!.set(id, order.address);
  });
  assertEquals(Object.keys(converted(move)!), ["email", "euros", "lines"]);
  assertThrows(() => converted(({ orders }) => orders.set(1, {})), Error, "would drop email");
});

Deno.test("a walk that moves an item may drop only the fields that it has read, unlike one that deletes it", () => {
  const move = (convert: (order: Order) => unknown) =>
    converted(walk("orders", ({ orders, addresses }, [id, order]: [number, Order]) => {
      orders!.delete(id);
      addresses!.set(id, convert(order));
    }));
  assertThrows(() => move(({ email, address, lines }) => ({ email, address, lines })), Error, "would drop euros:");
  assertEquals(move(({ euros: _, ...rest }) => rest), undefined);
  assertEquals(move(({ euros }) => euros), undefined);
});

Deno.test("a filter drops no field of the list's other elements", () => {
  const order = { ...ORDER, lines: [{ sku: "tea", tax: 7, note: "" }, { sku: "jam", tax: 0 }] };
  for (const stepOf of Object.values(STEPS)) {
    const data = stepOf((order) => ({ ...order, lines: order.lines.filter(({ tax }) => tax === 0) }));
    const shop = migrate(shopWith({ data, calls: {} }), { version: 1, items: { orders: [[1, order]] } });
    assertEquals(collectionsOf(shop).orders.get(1), { ...ORDER, lines: [{ sku: "jam", tax: 0 }] });
  }
});

Deno.test("drops allows the fields that it lists, and no others", () => {
  const convert = ({ email, address }: Order) => ({ email, city: address.city });
  const withDrops = (...drops: string[]) => converted(each("orders", convert, { drops }));
  assertEquals(withDrops("euros", "lines", "address.zip"), { email: "a@x", city: "Oslo" });
  assertEquals(withDrops("euros", "lines", "*.zip"), { email: "a@x", city: "Oslo" });
  assertThrows(() => withDrops("euro", "lines", "address"), Error, "would drop euros:");
  assertThrows(() => converted(each("orders", convert, { drops: "euros" as never })), Error, "must be a list");
});

Deno.test("the conversions of timers and old calls may drop only the fields that they name", () => {
  const argument = ({ id }: { id: number }) => ({ key: id });
  const old = { id: 1, note: "" };
  const convertTimer = (drops: string[]) =>
    migrate(shopWith({ data: eachTimer("echo", argument, { drops }), calls: {} }), {
      version: 1,
      timers: [[5, "echo", old]],
    });
  const call = (drops: string[]) =>
    shopWith({ calls: { echo: { argument, drops } } }).apply({ value: `${JSON.stringify(["echo", old])}@1` }, 1).result;
  for (const run of [convertTimer, call]) assertThrows(() => run([]), Error, "would drop note:");
  convertTimer(["note"]);
  assertEquals(call(["note"]), '{"key":1}');
});
