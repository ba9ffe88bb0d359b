// The compiler refuses what JSON cannot carry, and nothing else. This file is only type-checked.
import {
  action,
  collection,
  type CommandsOf,
  machine,
  type StandardSchema,
  type Timers,
  withSchema,
} from "../../src/machine/machine.ts";

type Equal<A, B> = (<T>() => T extends A ? 1 : 2) extends <T>() => T extends B ? 1 : 2 ? true : false;

function hasType<Expected>(): <Actual>(
  value: Actual,
  ...same: Equal<Actual, Expected> extends true ? [] : [never]
) => void {
  return () => {};
}

export class Money {
  constructor(readonly cents: number) {}

  plus(other: Money): Money {
    return new Money(this.cents + other.cents);
  }
}

declare const BRAND: unique symbol;
type Json = null | boolean | number | string | Json[] | { [name: string]: Json };
type Chain = readonly [number, Chain | null];

enum Level {
  Low,
  High,
}

interface Order {
  readonly id: string & { readonly [BRAND]: () => void };
  note?: string | undefined;
  lines: readonly { sku: string; tags: Record<string, readonly string[]> }[];
  state: { kind: "open" } | { kind: "paid"; at: number } | null;
  parent?: Order;
  range: [from: number, to?: number];
  level: Level;
  extra: unknown;
  // deno-lint-ignore no-explicit-any
  loose: any;
  details: object;
  [BRAND]?: symbol;
}

interface Dated {
  at: Date;
  next?: Dated;
}

export function refusesDeclarations(schema: StandardSchema<{ at: Date }>): void {
  machine({
    name: "refused",
    collections: {
      fine: collection<string, Order>(),
      // @ts-expect-error: a Map
      maps: collection<string, Map<string, number>>(),
      // @ts-expect-error: a Date, deep inside
      deep: collection<string, { a: { b?: { c: readonly { d: number | Date }[] } } }>().index("all", () => [1]),
      // @ts-expect-error: a Date, from a schema
      checked: collection({ value: schema }),
    },
    actions: {
      plain: action(),
      // @ts-expect-error: a bigint
      pay: action<{ cents: bigint }>(),
    },
    commands: {},
  });
  machine({
    name: "refused",
    collections: { fine: collection<string, Order>() },
    commands: {
      fine: ({ fine }, order: Order) => fine.set(order.id, order),
      // @ts-expect-error: a Date, in a recursive type
      date: (_, _argument: Dated) => {},
      // @ts-expect-error: an optional Set
      set: (_, _argument?: Set<string>) => {},
      // @ts-expect-error: a class instance
      money: (_, _argument: { price: Money }) => {},
      // @ts-expect-error: a Date as a schema's input
      checked: withSchema(schema, () => {}),
      // @ts-expect-error: a Map that is returned by accident
      accident: (_, key: string) => new Map<string, number>().set(key, 1),
      // @ts-expect-error: a promise
      waits: () => Promise.resolve(),
    },
    queries: {
      // @ts-expect-error: a function
      callback: () => ({ next: () => 1 }),
      // @ts-expect-error: an iterator
      keys: ({ fine }) => fine.scan().keys(),
    },
  });
}

export function refusesScheduling(timers: Timers, order: Order, anything: unknown): void {
  for (const argument of [order, anything, null, undefined]) timers.schedule(0, "expire", argument);
  timers.schedule(0, "expire", order);
  timers.schedule(0, "expire");
  timers.schedule(0, "expire", order.note ?? [order.id, 1]);
  // @ts-expect-error: a Date
  timers.schedule(0, "expire", { at: new Date() });
  machine({
    name: "scheduling",
    collections: {},
    actions: { mail: action<string>() },
    commands: {
      start(_, _argument, { timers }) {
        timers.schedule(0, "start", order);
        timers.schedule(0, "start");
        timers.schedule(0, "mail", "ann");
        // @ts-expect-error: a Set
        timers.schedule(0, "start", [new Set()]);
      },
    },
  });
}

export function typesAnswers(order: Order, schema: StandardSchema<string, Date>): void {
  const shop = new (machine({
    name: "shop",
    collections: { orders: collection<string, Order>(), json: collection<string, Json>(), any: collection() },
    commands: {
      add: ({ orders }, all: readonly Order[]) => all.map((one) => orders.set(one.id, one)),
      parsed: withSchema(schema, (_, at) => at.getTime()),
      echo: (_, json: Json) => json,
      chain: (_, chain: Chain) => chain,
    },
    queries: {
      line: () => order.lines[0]!,
      some: ({ orders }, ids: string[]) => ids.map((id) => orders.get(id)?.note),
      dated: (): Dated => ({ at: new Date() }),
      pair: () => [order.lines, new Date()] as const,
    },
  }))();
  hasType<null[]>()(shop.do("add", [order]));
  hasType<Chain>()(shop.do("chain", [1, null]));
  hasType<Order["lines"][0]>()(shop.ask("line"));
  hasType<(string | null)[]>()(shop.ask("some", []));
  hasType<string | undefined>()(shop.ask("dated").next?.at);
  hasType<readonly [Order["lines"], string]>()(shop.ask("pair"));
  // @ts-expect-error: a Date
  shop.do("echo", { at: new Date() });
}

export function genericItems<Job, Meta extends { id: string }>(job: Job, meta: Meta): { job: Job; meta: Meta }[] {
  const Queue = machine({
    name: "queue",
    collections: { jobs: collection<string, { job: Job; meta: Meta }>(), plain: collection<string, Job>() },
    actions: { run: action<{ job: Job }>() },
    commands: {
      add({ jobs }, entry: { job: Job; meta: Meta }, { now, timers }) {
        jobs.set(entry.meta.id, entry);
        timers.schedule(now, "echo", entry.job);
      },
      echo: (_, job: Job) => job,
    },
    queries: { all: ({ jobs }) => jobs.scan().map(([, { job, meta }]) => ({ job, meta })) },
  });
  const queue = new Queue();
  queue.do("add", { job, meta });
  return queue.ask("all");
}

const collections = { counts: collection<string, number>() };

export function genericCommands<Calls extends CommandsOf<typeof collections>>(commands: Calls): object {
  return machine({ name: "wrapped", collections, commands });
}
