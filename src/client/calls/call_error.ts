import { ReportedError } from "../../system/platform/errors.ts";
import type { FailureKind, GetOutcome, ProposeOutcome } from "../api/outcomes.ts";

/**
 * Why a call has thrown: a {@link FailureKind}, or one of two more. `forbidden`: the client's token is invalid, or
 * lacks the right. `unknown`: the command may have taken effect, or may do so later.
 */
export type CallErrorKind = FailureKind | "forbidden" | "unknown";

/** The outcome of a failed call. A command that may have taken effect has no `kind`. */
export type CallFailure =
  & Exclude<ProposeOutcome | GetOutcome, { outcome: "chosen" | "value" }>
  & { readonly kind?: FailureKind; readonly data?: unknown };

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
const CLOSED_TEXT = "is unavailable, because its client is closed";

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
 * await using node = await runNode({ machine: Seats, temporary: true });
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
  declare readonly cause?: CallFailure;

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

/** Returns the error for a failed call of this name. `isClosed` says that its client is, so that no retry can help. */
export function callErrorOf(name: string, failure: CallFailure, isClosed = false): CallError {
  const kind = "denied" in failure ? "forbidden" : failure.kind ?? "unknown";
  const text = isClosed && kind === "unavailable" ? CLOSED_TEXT : PUBLIC_TEXTS[kind];
  const message = text === undefined
    ? failure.reason.replace(QUERY_PREAMBLE, "")
    : `the call ${JSON.stringify(name)} ${text}`;
  const error = new CallError(kind, message, { data: failure.data, cause: failure });
  // Express and Koa log only the stack.
  if (text !== undefined) error.stack += `\nReason: ${failure.reason}`;
  return error;
}

/** The special cases are those of the nodes' HTTP routes. */
function statusOf(kind: CallErrorKind, failure: CallFailure | undefined): CallError["status"] {
  if (failure?.outcome !== "not_chosen") return STATUS[kind];
  if (failure.code === "key_reused" || failure.code === "key_answered") return 422;
  if (failure.cause === "too_large" && kind === "argument") return 413;
  return failure.cause === "no_room" ? 507 : STATUS[kind];
}
