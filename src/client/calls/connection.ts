// The calls of `client.connect`. `machine_connection.ts` implements them.
import type { Answer, Arguments, Names } from "../../machine/define/definition.ts";
import type { ActionClient } from "../actions/types.ts";
import type { CallOptions, WatchOptions } from "../api/options.ts";

/** The options of `connect`, or of one of its calls. */
export interface MachineOptions extends CallOptions {
  /**
   * The version of the machine for which the argument was written, and the answer is expected. A server that forwards
   * the call of a web page passes the page's version.
   */
  readonly version?: number | undefined;
}

/** The options of a query. */
export interface QueryOptions extends MachineOptions {
  /**
   * The `token` of a connection. The query then sees its commands and all before them, but may miss later ones. In
   * return, any node that has applied those commands answers without asking its peers. Another
   * cluster's token is refused as a wrong `argument`.
   */
  readonly atLeast?: string | null | undefined;
}

/** The type of a class returned by `machine`. */
export interface MachineType {
  /** Its commands and queries. */
  readonly definition: { readonly commands: object; readonly queries?: object };
}

/** The calls of a state machine, bound to its version. `PaxosClient.connect` has an example. */
export interface Connection<Machine extends MachineType> {
  /**
   * Runs a command after the earlier ones of this connection, and returns its answer. A repeat with the same
   * `idempotencyKey` gets the first answer, and does not run. Pass `undefined` before the options if the command has no
   * argument.
   *
   * @throws {CallError} If the command fails, or its outcome is unknown.
   */
  do<Name extends Names<Machine["definition"]["commands"]>>(
    name: Name,
    ...argument: Arguments<Machine["definition"]["commands"][Name]> | [
      argument: Arguments<Machine["definition"]["commands"][Name]>[0],
      options: MachineOptions & { readonly idempotencyKey?: string | null | undefined },
    ]
  ): Promise<Answer<Machine["definition"]["commands"][Name]>>;
  /**
   * Runs a query, and returns its answer.
   *
   * @throws {CallError} If the query fails, or has no answer in time.
   */
  ask<Name extends Names<NonNullable<Machine["definition"]["queries"]>>>(
    name: Name,
    ...argument: Arguments<NonNullable<Machine["definition"]["queries"]>[Name]> | [
      argument: Arguments<NonNullable<Machine["definition"]["queries"]>[Name]>[0],
      options: QueryOptions,
    ]
  ): Promise<Answer<NonNullable<Machine["definition"]["queries"]>[Name]>>;
  /**
   * A token that covers every command that has succeeded through this connection; `undefined` before the first. Pass it
   * to a query as {@link QueryOptions.atLeast}, in this process or another.
   */
  readonly token: string | undefined;
  /**
   * Yields a query's answer, and each changed answer after it. It may skip answers, but never goes back in time, and
   * always reaches the latest. It waits out failovers and deploys, and ends with `signal`, with `close`, or when you
   * leave the loop. Pass `undefined` before the options if the query has no argument.
   *
   * @throws {CallError} If the query fails, or after `maxOutageMs` without a quorum.
   */
  watch<Name extends Names<NonNullable<Machine["definition"]["queries"]>>>(
    name: Name,
    ...argument: Arguments<NonNullable<Machine["definition"]["queries"]>[Name]> | [
      argument: Arguments<NonNullable<Machine["definition"]["queries"]>[Name]>[0],
      options: Pick<WatchOptions & MachineOptions, "signal" | "version">,
    ]
  ): AsyncGenerator<Answer<NonNullable<Machine["definition"]["queries"]>[Name]>, void, void>;
  /** Runs the due actions of one name: see {@link ActionClient.work}. */
  readonly work: ActionClient<
    Machine["definition"] extends { readonly actions?: infer Actions } ? Actions : unknown,
    Machine["definition"]["commands"]
  >["work"];
  /** Lists, cancels and retries timers and actions. */
  readonly timers: TimerCalls;
}

/** A timer or an action. */
export interface ListedTimer {
  /** Its ID. */
  readonly id: string;
  /** `pending` is not due yet, and `waiting` is due. Only an action can be `running` or `held`. */
  readonly state: "pending" | "waiting" | "running" | "held" | "failed";
  /** Set for a timer that a restore has held. It runs, but what it schedules is held. */
  readonly held?: true;
  /** When it is due, in milliseconds since 1970. */
  readonly at: number;
  /** Its name and argument, and perhaps a version. */
  readonly call: readonly unknown[];
  /** When it has failed. */
  readonly failed_at?: number;
  /** Why it has failed, or why an action's last attempt has. */
  readonly error?: string;
  /** Set for an action. */
  readonly action?: true;
  /** How many attempts an action has used. */
  readonly attempt?: number;
  /** How many attempts an action may use. */
  readonly attempts?: number;
}

/** Selects the timers and actions that match all given fields. */
export interface TimerSelection {
  /** Only this one. */
  readonly id?: string;
  /** Only the timers of this command, or the actions of this name. */
  readonly name?: string;
  /** Only those in this state. */
  readonly state?: ListedTimer["state"] | "all";
}

/**
 * The calls for timers and actions. Each makes one request for each page, with its own `timeoutMs`. If one throws a
 * {@link CallError}, the earlier pages have taken effect.
 */
export interface TimerCalls {
  /**
   * Returns the selected timers and actions; by default, all. With `kind: "action"` and a `state`, it does not pass the
   * others, and sorts by name and time.
   */
  list(
    selection?: TimerSelection & { readonly kind?: "timer" | "action" },
    options?: CallOptions,
  ): Promise<ListedTimer[]>;
  /** Cancels them, and returns their number. It needs `id` or `state`. */
  cancel(selection: TimerSelection, options?: CallOptions): Promise<number>;
  /**
   * Makes failed ones due again. `as` names a command or action to run instead, also for those that have not failed.
   * `skipped` has some of the actions whose arguments it could not convert.
   */
  retry(
    selection: TimerSelection & { readonly as?: string },
    options?: CallOptions,
  ): Promise<{ retried: number; skipped: { id: string; reason: string }[] }>;
}
