// A machine whose calls have every kind of outcome, and a way to see the requests that a client sends.
import type { PaxosClient } from "../../../src/client/client.ts";
import { observeDirectReads, observeResponses } from "../../torture/responses.ts";
import { routerOf } from "../../../src/client/routing/router.ts";
import { collection, machine, Refusal } from "../../../src/machine/machine.ts";

const ROWS = Array.from({ length: 30 }, (_, id) => ({ id, tags: [`tag ${id}`], note: null }));
const cycle = (): unknown => {
  const list: unknown[] = [...ROWS];
  return list[list.push(list) - 1];
};

export const slowAndLong = { runs: 0 };

/** Values that JSON changes or refuses. */
export const ODD: Record<string, () => unknown> = {
  plain: () => ({ a: [1, "b", true, null] }),
  nothing: () => undefined,
  numbers: () => [NaN, -0, Infinity, 1e21, -1.5e-300],
  holes: () => Object.assign(new Array(3), { 1: undefined, extra: 1 }),
  fields: () => ({ gone: undefined, 2: "b", 1: "a", [Symbol("s")]: 1, 'a"\\': "\ud800" }),
  functions: () => [() => 1, { f() {} }, Symbol("s")],
  date: () => new Date(0),
  map: () => new Map([[1, 2]]),
  boxed: () => [Object(1), Object("a")],
  toJSON: () => ({ toJSON: () => "replaced" }),
  listToJSON: () => Object.assign([1], { toJSON: () => "replaced" }),
  proto: () => JSON.parse('{"__proto__":{"polluted":true}}'),
  bare: () => Object.assign(Object.create(null), { a: 1 }),
  inherited: () => Object.create({ a: 1 }),
  getter: () => Object.defineProperty({}, "a", { enumerable: true, get: () => 1 }),
  deep: () => Array.from({ length: 100 }).reduce((inner) => [inner], 0),
  bigint: () => 1n,
  cycle,
  long: () => "x".repeat(400_000),
  slowAndLong() {
    slowAndLong.runs++;
    for (const endMs = performance.now() + 3; performance.now() < endMs;);
    return "x".repeat(400_000);
  },
  tooLong: () => "\0".repeat(400_000),
};

export const Bank = machine({
  name: "bank",
  timeLimitMs: 200,
  collections: { accounts: collection<string, number>() },
  commands: {
    add({ accounts }, [name, amount]: [string, number]) {
      const balance = (accounts.get(name) ?? 0) + amount;
      accounts.set(name, balance);
      if (balance < 0) throw new Refusal({ balance }, "the balance is too low");
      return balance;
    },
    close: ({ accounts }, name: string) => void accounts.delete(name),
    report({ accounts }, length: number) {
      accounts.set("reports", (accounts.get("reports") ?? 0) + 1);
      return "x".repeat(length);
    },
    /** Returns its position among all calls of `next`. */
    next({ accounts }, { ms, length }: { ms: number; length: number; padding?: string }) {
      for (const endMs = performance.now() + ms; performance.now() < endMs;);
      accounts.set("next", (accounts.get("next") ?? 0) + 1);
      return `${accounts.get("next")}`.padEnd(length);
    },
    mistake({ accounts }) {
      accounts.set("mistake", 1);
      return Object(accounts).missing.field;
    },
    ids: (_, __: null, { id, random }) => `${id} ${random()}`,
    loop({ accounts }, isEndless: boolean) {
      accounts.set("loops", (accounts.get("loops") ?? 0) + 1);
      while (isEndless);
    },
  },
  queries: {
    balance({ accounts }, name: string) {
      if (name === "secret") throw new Refusal({ name }, "the account is secret");
      while (name === "endless");
      return accounts.get(name) ?? 0;
    },
    wait(_, ms: number) {
      for (const endMs = performance.now() + ms; performance.now() < endMs;);
      return ms;
    },
    all: ({ accounts }) => accounts.scan(),
    rows: (_, __: number) => ROWS,
    odd: (_, [name, isLong]: [string, boolean]) => isLong ? [ROWS, ODD[name]!()] : ODD[name]!(),
    mistake: ({ accounts }) => Object(accounts).missing.field,
  },
});

/** Returns a list that gets the number of calls in each of the client's later reads and writes. */
export function requestSizes(client: PaxosClient): number[] {
  const router = routerOf(client);
  const ask = router.ask.bind(router);
  const sizes: number[] = [];
  router.ask = (nodes, request, ...rest) => {
    if (request.operation === "get") sizes.push(request.batch?.length ?? 1);
    if (request.operation === "propose") sizes.push(request.update.batch?.length ?? 1);
    return ask(nodes, request, ...rest);
  };
  return sizes;
}

/** Returns a list that gets the node and the kind of read of each later answer to the client's queries. */
export function answerSources(client: PaxosClient): string[] {
  const sources: string[] = [];
  observeResponses(routerOf(client), (_question, response) => {
    if (response.result === "value") sources.push(`${response.node} ${response.read}`);
  });
  return sources;
}

/** Returns a list that gets the kind of read and the number of queries of each later direct batch. */
export function directBatches(client: PaxosClient): string[] {
  const batches: string[] = [];
  observeDirectReads(routerOf(client), ({ read, answers }) => batches.push(`${read} ${answers!.length}`));
  return batches;
}

/** Runs a command, and returns a token that covers it. */
export async function tokenOf(client: PaxosClient): Promise<string> {
  const bank = client.connect(Bank);
  await bank.do("add", ["a", 1]);
  return bank.token!;
}
