import { withTimeLeft } from "../api/on_behalf.ts";
import type { Answer, Arguments, Names } from "../../machine/definition.ts";
import { type CallOptions, DEFAULT_TIMEOUT_MS, type GetOptions, type WatchOptions } from "../api/options.ts";
import type { FailureKind, GetOutcome, ProposeOutcome } from "../api/outcomes.ts";
import { kindOf } from "../transport/answers.ts";
import { idempotencyOptions } from "./writes.ts";
import { fromJson } from "../../node/state/json.ts";
import { queryTooLong } from "../../node/state/limits.ts";
import type { CallTable } from "../../node/machine/replicated/program.ts";
import type { ProtocolSource } from "./binding.ts";

/** After a shorter wait for the protocol version, a call keeps its default timeout, which depends on its size. */
const UNCOUNTED_WAIT_MS = 500;
const CALL_OPTIONS = ["node", "timeoutMs", "version"];
const COMMAND_OPTIONS = ["idempotencyKey", ...CALL_OPTIONS];

/** The options of `connect` and `machine`, or of one of their calls. */
export interface MachineOptions extends CallOptions {
  /**
   * The version of the machine for which the argument was written, and the answer is expected. A server that forwards
   * the call of a web page passes the page's version.
   */
  readonly version?: number | undefined;
}

/** The type of a class returned by `machine` or `defineMachine`. */
export interface MachineType {
  /** Its commands and queries. */
  readonly definition: { readonly commands: object; readonly queries?: object };
}

