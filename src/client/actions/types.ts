import type { ActionArgument, ActionResult, Attempt } from "../../machine/actions/definition.ts";
import type { Names } from "../../machine/define/definition.ts";

/** The options of `work`. */
export interface WorkOptions {
  /** How many actions this worker runs at once. The default is 10. */
  readonly concurrency?: number | undefined;
  /** How long a handler may take before its attempt fails. The default is 15 minutes. */
  readonly timeoutMs?: number | undefined;
  /** Stops the worker. It takes no further actions, and waits for those that are running. */
  readonly signal?: AbortSignal | undefined;
  /** How long after that the signals of their handlers abort. The default is 3,000. */
  readonly graceMs?: number | undefined;
  /** Gets the error of each failed attempt, and whatever holds up the worker. The default prints a warning. */
  readonly onError?: ((error: unknown, attempt?: Attempt) => void) | undefined;
}

/** What the handler of an action gets besides its argument. */
export interface RunningAttempt extends Attempt {
  /**
   * Aborts if the action is cancelled or times out, the worker stops, or another worker may soon take the action. If a
   * handler that has read this returns nothing after an abort, the action runs again.
   */
  readonly signal: AbortSignal;
}

/** What the connection to a machine with `actions` has besides its calls. */
export interface ActionClient<Actions, Calls> {
  /**
   * Runs the due actions of one name, until `signal` aborts or the client closes. It waits out outages and deploys.
   *
   * The handler may return a command, such as `["confirm", id]`, which then takes effect once. If it throws, the action
   * is tried again later, unless the error is a `Refusal`.
   */
  work<Name extends Names<Actions>>(
    name: Name,
    handler: (
      argument: ActionArgument<Actions[Name]>,
      attempt: RunningAttempt,
    ) => ActionResult<Calls> | void | Promise<ActionResult<Calls> | void>,
    options?: WorkOptions,
  ): Promise<void>;
}
