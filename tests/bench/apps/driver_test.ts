// Plants faults in a database, which the benchmark's audits must find.
import { assertRejects } from "../../assert.ts";
import { type Item, type OldOrder, type Order, PAGE_ITEMS } from "./data.ts";
import type { Operations } from "./database.ts";
import { Driver } from "./driver.ts";
// CI type-checks what tests import. Importing only types loads neither the script nor its npm packages.

function memoryDatabase(): Operations {
  const accounts = new Map<string, number>();
  const orders = new Map<number, Partial<Order & OldOrder>>();
  const credit = (name: string, amount: number) => accounts.set(name, accounts.get(name)! + amount);
  const done = Promise.resolve.bind(Promise);
  return {
    open: (names, balance) => done(names.forEach((name) => accounts.set(name, balance))),
    transfer: (from, to, amount) => done([credit(from, -amount), credit(to, amount)]),
    balance: (name) => done(accounts.get(name)!),
    balances: (names) => done(names.map((name) => accounts.get(name)!)),
    add: (id, order) => done(orders.set(id, order)),
    load: (items) => done(items.forEach(([id, order]) => orders.set(id, order))),
    latest: (name) =>
      done([...orders].filter(([, { customer }]) => customer === name).reverse().slice(0, PAGE_ITEMS) as Item[]),
    sales: () => done({ count: orders.size, cents: orders.values().reduce((sum, { cents = 0 }) => sum + cents, 0) }),
    convert(count) {
      for (const [id, { euros, ...rest }] of orders) {
        if (id < count) orders.set(id, { ...rest, cents: Math.round(euros! * 100) });
      }
      return done();
    },
  };
}

type Fault = (correct: Operations) => Partial<Operations>;

async function runWith(fault: Fault): Promise<void> {
  const create = (correct = memoryDatabase()) => new Driver({ ...correct, ...fault(correct) }, () => 0.5);
  const archive = create();
  await archive.fillArchive(1500);
  await archive.audit();
  await archive.convert();
  await archive.audit();

  const first = create();
  await first.openAccounts(10);
  await first.fillShop(300);
  const shop = new Driver(first.database, first.random);
  shop.knowledge = JSON.parse(JSON.stringify(first.knowledge));
  for (const step of ["readBalance", "transfer", "readPage", "insert", "audit"] as const) await shop[step]();
}

function withPages(change: (page: readonly Item[]) => Item[]): Fault {
  return ({ latest }) => ({ latest: (customer) => latest(customer).then(change) });
}

const FAULTS: readonly [name: string, message: string, fault: Fault][] = [
  ["a lost transfer", "the balance of account", () => ({ transfer: () => Promise.resolve() })],
  ["a repeated transfer", "the balance of account", ({ transfer }) => ({
    transfer: (...args) => transfer(...args).then(() => transfer(...args)),
  })],
  ["a wrong answer to a query", "a balance is 7", () => ({ balance: () => Promise.resolve(7) })],
  ["a short page", "the length of a page", withPages((page) => page.slice(1))],
  ["a page in the wrong order", "an ID in a page", withPages((page) => page.toReversed())],
  ["a wrong item in a page", "an amount in a page", withPages((page) => page.map(([id]) => [id, page[0]![1]]))],
  ["an insert that the index lacks", "the newest ID", withPages((page) => page.filter(([id]) => id < 300))],
  ["a lost insert", "the number of orders is 300", () => ({ add: () => Promise.resolve() })],
  ["an incomplete load", "the number of orders is 1498", ({ load }) => ({ load: (items) => load(items.slice(1)) })],
  ["an unconverted item", "the sum of cents", ({ convert }) => ({ convert: (count) => convert(count - 1) })],
];

Deno.test("the application benchmark accepts a correct database", () => runWith(() => ({})));

for (const [name, message, fault] of FAULTS) {
  Deno.test(`the application benchmark detects ${name}`, async () => {
    await assertRejects(() => runWith(fault), Error, message);
  });
}
