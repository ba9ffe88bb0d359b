import type { Answer, Arguments, Names } from "../../machine/definition.ts";
import type { CallOptions, WatchOptions } from "../api/options.ts";
import type { FailureKind, GetOutcome, ProposeOutcome } from "../api/outcomes.ts";

/** The options of `connect` and `machine`, or of one of their calls. */
export interface MachineOptions extends CallOptions {
  /**
   * The version of the machine for which the argument was written, and the answer is expected. A server that forwards
   * the call of a web page passes the page's version.
   */
  readonly version?: number | undefined;
}

/** The options of `connect` and `machine` that a single call cannot change. */
export interface ConnectionOptions extends MachineOptions {
  /**
   * Whether the commands of one turn of the event loop are sent together, which is faster. They then share a revision,
   * so watches and archives get only their last write of each item, and a later write may overtake them. The default
   * is `true` for `connect`, and `false` for `machine`.
   */
  readonly batchCommands?: boolean | undefined;
}

/** The options of a query. */
export interface QueryOptions extends MachineOptions {
  /**
   * The `token` of a command. The query then sees that command and all before it, but may miss later ones. In return,
   * any node that has applied the command answers without asking its peers. An embedded node runs such a query at once,
   * without a time limit. Another cluster's token is refused as a wrong `argument`.
   */
  readonly atLeast?: string | null | undefined;
}

/** The type of a class returned by `machine` or `defineMachine`. */
export interface MachineType {
  /** Its commands and queries. */
  readonly definition: { readonly commands: object; readonly queries?: object };
}

/** A proposal outcome with the command's parsed result. `unknown` has no `kind`, because it may have succeeded. */
export type CommandOutcome<Result, Failure = { readonly kind?: FailureKind }, Success = unknown> =
  | Extract<ProposeOutcome, { outcome: "chosen" }> & { readonly answer: Result } & Success
  | Extract<ProposeOutcome, { outcome: "not_chosen" }> & Failure
  | Extract<ProposeOutcome, { outcome: "unknown" }> & { readonly kind?: undefined; readonly data?: undefined };

/** A read outcome with the query's parsed result. */
export type QueryOutcome<Result, Failure = { readonly kind?: FailureKind }> =
  | Extract<GetOutcome, { outcome: "value" }> & { readonly answer: Result }
  | Exclude<GetOutcome, { outcome: "value" }> & Failure & { readonly data?: unknown };

/** The basic calls of a {@link MachineProxy}. Programs may implement it, as in a test double, so it never grows. */
export interface MachineClient<Machine extends MachineType> {
  /** Runs a command. */
  do<Name extends Names<Machine["definition"]["commands"]>>(
    name: Name,
    ...argument: Arguments<Machine["definition"]["commands"][Name]>
  ): Promise<CommandOutcome<Answer<Machine["definition"]["commands"][Name]>>>;
  /** Runs a query. */
  ask<Name extends Names<NonNullable<Machine["definition"]["queries"]>>>(
    name: Name,
    ...argument: Arguments<NonNullable<Machine["definition"]["queries"]>[Name]>
  ): Promise<QueryOutcome<Answer<NonNullable<Machine["definition"]["queries"]>[Name]>>>;
}

/** A typed proxy for the cluster's state machine. `PaxosClient.machine` has an example. */
export interface MachineProxy<Machine extends MachineType> extends MachineClient<Machine> {
  /**
   * Runs a command. If the machine has `idempotencyTtlMs`, a repeat with the same `idempotencyKey` gets the first
   * answer, and does not run. Pass `undefined` before the options if the command has no argument. The `token` of a
   * chosen command is for {@link QueryOptions.atLeast}.
   */
  do<Name extends Names<Machine["definition"]["commands"]>>(
    name: Name,
    ...argument: Arguments<Machine["definition"]["commands"][Name]> | [
      argument: Arguments<Machine["definition"]["commands"][Name]>[0],
      options: MachineOptions & { readonly idempotencyKey?: string | null | undefined },
    ]
  ): Promise<
    CommandOutcome<
      Answer<Machine["definition"]["commands"][Name]>,
      { readonly kind: FailureKind },
      { readonly token: string }
    >
  >;
  /** Runs a query. */
  ask<Name extends Names<NonNullable<Machine["definition"]["queries"]>>>(
    name: Name,
    ...argument: Arguments<NonNullable<Machine["definition"]["queries"]>[Name]> | [
      argument: Arguments<NonNullable<Machine["definition"]["queries"]>[Name]>[0],
      options: QueryOptions,
    ]
  ): Promise<QueryOutcome<Answer<NonNullable<Machine["definition"]["queries"]>[Name]>, { readonly kind: FailureKind }>>;
  /**
   * Yields a query's answer, and each changed answer after it. It may skip answers, but never goes back in time, and
   * always reaches the latest. It waits out failovers and deploys, and ends with `signal`, with `close`, or when you
   * leave the loop. Pass `undefined` before the options if the query has no argument.
   *
   * @throws {WatchRefusedError} If the query fails, or after `maxOutageMs` without a quorum.
   */
  watch<Name extends Names<NonNullable<Machine["definition"]["queries"]>>>(
    name: Name,
    ...argument: Arguments<NonNullable<Machine["definition"]["queries"]>[Name]> | [
      argument: Arguments<NonNullable<Machine["definition"]["queries"]>[Name]>[0],
      options: Pick<WatchOptions & MachineOptions, "signal" | "version">,
    ]
  ): AsyncGenerator<Answer<NonNullable<Machine["definition"]["queries"]>[Name]>, void, void>;
}
