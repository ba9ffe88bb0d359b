// The public types of actions.
import type { Arguments, Names } from "../define/definition.ts";
import type { StandardSchema } from "../define/schema.ts";

/** What an action takes, and how it is retried. It keeps the retry options with which it was scheduled. */
export interface ActionOptions<Argument = unknown> {
  /**
   * A Standard Schema for the argument, from which its type is inferred. It only checks: its defaults and
   * transformations are never applied.
   */
  readonly argument?: StandardSchema<unknown, Argument>;
  /** The maximum number of attempts. The default is 20, which last for about six hours. */
  readonly attempts?: number | undefined;
  /** The longest pause after the first failed attempt. It doubles each time, up to an hour. The default is 1,000. */
  readonly retryMs?: number | undefined;
  /** Stands in for the handler in `paxos sim`, and returns its command. By default, simulated workers return none. */
  sample?(random: () => number, argument: Argument): readonly [name: string, argument?: unknown] | void;
}

/** What `action` returns. */
export interface ActionDeclaration<Argument> {
  /** Exists only for the compiler. */
  readonly type?: { readonly argument: Argument };
}

/** The type of an action's argument. */
export type ActionArgument<Declaration> = Declaration extends ActionDeclaration<infer Argument> ? Argument : unknown;

/** A call of one of these commands, which records the result of an action. */
export type ActionResult<Calls> = { [Name in Names<Calls>]: readonly [Name, ...Arguments<Calls[Name]>] }[Names<Calls>];

/** One attempt to run an action. */
export interface Attempt {
  /** A UUID that all attempts share, and restores keep. Give it to the other service as an idempotency key. */
  readonly id: string;
  /** The number of this attempt, from 1. */
  readonly attempt: number;
  /** The number of the last one. */
  readonly attempts: number;
}

/** An action that a test has taken with `claimActions`. */
export interface ClaimedAction<Argument, Calls> extends Attempt {
  /** What the command has passed to `schedule`. */
  readonly argument: Argument;
  /** Ends the action, and runs the command. Returns `false`, and does neither, if the claim is lost. */
  finish(command?: ActionResult<Calls>): boolean;
  /** Ends the attempt as if the handler had thrown this error. Returns `false` if the claim is lost. */
  fail(error?: unknown): boolean;
}
