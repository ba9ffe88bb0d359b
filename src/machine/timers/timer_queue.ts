// Finds the due timers that can run. Those that cannot are set aside by command, and a cursor moves past them, so their
// number does not slow down the search. This state is only a cache of the rows, which a restarted node rebuilds.
import type { DueTimer } from "../../store/operations.ts";
import { dueTimer, timeOf, timersIn } from "./timer_rows.ts";
import { MACHINE_PREFIX, TIMER_PREFIX } from "../machine_keys.ts";
import type { Row } from "../../store/steps.ts";
import type { TimeLimit } from "../run/time_limit.ts";
import type { MachineNode } from "../run/runtime_node.ts";
import { Call, callOf } from "../run/call.ts";

/** The pause between the retries of two timers that were deferred, as by a full store. */
const NEXT_TRY_MS = 100;
/** The pause before each round of those retries. */
const NEXT_ROUND_MS = 5000;
/** How many timers one search may set aside. The next search goes on from there. */
const MAX_SKIPPED = 2000;

/** Why the timers of a command wait. */
export type Obstacle = "suspended" | "no_room" | "unavailable" | "missing";

/** The keys of a command's timers that were set aside. Their rows may have been deleted since. */
interface Aside {
  readonly untried: Set<string>;
  /** The timers that were tried and deferred, in the order of their retries. */
  readonly failed: Set<string>;
  /** Why the last timer in `failed` was deferred. */
  reason: "no_room" | "unavailable";
}

/** @internal */
export class TimerQueue {
  /** The cluster time at which to search again, if the last search has found nothing. */
  searchAt = Infinity;
  /** When the deferred timers may be tried again, on the node's clock. */
  retryAtMs = Infinity;
  readonly #aside = new Map<string, Aside>();
  /** All timers up to this key were set aside. */
  #cursor = TIMER_PREFIX;
  #failedRetries = 0;
  #hasJustFailed = false;

  constructor(private readonly node: MachineNode, private readonly timeLimit: TimeLimit) {}

