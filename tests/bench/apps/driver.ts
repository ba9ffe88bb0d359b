// Sends operations to a database, and knows what its answers and its data must be.
import {
  accountName,
  centsOf,
  customerName,
  inBatches,
  oldOrderOf,
  OPENING_BALANCE,
  orderOf,
  PAGE_ITEMS,
  range,
} from "./data.ts";
import type { Operations } from "./database.ts";

const ORDERS_PER_CUSTOMER = 2 * PAGE_ITEMS;
/** Inserts are for other customers than those whose pages are read. */
const NEW_CUSTOMERS = 10_000;

/** What a driver knows about the data, as JSON. */
export type Knowledge = Readonly<{ balances: readonly number[]; orders: number; customers: number }>;

export class Driver<Target extends Operations = Operations> {
  #balances: number[] = [];
  #orders = 0;
  #hasCents = true;
  #customers = 0;
  #lastInsert: { readonly id: number; readonly customer: number } | undefined;

  constructor(readonly database: Target, readonly random: () => number = Math.random) {}

  /** Lets a driver in another process go on with the same shop. */
  get knowledge(): Knowledge {
    return { balances: this.#balances, orders: this.#orders, customers: this.#customers };
  }

  set knowledge({ balances, orders, customers }: Knowledge) {
    this.#balances = [...balances];
    this.#orders = orders;
    this.#customers = customers;
  }

  /** Opens accounts until there are `count`. Each batch has another balance, which reveals answers that are swapped. */
  async openAccounts(count: number): Promise<void> {
    await inBatches(this.#balances.length, count, (accounts) => {
      const balance = OPENING_BALANCE + accounts[0]!;
      for (const account of accounts) this.#balances[account] = balance;
      return this.database.open(accounts.map(accountName), balance);
    });
  }

  /** Gives an empty shop about `count` orders to read pages from. */
  async fillShop(count: number): Promise<void> {
    if (this.#orders > 0) return;
    this.#customers = Math.ceil(count / ORDERS_PER_CUSTOMER);
    this.#orders = this.#customers * ORDERS_PER_CUSTOMER;
    const load = (ids: number[]) => this.database.load(ids.map((id) => [id, orderOf(id, id % this.#customers)]));
    await inBatches(0, this.#orders, load);
  }

  async fillArchive(count: number): Promise<void> {
    this.#orders = count;
    this.#hasCents = false;
    await inBatches(0, count, (ids) => this.database.load(ids.map((id) => [id, oldOrderOf(id)])));
  }

  async convert(): Promise<void> {
    await this.database.convert(this.#orders);
    this.#hasCents = true;
  }

  async transfer(): Promise<void> {
    const { length } = this.#balances;
    const from = this.#below(length);
    const to = (from + 1 + this.#below(length - 1)) % length;
    const amount = 1 + this.#below(100);
    await this.database.transfer(accountName(from), accountName(to), amount);
    this.#balances[from]! -= amount;
    this.#balances[to]! += amount;
  }

  async readBalance(): Promise<void> {
    const account = this.#below(this.#balances.length);
    expect("a balance", await this.database.balance(accountName(account)), this.#balances[account]!);
  }

  async insert(): Promise<void> {
    const id = this.#orders++;
    const customer = this.#customers + this.#below(NEW_CUSTOMERS);
    this.#lastInsert = { id, customer };
    await this.database.add(id, orderOf(id, customer));
  }

  async readPage(): Promise<void> {
    const customer = this.#below(this.#customers);
    const page = await this.database.latest(customerName(customer));
    expect("the length of a page", page.length, PAGE_ITEMS);
    page.forEach(([id, { cents }], i) => {
      expect("an ID in a page", id, (ORDERS_PER_CUSTOMER - 1 - i) * this.#customers + customer);
      expect("an amount in a page", cents, centsOf(id));
    });
  }

  /** Checks the data while no operation runs. */
  async audit(): Promise<void> {
    // Their sum would not reveal a transfer that was lost or applied twice.
    await inBatches(0, this.#balances.length, async (accounts) => {
      const found = await this.database.balances(accounts.map(accountName));
      accounts.forEach((account, i) => expect(`the balance of account ${account}`, found[i], this.#balances[account]!));
    });
    if (this.#orders === 0) return;
    const { count, cents } = await this.database.sales();
    expect("the number of orders", count, this.#orders);
    expect("the sum of cents", cents, this.#hasCents ? range(0, count).reduce((sum, id) => sum + centsOf(id), 0) : 0);
    if (this.#lastInsert === undefined) return;
    const [newest] = await this.database.latest(customerName(this.#lastInsert.customer));
    expect("the newest ID in the index", newest?.[0], this.#lastInsert.id);
  }

  #below(limit: number): number {
    return Math.floor(this.random() * limit);
  }
}

export function expect(what: string, found: unknown, expected: number): void {
  if (found !== expected) throw new Error(`${what} is ${found} instead of ${expected}`);
}
