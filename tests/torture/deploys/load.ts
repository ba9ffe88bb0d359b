// Six clients with default settings, each in a closed loop of a command and a query. They check every answer.
import assert from "node:assert/strict";
import { CallError, PaxosClient } from "../../../src/client/client.ts";
import { sleep, until } from "../../support/until.ts";
import type { Deployment } from "./deployment.ts";
import {
  assertRows,
  BLOCK,
  blockOf,
  connectShop,
  customerOf,
  type IndexName,
  LANES,
  type Model,
  randomBelow,
  randomRow,
  type Shop,
} from "./model.ts";
import { type Receipt, type Row, SURCHARGE, type Ticket } from "./shop.ts";

export interface Span {
  readonly startMs: number;
  readonly endMs: number;
}

export interface Call extends Span {
  readonly name: keyof typeof EFFECTS | "orders" | IndexName;
  /** The order that it is about. */
  readonly id: number;
  /** `undeclared` means that it has reached a build without that name. */
  readonly ending: "answered" | "unavailable" | "unknown" | "undeclared";
  /** The outcome, unless it was answered. */
  readonly failure?: string;
}

type Failure = Exclude<Call["ending"], "answered">;
type Result<Answer> = { readonly ending: "answered"; readonly answer: Answer } | { readonly ending: Failure };

const EFFECTS = {
  add: (_, given) => given,
  remove: () => null,
  raise: ([id, , old], [, customer, cents], build) => [id, customer, old + cents + (build === "fix" ? 0 : SURCHARGE)],
  halve: ([id, customer, cents]) => [id, customer, Math.ceil(cents / 2)],
} satisfies Record<string, (found: Row, given: Row, build: string) => Row | null>;

/** Only one client uses each index, so that the others go on while it is unavailable. */
const QUERY_OF_LANE = ["orders", "orders", "orders", "orders", "byCustomer", "byPrice"] as const;
/** This share of the calls returns to the previous order, which a migration must now treat as converted. */
const REPEATED_SHARE = 0.25;
const PAUSE_AFTER_FAILURE_MS = 50;

let lastSerial = 0;

export const isCommand = ({ name }: Call): boolean => name in EFFECTS;

/** Returns p50, p99 and the maximum. A failed call counts with the time until it has failed. */
export function latencies(calls: readonly Call[]): number[] {
  const sorted = calls.map(({ startMs, endMs }) => endMs - startMs).sort((a, b) => a - b);
  return [0.5, 0.99, 1].map((share) => sorted[Math.ceil(share * sorted.length) - 1] ?? NaN);
}

/** Runs the clients until `action` has ended. Rejects at the first wrong answer. */
export async function underLoad(
  deployment: Deployment,
  model: Model,
  action: (calls: readonly Call[]) => Promise<unknown>,
): Promise<Call[]> {
  const calls: Call[] = [];
  let isOver = false;
  const clients = QUERY_OF_LANE.map(async (query, number) => {
    using client = await PaxosClient.fromConfig(deployment.cluster.configFile);
    const lane = new Lane(number, connectShop(client), deployment, model, calls);
    while (!isOver) {
      await lane.change();
      await lane.ask(deployment.offers(query) ? query : "orders");
    }
  });
  await Promise.all([...clients, action(calls).finally(() => isOver = true)]);
  return calls;
}

/** A load whose calls all fail gets no wrong answer, so this waits until each client is served again. */
export async function awaitService(deployment: Deployment, calls: readonly Call[]): Promise<void> {
  const from = calls.length;
  const names = [...Object.keys(EFFECTS), ...QUERY_OF_LANE].filter((name) => deployment.offers(name));
  await until("each client and each kind of call gets answers", () => {
    const answered = calls.slice(from).filter(({ ending }) => ending === "answered");
    return names.every((name) => answered.some((call) => call.name === name)) &&
      QUERY_OF_LANE.every((_, lane) => answered.filter(({ id }) => id % LANES === lane).length >= 20);
  }, { intervalMs: 100 });
}

class Lane {
  #id: number;

  constructor(
    readonly number: number,
    readonly shop: Shop,
    readonly deployment: Deployment,
    readonly model: Model,
    readonly calls: Call[],
  ) {
    this.#id = number;
  }

