// `client.connect`: a layer over the machine's proxy that returns answers, and throws failures.
import type { Answer, Arguments, Names } from "../../machine/definition.ts";
import { ReportedError } from "../../system/platform/errors.ts";
import type { ActionClient } from "../actions/types.ts";
import type { CallOptions } from "../api/options.ts";
import { FAILED_READ, type FailureKind, WatchRefusedError } from "../api/outcomes.ts";
import {
  type CommandOutcome,
  type MachineOptions,
  type MachineProxy,
  type MachineType,
  type QueryOptions,
  type QueryOutcome,
  versionError,
  versionOf,
} from "./machine_proxy.ts";

/**
 * Why a call has thrown: a {@link FailureKind}, or one of two more. `forbidden`: the client's token is invalid, or
 * lacks the right. `unknown`: the command may have taken effect, or may do so later.
 */
export type CallErrorKind = FailureKind | "forbidden" | "unknown";

const STATUS = {
  "argument": 400,
  "forbidden": 403,
  "refusal": 409,
  "bug": 500,
  "unavailable": 503,
  "unknown": 504,
} as const;

/**
 * The messages of the kinds whose reasons may name nodes, addresses and tokens. Fastify sends the message of any
 * uncaught error to the user.
 */
const PUBLIC_TEXTS: Readonly<Partial<Record<CallErrorKind, string>>> = {
  "forbidden": "is forbidden: check the client's token and its rights",
  "bug": "has failed because of a bug: see the log",
  "unavailable": "is unavailable: try again later",
  "unknown": "may or may not have taken effect: check that, or repeat it with the same idempotency key",
};

/** What a node puts before the message that a query has thrown. A command's message has no such text. */
const QUERY_PREAMBLE = /^the state machine cannot read "(?:[^"\\]|\\.)*": /;

/**
 * Thrown by the calls of a {@link Connection}. Unless its kind is `unknown`, the call has changed nothing.
 *
 * Only a `refusal` or a wrong `argument` has its reason in `message`. Other reasons may reveal details of the cluster,
 * so they are only in `cause` and `stack`. As JSON, the error has just `kind`, `message` and `data`.
 *
 * ```ts
 * import { CallError } from "@paxos/paxos/client";
 * import { collection, machine, Refusal } from "@paxos/paxos/machine";
 * import { runNode } from "@paxos/paxos/server";
 *
 * const Seats = machine({
 *   name: "seats",
 *   collections: { sold: collection<string, true>() },
 *   commands: {
 *     buy({ sold }, seat: string) {
 *       if (sold.get(seat)) throw new Refusal({ seat }, "sold out");
 *       sold.set(seat, true);
 *     },
 *   },
 * });
 * await using node = await runNode({ machine: Seats });
 * const seats = node.client.connect(Seats);
 *
 * await seats.do("buy", "A1");
 * try {
 *   await seats.do("buy", "A1");
 * } catch (error) {
 *   if (!(error instanceof CallError)) throw error;
 *   const response = Response.json(error, { status: error.status });
 *   console.log(response.status); // 409
 *   console.log(await response.text()); // {"kind":"refusal","message":"sold out","data":{"seat":"A1"}}
 * }
 * ```
 */
export class CallError extends ReportedError {
  /** Why the call has failed. */
  readonly kind: CallErrorKind;
  /**
   * The HTTP status. `argument`: 400, but 413 for a command that is too large, and 422 for a reused idempotency key.
   * `forbidden`: 403. `refusal`: 409. `bug`: 500. `unavailable`: 503, but 507 for a full store. `unknown`: 504.
   */
  readonly status: 400 | 403 | 409 | 413 | 422 | 500 | 503 | 504 | 507;
  /** The data of the `Refusal` that the state machine has thrown, if it has thrown one. */
  readonly data: unknown;
  /** The outcome of the call, with its `reason`. Only an error that a test double has created lacks it. */
  declare readonly cause?: Exclude<CommandOutcome<never> | QueryOutcome<never>, { outcome: "chosen" | "value" }>;

  /** Creates an error, as a test double may need to. */
  constructor(kind: CallErrorKind, message: string, { data, cause }: Partial<Pick<CallError, "data" | "cause">> = {}) {
    super(message, cause && { cause });
    this.kind = kind;
    this.status = statusOf(kind, cause);
    this.data = data;
  }

  /** Returns the fields that are meant for the caller. */
  toJSON(): Pick<CallError, "kind" | "message" | "data"> {
    return { kind: this.kind, message: this.message, data: this.data };
  }
}

