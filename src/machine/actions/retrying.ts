// Finds the actions that are being retried. No key tells a pause after a failure from a wait for the first attempt, so
// each copy of the store reads its actions once, and then follows their changes. Nothing of this is saved or sent.
import { SortedMap } from "../../common/sorted_map.ts";
import type { Contents } from "../../store/rows/contents.ts";
import type { Row } from "../../store/steps.ts";
import { type Action, ACTION_PREFIX, isRunning, parseAction } from "./rows.ts";

/** The end of the record of an action that has had no attempt. Most have it, and then need not be parsed. */
const UNTRIED = /"left":(\d+),"attempts":\1,"retryMs":\d+,"token":"\w+"(,"scheduledAt":\d+)?\}$/;

/** Includes the attempts whose claims have lapsed, which leave no error. */
function failedAttemptsOf(action: Action): number {
  return action.attempts - action.left - Number(isRunning(action));
}

/** Returns whether the action's last attempt has failed, and another one is running or will follow. */
export function isRetrying(action: Action | null): action is Action {
  if (action === null || action.held || action.state === "failed") return false;
  return action.error !== undefined || failedAttemptsOf(action) > 0;
}

interface Retries {
  /** The keys of the actions' records. */
  readonly keys: SortedMap<string>;
  /** How many of the actions have each number of failed attempts. */
  readonly byAttempts: Map<number, number>;
}

const OF_CONTENTS = new WeakMap<Contents, RetryingActions>();

export class RetryingActions {
  readonly #byName = new Map<string, Retries>();

  /** A transfer or a restart replaces the contents, and so begins a new count. */
  static of(contents: Contents): RetryingActions {
    return OF_CONTENTS.getOrInsertComputed(contents, () => new RetryingActions(contents));
  }

  private constructor({ rows, rowListeners }: Contents) {
    for (const row of rows.withPrefix(ACTION_PREFIX)) this.#account(row, 1);
    rowListeners.add((row, sign) => row[0].startsWith(ACTION_PREFIX) && this.#account(row, sign));
  }

  /** `failed_attempts` is the highest number that one action has. */
  count(name: string): { retrying: number; failed_attempts: number } {
    const { keys, byAttempts } = this.#byName.get(name) ?? {};
    return { retrying: keys?.size ?? 0, failed_attempts: Math.max(0, ...byAttempts?.keys() ?? []) };
  }

  /** Yields the IDs after this one, in order. */
  *ids(name: string, after: string): Generator<string, void> {
    for (const key of this.#byName.get(name)?.keys.from(`${ACTION_PREFIX}${after}\0`) ?? []) {
      yield key.slice(ACTION_PREFIX.length);
    }
  }

  #account([key, value]: Row, sign: 1 | -1): void {
    const action = UNTRIED.test(value) ? null : parseAction("", value);
    if (!isRetrying(action)) return;
    const { keys, byAttempts } = this.#byName.getOrInsertComputed(
      action.call[0],
      () => ({ keys: new SortedMap(), byAttempts: new Map() }),
    );
    if (sign > 0) keys.set(key, key);
    else keys.delete(key);
    const attempts = failedAttemptsOf(action);
    const count = (byAttempts.get(attempts) ?? 0) + sign;
    if (count === 0) byAttempts.delete(attempts);
    else byAttempts.set(attempts, count);
  }
}