  async change(): Promise<void> {
    const { deployment, model: { rows } } = this;
    const id = this.#nextId();
    const found = rows[id] ?? null;
    const choices = ["remove", "raise", "raise", deployment.offers("halve") ? "halve" : "raise"] as const;
    const name = found === null ? "add" : choices[randomBelow(choices.length)]!;
    const change = { client: this.number, serial: ++lastSerial, row: randomRow(id) };
    const before = deployment.builds;
    const result = await this.#record(name, () => this.shop.do(name, change));
    if (result.ending !== "answered" && result.ending !== "unknown") return;
    const receipt = result.ending === "answered" ? result.answer : await this.#settle(change);
    if (receipt === null) return;
    const deployed: string[] = [...before, ...deployment.builds];
    assert(deployed.includes(receipt.build), `${name} was run by the build ${receipt.build}, which no node has`);
    assertRows(`a wrong answer to ${name}`, [receipt.found], [found]);
    rows[id] = EFFECTS[name](found!, change.row, receipt.build);
  }

  async ask(name: typeof QUERY_OF_LANE[number]): Promise<void> {
    const { shop, model } = this;
    const id = this.#nextId();
    const own = (rows: readonly Row[]) => rows.filter(([id]) => id % LANES === this.number);
    const check = async (query: () => Promise<Row[]>, expected: (got: Row[]) => Row[]) => {
      const result = await this.#record(name, query);
      if (result.ending !== "answered") return;
      assertRows(`a wrong answer to ${name}`, own(result.answer), own(expected(result.answer)));
    };
    if (name === "orders") {
      const before = id + 2 * LANES;
      await check(() => shop.ask(name, { from: id, before }), () => model.between(id, before));
    } else if (name === "byCustomer") {
      const expected = model.between(blockOf(id), blockOf(id) + BLOCK).filter((row) => row[1] === customerOf(id));
      await check(() => shop.ask(name, { prefix: [customerOf(id)], reverse: true }), () => expected.reverse());
    } else {
      // Searching the model for a price would delay the other clients, so only this order is known to be due.
      const price = model.rows[id]?.[2] ?? 1;
      await check(() => shop.ask(name, { prefix: [price] }), (got) => {
        const ids = new Set([...got.map(([other]) => other), id]);
        return [...ids].flatMap((one) => model.between(one, one + 1)).filter((row) => row[2] === price);
      });
    }
  }

  #nextId(): number {
    if (Math.random() >= REPEATED_SHARE) this.#id = LANES * randomBelow(this.model.rows.length / LANES) + this.number;
    return this.#id;
  }

  async #record<Answer>(name: Call["name"], send: () => Promise<Answer>): Promise<Result<Answer>> {
    const isEverywhere = this.deployment.declaring(name) === this.deployment.builds.length;
    const startMs = performance.now();
    const result = await send().then(
      (answer) => ({ ending: "answered", answer } as const),
      (error) => ({ ending: endingOf(name, error), failure: JSON.stringify(error.cause) }),
    );
    const { ending } = result;
    assert(ending !== "undeclared" || !isEverywhere, `${name} was refused as undeclared, although all nodes have it`);
    const details = result.ending === "answered" ? {} : { failure: result.failure };
    this.calls.push({ name, id: this.#id, startMs, endMs: performance.now(), ending, ...details });
    if (ending !== "answered") await sleep(PAUSE_AFTER_FAILURE_MS);
    return result;
  }

  #settle(ticket: Ticket): Promise<Receipt | null> {
    return until("an unknown outcome is settled", () => this.shop.do("settle", ticket), {
      holds: () => true,
      retryErrors: true,
      intervalMs: PAUSE_AFTER_FAILURE_MS,
    });
  }
}

/** All calls are valid, so any other refusal is a wrong answer. */
function endingOf(name: string, error: unknown): Failure {
  if (!(error instanceof CallError)) throw error;
  const failure = error.cause!;
  if (failure.outcome !== "not_chosen" && failure.outcome !== "refused") return "unknown";
  if (failure.cause === "busy") return "unavailable";
  if (/is no (command|query) of this machine/.test(failure.reason)) return "undeclared";
  throw new Error(`${name} was refused: ${JSON.stringify(failure)}`);
}
