// A call travels and is stored as text: `["add",{"item":"chair"}]`, a list of those, or a bare name. This file tells
// calls from other writes and reads, and takes their text apart for nodes and clients.
import type { BatchCall, CommandCall, Invocation } from "../../store/operations.ts";
import type { ClientUpdate } from "../../protocol/requests.ts";
import { tryParse } from "../../common/json.ts";
import { findNonJson, TOO_LARGE } from "../../common/json_check.ts";

/** Returns whether a machine takes a client's update as a command. */
export function isCommand({ key, steps }: Pick<ClientUpdate, "key" | "steps">): boolean {
  return !key && steps === undefined;
}

/** Removes an `undefined` argument, which stands for none. JSON would make it `null`, which no default replaces. */
export function withoutUndefined(call: readonly unknown[]): readonly unknown[] {
  return call.length === 2 && call[1] === undefined ? [call[0]] : call;
}

/** Returns why a call cannot carry an argument; `null` if it can, as far as that shows without encoding it. */
export function argumentError(
  argument: unknown,
  maxBytes: number,
): Readonly<{ reason: string; cause: "refused" | "too_large" }> | null {
  const part = findNonJson(argument, maxBytes);
  if (part === null) return null;
  if (part !== TOO_LARGE) return { reason: `the argument contains ${part}: use only plain JSON`, cause: "refused" };
  const reason = `the argument takes more than ${maxBytes} bytes as JSON, which is the limit: split it`;
  return { reason, cause: "too_large" };
}