/** A proposal outcome with the command's parsed result. `unknown` has no `kind`, because it may have succeeded. */
export type CommandOutcome<Result, Failure = { readonly kind?: FailureKind }> =
  | Extract<ProposeOutcome, { outcome: "chosen" }> & { readonly answer: Result }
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
   * answer, and does not run. Pass `undefined` before the options if the command has no argument.
   */
  do<Name extends Names<Machine["definition"]["commands"]>>(
    name: Name,
    ...argument: Arguments<Machine["definition"]["commands"][Name]> | [
      argument: Arguments<Machine["definition"]["commands"][Name]>[0],
      options: MachineOptions & { readonly idempotencyKey?: string | null | undefined },
    ]
  ): Promise<CommandOutcome<Answer<Machine["definition"]["commands"][Name]>, { readonly kind: FailureKind }>>;
  /** Runs a query. */
  ask<Name extends Names<NonNullable<Machine["definition"]["queries"]>>>(
    name: Name,
    ...argument: Arguments<NonNullable<Machine["definition"]["queries"]>[Name]> | [
      argument: Arguments<NonNullable<Machine["definition"]["queries"]>[Name]>[0],
      options: MachineOptions,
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

let binding: typeof import("./binding.ts") | undefined;
let loading: Promise<NonNullable<typeof binding>> | undefined;

/** An embedded node calls this at its start, so that its first bound call gets ahead of a `stop` too. */
export function loadBinding(): Promise<NonNullable<typeof binding>> {
  return loading ??= import("./binding.ts").then((loaded) => binding = loaded);
}

interface Transport {
  readonly protocol: ProtocolSource;
  propose(value: string, options: CallOptions): Promise<ProposeOutcome>;
  get(options: GetOptions): Promise<GetOutcome>;
  watch(key: string, options: WatchOptions): AsyncIterable<{ readonly value: string | null }>;
}

export function createProxy<Machine extends MachineType>(
  definition: object | undefined,
  defaults: MachineOptions,
  transport: Transport,
): MachineProxy<Machine> {
  const { version: stated = versionOf(definition), ...options } = { ...defaults };
  // A program for 0.7 may pass its own settings, with a version such as "1.4.0".
  const usual = definition === undefined && typeof stated !== "number" ? undefined : stated;
  const { calls = {} } = Object(definition);
  function encode(
    table: CallTable,
    name: string,
    text: string,
    version: number | undefined,
    { timeoutMs = DEFAULT_TIMEOUT_MS, signal }: CallOptions & { readonly signal?: AbortSignal | undefined },
  ): string | Promise<string> {
    // Built-in calls have no versions.
    if (String(name).startsWith(".")) return text;
    if (version === undefined) {
      transport.protocol.local?.noteUnbound?.(table, name);
      return text;
    }
    const call = { table, name, text, version, signal, untilMs: performance.now() + timeoutMs };
    return binding?.bindCall(transport.protocol, calls, call) ??
      loadBinding().then(({ bindCall }) => bindCall(transport.protocol, calls, call));
  }
  const proxy = {
    do: async (name: string, ...given: readonly unknown[]) => {
      const { idempotencyKey, version = usual, ...own } = Object(given[1]);
      const reason = optionsError(given, COMMAND_OPTIONS) ?? versionError(version);
      if (reason !== null) return { outcome: "not_chosen", reason, cause: "refused", kind: "argument", node: null };
      const once = idempotencyOptions(idempotencyKey ?? undefined);
      const all = { ...options, ...own, ...once };
      const call = encode("commands", name, encodeCall(name, given), version, all);
      const outcome = await whenEncoded(call, all, transport.propose);
      if (outcome.outcome === "not_chosen") return { ...outcome, kind: kindOf(outcome) };
      return outcome.outcome === "chosen" ? { ...outcome, answer: fromJson(outcome.result ?? "null") } : outcome;
    },
    ask: async (name: string, ...given: readonly unknown[]) => {
      const { version = usual, ...own } = Object(given[1]);
      const refusal = { outcome: "refused", cause: "refused", kind: "argument" } as const;
      const reason = optionsError(given, CALL_OPTIONS) ?? versionError(version);
      if (reason !== null) return { ...refusal, reason };
      const all = { ...options, ...own };
      const call = encode("queries", name, encodeCall(name, given), version, all);
      const outcome = await whenEncoded(
        call,
        all,
        async (key, rest) => queryTooLong(key) ?? await transport.get({ ...rest, key }),
      );
      if (typeof outcome === "string") return { ...refusal, reason: outcome };
      if (outcome.outcome !== "value") return { ...outcome, kind: kindOf(outcome) };
      return { ...outcome, answer: fromJson(outcome.value ?? "null") };
    },
    watch: (name: string, argument?: unknown, { signal, version = usual }: WatchOptions & MachineOptions = {}) => {
      if ((argument as WatchOptions | undefined)?.signal instanceof AbortSignal) {
        throw new TypeError("watch takes its options third: pass undefined first, if the query has no argument");
      }
      const mistake = versionError(version);
      if (mistake !== null) throw new TypeError(mistake);
      const call = JSON.stringify(argument === undefined ? [name] : [name, argument]);
      return answersOf(transport, () => encode("queries", name, call, version, { signal }), {
        ...options,
        ...(signal && { signal }),
      });
    },
    work: async (name: string, handler: never, options?: object): Promise<void> => {
      const { work } = await import("../actions/work.ts");
      await work({ proxy, definition, version: usual }, name, handler, options);
    },
  };
  return proxy as MachineProxy<Machine>;
}

/** It waits only if need be, which keeps a call ahead of a `stop` that follows it. */
async function whenEncoded<T>(
  call: string | Promise<string>,
  options: CallOptions,
  send: (text: string, options: CallOptions) => Promise<T>,
): Promise<T> {
  if (typeof call === "string") return await send(call, options);
  const startMs = performance.now();
  const text = await call;
  const waitedMs = Math.floor(performance.now() - startMs);
  if (options.timeoutMs === undefined && waitedMs < UNCOUNTED_WAIT_MS) return await send(text, options);
  const { timeoutMs = DEFAULT_TIMEOUT_MS } = options;
  return await send(text, withTimeLeft(options, timeoutMs, Math.max(timeoutMs - waitedMs, 1)));
}

/** A watch outlives the upgrade after which it can be bound, so it starts again if its key has changed. */
async function* answersOf(
  transport: Transport,
  encode: () => string | Promise<string>,
  options: WatchOptions,
): AsyncGenerator<unknown, void, void> {
  let last: string | null | undefined;
  for (let isStale = true; isStale;) {
    const key = await encode();
    isStale = false;
    for await (const { value } of transport.watch(key, options)) {
      isStale = await encode() !== key;
      if (isStale) break;
      if (value !== last) yield fromJson(value ?? "null");
      last = value;
    }
  }
}

/** Returns `undefined` for a machine without `migrations`, whose calls stay unbound. */
export function versionOf(definition: object | undefined): number | undefined {
  const { name, version = 1, migrations, calls } = Object(definition);
  if (migrations === undefined) return undefined;
  if (version === 1 || calls?.[version] !== undefined) return version;
  // Guessing none would lose data, and guessing all would stop the application.
  throw new TypeError(
    `${name} does not say which calls version ${version} has changed: ` +
      `list them in calls: { ${version}: { NAME: { argument, answer } } }, or write { ${version}: {} } for none`,
  );
}

export function versionError(version: unknown): string | null {
  if (version === undefined || (Number.isSafeInteger(version) && Number(version) >= 1)) return null;
  return "the option version is invalid: give the version of the machine as a whole number from 1";
}

/** An `undefined` before the options stands for no argument. Alone, it is sent as `null`, as in release 0.6. */
function encodeCall(name: string, given: readonly unknown[]): string {
  const hasArgument = given.length === 1 || given[0] !== undefined;
  return JSON.stringify(hasArgument ? [name, given[0]] : [name]);
}

/** Checks what follows the argument of `do` or `ask`. */
function optionsError([, options = {}, ...more]: readonly unknown[], known: readonly string[]): string | null {
  if (typeof options !== "object" || Array.isArray(options) || more.length > 0) {
    return "a call takes one argument, and then options: put several values in an object";
  }
  const unknown = Object.keys(options ?? {}).find((name) => !known.includes(name));
  return unknown === undefined ? null : `there is no option ${JSON.stringify(unknown)}: use one of ${known.join(", ")}`;
}