  /** The commands that have due timers which cannot run. */
  get waiting(): ReadonlyMap<string, Obstacle> {
    this.#prune();
    const obstacles = [...this.#aside.keys()].map((name) => [name, this.#obstacleOf(name)] as const);
    return new Map(obstacles.filter((pair): pair is [string, Obstacle] => pair[1] !== null));
  }

  /**
   * Yields the timers to run now. A timer that finds no space in the store ends its entry. So that deferred timers do
   * not starve the others, they go last if the previous timer was deferred.
   */
  *due(now: number): Generator<DueTimer, void> {
    const { contents } = this.node.state.store;
    // A state transfer replaces `contents`. The new ones lack the hook, and may have timers behind the cursor.
    if (!contents.rowListeners.has(this.#rewindFor)) this.#cursor = TIMER_PREFIX;
    contents.rowListeners.add(this.#rewindFor);
    this.#prune();
    if (!this.#hasJustFailed) yield* this.#deferred(now);
    for (const [name, { untried }] of this.#aside) {
      if (this.#obstacleOf(name) === null) yield* this.#read(name, untried, now);
    }
    yield* this.#search(now);
    if (this.#hasJustFailed) yield* this.#deferred(now);
  }

  /** Returns the timers before the first whose command has an obstacle. */
  leadingRunnable(timers: readonly DueTimer[]): readonly DueTimer[] {
    const names = timers.map((timer) => callOf(timer).name);
    const blocked = [...new Set(names)].find((name) => this.#obstacleOf(name) !== null);
    return blocked === undefined ? timers : timers.slice(0, names.indexOf(blocked));
  }

  *#search(now: number): Generator<DueTimer, void> {
    const obstacles = new Map<string, Obstacle | null>();
    let isAtCursor = true;
    let skipped = 0;
    for (const [at, timer] of timersIn(this.node.state.store.rows, this.#cursor)) {
      this.searchAt = at;
      if (at > now || skipped === MAX_SKIPPED) return;
      const key = timer.key;
      const name = commandOf(timer.text);
      const aside = this.#aside.get(name);
      if (!obstacles.has(name)) obstacles.set(name, this.#obstacleOf(name));
      if (obstacles.get(name) === null && !aside?.untried.has(key)) {
        isAtCursor = false;
        yield timer;
        continue;
      }
      if (!aside?.failed.has(key)) this.#asideOf(name).untried.add(key);
      if (isAtCursor) this.#cursor = key;
      skipped++;
    }
    this.searchAt = Infinity;
  }

  *#deferred(now: number): Generator<DueTimer, void> {
    for (const [name, { untried, failed, reason }] of this.#aside) {
      if (this.#obstacleOf(name) !== reason) continue;
      if (this.node.env.now() >= this.retryAtMs) yield* this.#read(name, failed);
      yield* this.#read(name, untried, now);
    }
  }

  *#read(name: string, keys: Set<string>, now = Infinity): Generator<DueTimer, void> {
    for (const key of keys) {
      const row = this.node.state.store.rows.get(key);
      const timer = row && dueTimer(key, row[1]);
      // `.timers.retry` may have given the timer another command.
      if (timer === undefined || commandOf(timer.text) !== name) keys.delete(key);
      // The timer was due when it was set aside, but this node's estimate of the cluster time can go back.
      else if (timeOf(key.slice(TIMER_PREFIX.length)) <= now) yield timer;
    }
  }

  /** Forgets the commands whose timers have all run or been cancelled. */
  #prune(): void {
    for (const [name, { untried, failed }] of this.#aside) {
      if (this.#read(name, failed).next().done && this.#read(name, untried).next().done) this.#aside.delete(name);
    }
  }

  #obstacleOf(name: string): Obstacle | null {
    if (!this.node.state.program.hasCommand(name)) return "missing";
    if (this.timeLimit.isSuspended(new Call("timer", JSON.stringify([name])))) return "suspended";
    const aside = this.#aside.get(name);
    return aside?.failed.size ? aside.reason : null;
  }

  #asideOf(name: string): Aside {
    if (!this.#aside.has(name)) this.#aside.set(name, { untried: new Set(), failed: new Set(), reason: "no_room" });
    return this.#aside.get(name)!;
  }

  /** Moves the cursor back if a timer is added behind it, as by a slow command, `.timers.retry` or a restore. */
  readonly #rewindFor = ([key, value]: Row, sign: number): void => {
    // Every item shares the start of the prefix, which makes comparing them slow.
    if (sign < 0 || key[MACHINE_PREFIX.length] !== "." || key > this.#cursor || key <= TIMER_PREFIX) return;
    const aside = this.#aside.get(commandOf(value));
    if (!aside?.untried.has(key) && !aside?.failed.has(key)) this.#cursor = key.slice(0, -1);
  };

  /** Records the result of a timer, with the code of its refusal. Returns whether it must be tried again. */
  settle({ key, text }: DueTimer, code: string | null): boolean {
    const { env, state: { store } } = this.node;
    this.#hasJustFailed = code !== null && store.rows.get(key) !== undefined;
    if (!this.#hasJustFailed) return false;
    const name = commandOf(text);
    const aside = this.#asideOf(name);
    const isRetry = aside.failed.delete(key);
    aside.untried.delete(key);
    aside.failed.add(key);
    aside.reason = code === "unavailable" ? code : "no_room";
    // Moving the command to the end of the map lets the other commands retry their timers first.
    this.#aside.delete(name);
    this.#aside.set(name, aside);
    const count = [...this.#aside.values()].reduce((sum, { failed }) => sum + failed.size, 0);
    if (!isRetry && count > 1) return true;
    if (++this.#failedRetries >= count) this.#failedRetries = 0;
    this.retryAtMs = env.now() + (this.#failedRetries === 0 ? NEXT_ROUND_MS : NEXT_TRY_MS);
    return true;
  }
}

/** Returns the name of a timer's command. It is empty if a restore has written a value that is no call. */
export function commandOf(text: string): string {
  const { form, name } = new Call("timer", text);
  return form === "bare" || form === "list" ? "" : name;
}
