// Replaces the global clocks, random sources and timers while a user's code runs, because it must be deterministic.
import process from "node:process";
import { Random } from "../../machine/define/random.ts";

type Replacement = readonly [target: object, key: string, descriptor: PropertyDescriptor];
/** A global function, its name in reports, and what gives its answer instead. */
type Stub = readonly [target: object, key: string, what: string, answer: (...given: never[]) => unknown];

/** The global functions that run code later, outside the simulator's control. */
export const TIMERS: readonly string[] = ["setTimeout", "setInterval", "setImmediate", "queueMicrotask"];

/** Calls `run` with the global timers replaced by functions that schedule nothing. Reports each call to `onUse`. */
export function withStubbedTimers<T>(run: () => T, onUse: (what: string) => void = () => {}): T {
  // The stubs return a real handle of a cancelled timer, because the caller may clear or unref it.
  const handle = setTimeout(() => {});
  clearTimeout(handle);
  const stub = (name: string) => () => {
    onUse(name);
    return handle;
  };
  return withReplaced(TIMERS.map((name) => [globalThis, name, { value: stub(name) }]), run);
}

/** Calls `run`, and reports each use of a global clock or random source to `onUse`. They give their real answers. */
export function withWatchedGlobals<T>(onUse: (what: string) => void, run: () => T): T {
  const { now } = Date;
  const watched = stubsOf(0).map(([target, key, what]): Stub => [target, key, what, Reflect.get(target, key)]);
  return withReplaced(replacementsOf(watched, now, onUse), run);
}

/**
 * Calls `run` with the global clocks and random sources stubbed. Each `node` gets different answers, which exposes
 * nondeterminism. Reports each stub used to `onUse`.
 */
export function withStubbedGlobals<T>(node: number, onUse: (what: string) => void, run: () => T): T {
  return withReplaced(replacementsOf(stubsOf(node), () => wallMsOf(node), onUse), run);
}

function wallMsOf(node: number): number {
  return 1_700_000_000_000 + node * 7_654_321;
}

function stubsOf(node: number): Stub[] {
  const random = new Random(node, 5);
  const bytes = <List extends ArrayBufferView>(list: List) => {
    const view = new Uint8Array(list.buffer, list.byteOffset, list.byteLength);
    for (let i = 0; i < view.length; i++) view[i] = random.below(256);
    return list;
  };
  const uuid = () => `00000000-0000-4000-8000-${String(random.below(1e12)).padStart(12, "0")}`;
  const instant = () => Temporal.Instant.fromEpochMilliseconds(wallMsOf(node));
  // These zones are a day apart, so that two nodes also disagree on the date.
  const ownZone = node % 2 === 0 ? "Etc/GMT+12" : "Etc/GMT-12";
  const zoned = (zone: Temporal.TimeZoneLike = ownZone) => instant().toZonedDateTimeISO(zone);
  const temporal: Record<keyof typeof Temporal.Now, Stub[3]> = {
    instant,
    timeZoneId: () => ownZone,
    zonedDateTimeISO: zoned,
    plainDateTimeISO: (zone) => zoned(zone).toPlainDateTime(),
    plainDateISO: (zone) => zoned(zone).toPlainDate(),
    plainTimeISO: (zone) => zoned(zone).toPlainTime(),
  };
  return [
    [Math, "random", "Math.random()", () => random.unit()],
    [performance, "now", "performance.now()", () => node * 1_000],
    [process, "uptime", "process.uptime()", () => node],
    [process, "hrtime", "process.hrtime()", (since?: [number, number]) => [node - (since?.[0] ?? 0), 0]],
    [process.hrtime, "bigint", "process.hrtime.bigint()", () => BigInt(node * 1e9)],
    [crypto, "randomUUID", "crypto.randomUUID()", uuid],
    [crypto, "getRandomValues", "crypto.getRandomValues()", bytes],
    ...Object.entries(temporal).map(([key, answer]): Stub => [Temporal.Now, key, `Temporal.Now.${key}()`, answer]),
  ];
}

/** Adds the functions that read the clock only if they are given no time. They take it from `wallMs`. */
function replacementsOf(stubs: readonly Stub[], wallMs: () => number, onUse: (what: string) => void): Replacement[] {
  const now = (what: string): number => (onUse(what), wallMs());
  const formatters = Intl.DateTimeFormat.prototype;
  const { format, formatToParts } = Object.getOwnPropertyDescriptors(formatters);
  const withTime = (real: (time: number) => unknown) => (time = now("Intl.DateTimeFormat without a date")) =>
    real(time);
  return [
    [globalThis, "Date", { value: dateWith(now) }],
    [formatters, "format", {
      get() {
        return withTime(format.get!.call(this));
      },
    }],
    [formatters, "formatToParts", {
      get() {
        return withTime(formatToParts.value!.bind(this));
      },
    }],
    ...stubs.map(([target, key, what, answer]): Replacement => {
      const apply = (_: unknown, __: unknown, given: unknown[]) => (onUse(what), Reflect.apply(answer, target, given));
      return [target, key, { value: new Proxy(Reflect.get(target, key), { apply }) }];
    }),
  ];
}

/** Returns a `Date` that takes the current time from `now`. */
function dateWith(now: (what: string) => number): DateConstructor {
  return new Proxy(Date, {
    construct: (real, given, target) =>
      Reflect.construct(real, given.length === 0 ? [now("new Date()")] : given, target),
    apply: (real) => new real(now("Date()")).toString(),
    get: (real, key) => key === "now" ? () => now("Date.now()") : Reflect.get(real, key),
  });
}

/** What the current replacements hide, oldest first. */
const hidden: (readonly [target: object, key: string, descriptor: PropertyDescriptor | undefined])[] = [];

/** Returns a function that undoes all later replacements. Call it after an interruption, which skips `finally`. */
export function globalsRestorer(): () => void {
  const depth = hidden.length;
  return () => {
    // An entry goes only once it is restored, because this loop may be interrupted too.
    for (; hidden.length > depth; hidden.pop()) {
      const [target, key, descriptor] = hidden.at(-1)!;
      if (descriptor === undefined) Reflect.deleteProperty(target, key);
      else Object.defineProperty(target, key, descriptor);
    }
  };
}

function withReplaced<T>(replaced: readonly Replacement[], run: () => T): T {
  const restore = globalsRestorer();
  try {
    for (const [target, key, descriptor] of replaced) {
      hidden.push([target, key, Object.getOwnPropertyDescriptor(target, key)]);
      Object.defineProperty(target, key, {
        ...descriptor,
        configurable: true,
        ...(!descriptor.get && { writable: true }),
      });
    }
    return run();
  } finally {
    restore();
  }
}
