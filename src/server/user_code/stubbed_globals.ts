// Replaces the global clocks, random sources and timers while a user's code runs, because it must be deterministic.
import { Random } from "../../machine/random.ts";

type Replacement = readonly [target: object, key: string, value: unknown];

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
  return withReplaced(TIMERS.map((name) => [globalThis, name, stub(name)]), run);
}

/** Calls `run`, and reports each use of a global clock or random source to `onUse`. They give their real answers. */
export function withWatchedGlobals<T>(onUse: (what: string) => void, run: () => T): T {
  const watched = stubsOf(0, onUse).map(([target, key, stub]): Replacement => {
    const real = Reflect.get(target, key);
    if (key === "Date") return [target, key, dateWith((what) => (onUse(what), real.now()))];
    return [target, key, (...given: unknown[]) => {
      (stub as (...given: unknown[]) => unknown)(...given);
      return real.apply(target, given);
    }];
  });
  return withReplaced(watched, run);
}

/**
 * Calls `run` with the global clocks and random sources stubbed. Each `node` gets different answers, which exposes
 * nondeterminism. Reports each stub used to `onUse`.
 */
export function withStubbedGlobals<T>(node: number, onUse: (what: string) => void, run: () => T): T {
  return withReplaced(stubsOf(node, onUse), run);
}

function stubsOf(node: number, onUse: (what: string) => void): Replacement[] {
  const random = new Random(node, 5);
  const nowMs = 1_700_000_000_000 + node * 7_654_321;
  const stub = <Result>(what: string, answer: () => Result) => () => {
    onUse(what);
    return answer();
  };
  const bytes = <List extends ArrayBufferView>(list: List) => {
    onUse("crypto.getRandomValues()");
    const view = new Uint8Array(list.buffer, list.byteOffset, list.byteLength);
    for (let i = 0; i < view.length; i++) view[i] = random.below(256);
    return list;
  };
  const uuid = () => `00000000-0000-4000-8000-${String(random.below(1e12)).padStart(12, "0")}`;
  return [
    [globalThis, "Date", dateWith((what) => stub(what, () => nowMs)())],
    [Math, "random", stub("Math.random()", () => random.unit())],
    [performance, "now", stub("performance.now()", () => node * 1_000)],
    [crypto, "randomUUID", stub("crypto.randomUUID()", uuid)],
    [crypto, "getRandomValues", bytes],
    [Temporal.Now, "instant", stub("Temporal.Now", () => Temporal.Instant.fromEpochMilliseconds(nowMs))],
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

function withReplaced<T>(replaced: readonly Replacement[], run: () => T): T {
  const before = replaced.map(([target, key]) => Object.getOwnPropertyDescriptor(target, key));
  try {
    for (const [target, key, value] of replaced) {
      Object.defineProperty(target, key, { value, configurable: true, writable: true });
    }
    return run();
  } finally {
    for (const [index, [target, key]] of replaced.entries()) {
      const descriptor = before[index];
      if (descriptor === undefined) Reflect.deleteProperty(target, key);
      else Object.defineProperty(target, key, descriptor);
    }
  }
}