/** The calls of a state machine, bound to its version. `PaxosClient.connect` has an example. */
export interface Connection<Machine extends MachineType> {
  /**
   * Runs a command, and returns its answer. A repeat with the same `idempotencyKey` gets the first answer, and does not
   * run. Pass `undefined` before the options if the command has no argument.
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
   * leave the loop.
   *
   * @throws {CallError} If the query fails, or after `maxOutageMs` without a quorum.
   */
  readonly watch: MachineProxy<Machine>["watch"];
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
   * others, and sorts by name and time. `kind` needs nodes of 0.9.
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

type Failure = NonNullable<CallError["cause"]>;
type Call = (name: string, ...given: unknown[]) => Promise<unknown>;

/** A proxy, without the types of its machine. */
export interface UntypedProxy {
  do(
    name: string,
    ...given: unknown[]
  ): Promise<CommandOutcome<unknown, { readonly kind?: FailureKind }, { readonly token: string }>>;
  ask(name: string, ...given: unknown[]): Promise<QueryOutcome<unknown>>;
  watch(name: string, argument: unknown, options?: object): AsyncIterable<unknown>;
  readonly work: unknown;
}

/** Throws unless the calls will be bound. `definition` is absent if the caller has only the machine's type. */
export function requireVersion(definition: object | undefined, { version = versionOf(definition) }: MachineOptions) {
  const advice = definition === undefined
    ? "pass the machine, as in connect(Shop), or its version, as in connect<typeof Shop>({ version: 1 })"
    : "this machine has none, so define it with machine(), or call it through client.machine";
  const mistake = version === undefined ? `connect needs the version of the calls: ${advice}` : versionError(version);
  if (mistake !== null) throw new TypeError(mistake);
}

export function createConnection<Machine extends MachineType>(proxy: UntypedProxy): Connection<Machine> {
  let token: string | undefined;
  const run: Call = async (name, ...given) => {
    const outcome = await proxy.do(name, ...given);
    if (outcome.outcome === "chosen") token = laterToken(token, outcome.token);
    return answerOf(name, outcome);
  };
  const ask: Call = async (name, ...given) => answerOf(name, await proxy.ask(name, ...given));
  const watch = (name: string, argument?: unknown, options?: object) => answersOf(proxy, name, argument, options);
  return {
    ...{ do: run, ask, watch, work: proxy.work, timers: timerCalls(run, ask) },
    get token() {
      return token;
    },
  } as Connection<Machine>;
}

/** Outcomes may arrive out of order. A token of another cluster is later, because the client has moved there. */
function laterToken(known: string | undefined, token: string): string {
  const [knownCluster, knownInstance] = known?.split(".") ?? [];
  const [cluster, instance] = token.split(".");
  return cluster === knownCluster && Number(knownInstance) > Number(instance) ? known! : token;
}

function answerOf(name: string, outcome: CommandOutcome<unknown> | QueryOutcome<unknown>): unknown {
  if (outcome.outcome === "chosen" || outcome.outcome === "value") return outcome.answer;
  throw errorOf(name, outcome);
}

async function* answersOf(proxy: UntypedProxy, name: string, argument: unknown, options?: MachineOptions) {
  // The version may come from a web page, so an invalid one is the caller's mistake, as in `do` and `ask`.
  const reason = versionError(options?.version);
  if (reason !== null) throw errorOf(name, { outcome: "refused", reason, kind: "argument" });
  try {
    yield* proxy.watch(name, argument, options);
  } catch (error) {
    if (!(error instanceof WatchRefusedError)) throw error;
    const { kind = "unavailable", message } = error;
    throw errorOf(name, { outcome: "refused", reason: message, ...Reflect.get(error, FAILED_READ), kind });
  }
}

function errorOf(name: string, failure: Failure): CallError {
  // Only a command that may have taken effect has no kind.
  const kind = "denied" in failure ? "forbidden" : failure.kind ?? "unknown";
  const text = PUBLIC_TEXTS[kind];
  const message = text === undefined
    ? failure.reason.replace(QUERY_PREAMBLE, "")
    : `the call ${JSON.stringify(name)} ${text}`;
  const error = new CallError(kind, message, { data: failure.data, cause: failure });
  // Express and Koa log only the stack.
  if (text !== undefined) error.stack += `\nReason: ${failure.reason}`;
  return error;
}

/** The special cases are those of the nodes' HTTP routes. */
function statusOf(kind: CallErrorKind, failure: Failure | undefined): CallError["status"] {
  if (failure?.outcome !== "not_chosen") return STATUS[kind];
  if (failure.code === "key_reused" || failure.code === "key_answered") return 422;
  if (failure.cause === "too_large" && kind === "argument") return 413;
  return failure.cause === "no_room" ? 507 : STATUS[kind];
}

function timerCalls(run: Call, ask: Call): TimerCalls {
  return {
    async list(selection = {}, options) {
      const pages = await pagesOf<{ timers: ListedTimer[] }>(ask, ".timers", selection, options);
      return pages.flatMap((page) => page.timers);
    },
    async cancel(selection, options) {
      const pages = await pagesOf<{ cancelled: number }>(run, ".timers.cancel", keepUndefined(selection), options);
      return pages.reduce((sum, page) => sum + page.cancelled, 0);
    },
    async retry(selection, options) {
      type Page = Awaited<ReturnType<TimerCalls["retry"]>>;
      const pages = await pagesOf<Page>(run, ".timers.retry", keepUndefined(selection), options);
      const retried = pages.reduce((sum, page) => sum + page.retried, 0);
      return { retried, skipped: pages.flatMap((page) => page.skipped ?? []) };
    },
  };
}

/** JSON would drop a field that is `undefined`, which selects more timers than were meant. A node refuses `null`. */
function keepUndefined(selection: object = {}): object {
  return Object.fromEntries(Object.entries(selection).map(([field, value]) => [field, value ?? null]));
}

async function pagesOf<Page>(call: Call, name: string, selection: object, options?: CallOptions): Promise<Page[]> {
  const pages: (Page & { after?: string })[] = [];
  do {
    pages.push(await call(name, { ...selection, after: pages.at(-1)?.after }, options) as typeof pages[0]);
  } while (pages.at(-1)!.after !== undefined);
  return pages;
}
