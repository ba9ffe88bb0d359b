// The callers in one process. The benchmark invokes the public methods, so their arguments and results are JSON.
import { range } from "../apps/data.ts";
import type { Database, Operations } from "../apps/database.ts";
import { Driver, expect, type Knowledge } from "../apps/driver.ts";
import { percentile, repeat, timed } from "../rounds.ts";
import type { CallRow } from "./rows.ts";
import { listen } from "./web.ts";

/** How a process reaches a system. */
export interface Connection extends Pick<Database, "pool" | "analyze"> {
  operations(option?: CallRow["option"]): Promise<Omit<Operations, "convert">>;
  /** Returns the new count. */
  increment(counter: number): Promise<number>;
}

export type Rate = Readonly<{ calls: number; ms: number; p50Ms: number; p99Ms: number }>;

export class Callers {
  #row!: CallRow;
  #driver!: Driver;

  constructor(private readonly connection: Connection) {}

  async fill(accounts: number, orders: number): Promise<Knowledge> {
    const driver = await this.#driverWith();
    await driver.openAccounts(accounts);
    await driver.fillShop(orders);
    await this.connection.analyze?.();
    return driver.knowledge;
  }

  /** Returns the sizes of the pool to try, if there is one. */
  poolSizes(): readonly number[] {
    return this.connection.pool?.sizes ?? [];
  }

  usePool(size: number): void {
    this.connection.pool!.size = size;
  }

  /** Starts a web server, and returns its port. */
  async listen(): Promise<number> {
    return await listen((await this.connection.operations()).balance);
  }

  async begin(row: CallRow, knowledge: Knowledge): Promise<void> {
    this.#driver = await this.#driverWith(row.option);
    this.#driver.knowledge = knowledge;
    this.#row = row;
  }

  async round(seconds: number): Promise<Rate> {
    const { operation, callers, writers = 0 } = this.#row;
    const endMs = performance.now() + 1000 * seconds;
    const isOver = () => performance.now() >= endMs;
    const [{ ms, result: latenciesMs }] = await Promise.all([
      timed(() => repeat(() => this.#driver[operation](), callers, isOver)),
      ...range(0, writers).map((counter) => this.#write(counter, isOver)),
    ]);
    return { calls: latenciesMs.length, ms, p50Ms: percentile(latenciesMs, 50), p99Ms: percentile(latenciesMs, 99) };
  }

  /** Checks what the row has changed, and returns the data for the next one. */
  async end(): Promise<Knowledge> {
    if (this.#row.operation === "transfer") await this.#driver.audit();
    return this.#driver.knowledge;
  }

  async #write(counter: number, isOver: () => boolean): Promise<void> {
    let count = await this.connection.increment(counter);
    while (!isOver()) expect("a counter", await this.connection.increment(counter), ++count);
  }

  async #driverWith(option?: CallRow["option"]): Promise<Driver> {
    const operations = await this.connection.operations(option);
    return new Driver({ ...operations, convert: () => Promise.reject(new Error("no row converts")) });
  }
}
