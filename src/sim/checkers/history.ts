/**
 * The requests and answers of clients, as plain data. Checkers use this to judge a run from outside.
 *
 * @module
 */

/** A value that clients read and write; `null` before the first one. */
export type RegisterValue = string | null;

/** What every request contains. */
export interface KeyedOperation {
  /** The key. Omit it for the default key. */
  readonly key?: string;
}

/** A request to set the value. */
export interface WriteOperation extends KeyedOperation {
  /** The kind of request. */
  readonly type: "write";
  /** The new value. */
  readonly value: string;
}

/** A request to read the value. */
export interface ReadOperation extends KeyedOperation {
  /** The kind of request. */
  readonly type: "read";
}

/** A request to set the value if the current value is `expected`. */
export interface CompareAndSetOperation extends KeyedOperation {
  /** The kind of request. */
  readonly type: "compareAndSet";
  /** The condition. `null` means that no value was chosen yet. */
  readonly expected: RegisterValue;
  /** The new value. */
  readonly value: string;
}

/** Any request. */
export type ClientOperation = WriteOperation | ReadOperation | CompareAndSetOperation;

/** The update was applied. */
interface ChosenOutcome {
  /** The kind of outcome. */
  readonly type: "chosen";
  /** The instance of the update, if it is known. */
  readonly instanceNumber?: number | null;
}

/**
 * The update was not and will not be applied. For a compare-and-set this means that the condition did not hold. Leave
 * out updates that were refused for another reason.
 */
interface NotChosenOutcome {
  /** The kind of outcome. */
  readonly type: "not_chosen";
}

/** The result of a read. */
interface ReadOutcome {
  /** The kind of outcome. */
  readonly type: "ok";
  /** The value. */
  readonly value: RegisterValue;
  /** The instance that decided the value, if it is known. */
  readonly instanceNumber?: number | null;
}

/** There was no answer. An update may be applied at any later time, or never. */
interface UnknownOutcome {
  /** The kind of outcome. */
  readonly type: "unknown";
}

/** Any outcome. */
export type OperationOutcome = ChosenOutcome | NotChosenOutcome | ReadOutcome | UnknownOutcome;

/**
 * An operation of a client. Both times use the same scale for all clients. Event numbers are better than milliseconds,
 * because operations with equal times count as concurrent.
 */
export interface RecordedOperation {
  /** The client's number, used only in reports. */
  readonly client: number;
  /** The time of the request. */
  readonly call: number;
  /** The time of the answer, or when the client gave up; `null` if it is still waiting. */
  readonly return: number | null;
  /** The request. */
  readonly operation: ClientOperation;
  /** The outcome. It is `unknown` as long as `return` is `null`. */
  readonly outcome: OperationOutcome;
}

/** All operations of a run, in any order. */
export type History = readonly RecordedOperation[];

/** Describes an operation with its times, such as `client 2 [30, 41] write "x": chosen`. */
export function describeOperation({ client, call, return: end, operation, outcome }: RecordedOperation): string {
  const request = operation.type === "read"
    ? "read"
    : operation.type === "write"
    ? `write ${describeValue(operation.value)}`
    : `compare-and-set ${describeValue(operation.expected)} to ${describeValue(operation.value)}`;
  const response = outcome.type === "ok" ? describeValue(outcome.value) : outcome.type.replace("_", " ");
  const instance = "instanceNumber" in outcome ? outcome.instanceNumber ?? null : null;
  const where = instance === null ? "" : ` (instance ${instance})`;
  const named = operation.key === undefined ? "" : ` under ${describeValue(operation.key)}`;
  return `client ${client} [${call}, ${end ?? "..."}] ${request}${named}: ${response}${where}`;
}

function describeValue(value: RegisterValue): string {
  return value === null ? "no value" : JSON.stringify(value);
}