/** Returns whether a machine takes a read of this key as a query. */
export function isQuery(key: string): boolean {
  return key.startsWith('["') || /^\[\s*"/.test(key);
}

/**
 * A `timer` and `maintenance` are commands without a client. An `index` or `migration` is no call, but runs the user's
 * code, so its time is measured in the same way.
 */
type CallKind = "command" | "timer" | "maintenance" | "query" | "migration" | "index";

/** Returns the `value` of an update with a `batch`. Nodes of 0.9 need a new `id` once they have cut a batch short. */
export function batchCommand(id: string): string {
  return `[".batch","${id}"]`;
}

/**
 * Matches the start of a call. It captures the second bracket of a list of calls, and the first name with its quotes.
 */
const HEAD = /^\s*\[\s*(\[\s*)?("[^"\\]*(?:\\.[^"\\]*)*")/;

/**
 * Only the last parsed call keeps its JSON. A node holds many updates, and limits them by their text, but parsed JSON
 * can take twenty times as much memory.
 */
let lastParsed: Readonly<{ call: Call; json: unknown }> | undefined;

/** The built-in calls whose result has the cursor `after` while rows are left. */
const PAGED = { query: [".timers"], command: [".timers.cancel", ".timers.retry"] };

/** If `take` returns `true`, the answer of a query is not encoded. */
export interface AnswerTaker {
  take(answer: unknown): boolean;
}

export interface AnswerOptions {
  readonly taker?: AnswerTaker | undefined;
  /** Whether the answer must fit in a message. */
  readonly isLimited?: boolean;
}

/**
 * A command or query. Its name and version are read at once. Its argument may be long, and is parsed on demand. The
 * text may be anything, because only the machine decides whether a call is valid.
 *
 * @internal
 */
export class Call {
  /** The first name, or the whole text if the text does not begin with a bracket and a quoted name. */
  readonly name: string;
  /** A `reserved` call is a single one whose name starts with a dot, as that of a built-in call does. */
  readonly form: "single" | "reserved" | "list" | "bare";
  /** The versions of the machine for which the call is meant; `null` if it is meant for any. */
  readonly binding: Binding | null;
  /** The text without the binding. */
  readonly unbound: string;
  /** Set if a query's caller can use the answer as an object. */
  taker: AnswerTaker | undefined;
  /** Set for a query of a client. A machine without a cluster has no limit on its answer. */
  isLimited = false;

  /** `token` is the name of the HTTP token that has sent the call. */
  constructor(
    readonly kind: CallKind,
    readonly text: string,
    readonly token?: string,
    readonly idempotencyKey?: string,
  ) {
    const suffix = suffixOf(text);
    this.binding = suffix && suffix.binding;
    this.unbound = suffix === null ? text : text.slice(0, 1 - suffix.text.length);
    // Every replica parses every command, so the usual spelling of a name avoids the slower `HEAD`.
    const plain = text.startsWith('["') ? text.slice(2, Math.max(text.indexOf('"', 2), 2)) : "";
    if (plain !== "" && !plain.includes("\\")) {
      this.name = plain;
      this.form = plain[0] === "." ? "reserved" : "single";
      return;
    }
    const [, list, quoted] = HEAD.exec(text) ?? [];
    this.name = quoted === undefined ? text : String(tryParse(quoted));
    this.form = quoted === undefined ? "bare" : list ? "list" : quoted[1] === "." ? "reserved" : "single";
  }

  /** The parsed text; `null` if it is not JSON. It is shared, so it must not be changed or reach the user's code. */
  get json(): unknown {
    if (lastParsed?.call !== this) lastParsed = { call: this, json: tryParse(this.unbound) };
    return lastParsed.json;
  }

  /** Whether the text is well-formed, and has one name with at most one argument. */
  get isSingle(): boolean {
    return (this.form === "single" || this.form === "reserved") && (this.json as unknown[] | null)?.length! <= 2;
  }

  get argument(): unknown {
    return this.parts[0]![1];
  }

  /** The name and argument of each call in the text. Text that is no JSON array counts as a bare name. */
  get parts(): readonly (readonly unknown[])[] {
    const { json } = this;
    if (!Array.isArray(json)) return [[this.text]];
    return json.length > 0 && json.every(Array.isArray) ? json : [json];
  }

  get names(): readonly string[] {
    return this.parts.map(([name]) => typeof name === "string" ? name : "(invalid)");
  }
}

const CALLS = new WeakMap<Invocation, Call>();

/**
 * Parses a call once, however many parts of the node ask. A batch is scheduled and routed as its first command.
 */
export function callOf(invocation: Invocation): Call {
  if (invocation instanceof BatchedCommand) return invocation.parsed;
  let call = CALLS.get(invocation);
  if (call !== undefined) return call;
  if (invocation.kind === "batch") call = new Call("command", invocation.commands[0]?.[0] ?? "", invocation.token);
  else if (invocation.kind !== "command") call = new Call(invocation.kind, invocation.text);
  else call = new Call("command", invocation.text, invocation.token, invocation.idempotencyKey);
  CALLS.set(invocation, call);
  return call;
}

/** A command of a batch. It holds its `Call` itself, because adding to a `WeakMap` takes longer than parsing. */
class BatchedCommand {
  readonly kind = "command";
  readonly #parsed: Call;

  constructor(
    readonly session: CommandCall["session"],
    readonly text: string,
    readonly token: string | undefined,
    readonly idempotencyKey: string | undefined,
  ) {
    this.#parsed = new Call("command", text, token, idempotencyKey);
  }

  /** A getter, so that a copy with another text does not inherit it. */
  get parsed(): Call {
    return this.#parsed;
  }
}

/** Returns the commands of a batch as calls of their own. */
export function commandsOf({ commands, session, token }: BatchCall): CommandCall[] {
  return commands.map(([text, key]) => new BatchedCommand(session, text, token, key) as CommandCall);
}

/** Returns a query as errors quote it. Text that is not JSON stays as it is, to show the mistake. */
export function withoutArgument(query: string): string {
  const { json } = new Call("query", query);
  return Array.isArray(json) && typeof json[0] === "string" ? JSON.stringify([json[0]]) : query;
}

/**
 * Returns the call that gets the next page of a machine's built-in call; `null` if `result` is the last page, or
 * if `text` is no call with pages.
 */
export function nextPageCall(kind: keyof typeof PAGED, text: string | null, result: string | null): string | null {
  const call = new Call(kind, text ?? "");
  if (result === null || !PAGED[kind].includes(call.name) || call.binding !== null || !call.isSingle) return null;
  const { after } = Object(tryParse(result));
  const options = call.argument as { after?: unknown } | undefined;
  return after === undefined || after === options?.after ? null : JSON.stringify([call.name, { ...options, after }]);
}

/** The `version` for which a call was written, and the version `since` which it has meant the same. */
export type Binding = Readonly<{ since: number; version: number }>;

/** JSON cannot end like this, so no argument can be mistaken for a binding. */
const BINDING = /\]@(?:([1-9]\d{0,15})-)?([1-9]\d{0,15})$/;
const MAX_BINDING_LENGTH = 40;

/** Nearly all calls have the same binding. */
let lastSuffix: Readonly<{ text: string; binding: Binding }> | null = null;

function suffixOf(call: string): typeof lastSuffix {
  if (call.endsWith("]")) return null;
  if (lastSuffix !== null && call.endsWith(lastSuffix.text)) return lastSuffix;
  const [text, since, version] = BINDING.exec(call.slice(-MAX_BINDING_LENGTH)) ?? [];
  if (text === undefined) return null;
  const binding = { since: Number(since ?? version), version: Number(version) };
  // A slice of the call would keep all of it in memory.
  return lastSuffix = { text: [...text].join(""), binding };
}

/** The binding is part of the text, as in `["add",1]@2-3`, so it passes through every relay, queue and cache. */
export function bind(call: string, { since, version }: Binding): string {
  return `${call}@${since === version ? "" : `${since}-`}${version}`;
}
