// Implements `client.connect`: checks and encodes each call, binds it to a version, and throws if it fails.
import { oldestFor, type Versions } from "../../machine/migrations/call_changes.ts";
import type { CallTable } from "../../machine/program.ts";
import { argumentError, bind, withoutUndefined } from "../../machine/run/call.ts";
import { fromJson } from "../../common/json.ts";
import { MAX_UPDATE_BYTES } from "../../store/limits.ts";
import type { Handler } from "../actions/attempt.ts";
import type { WorkOptions } from "../actions/types.ts";
import { type CallOptions, refuseUnknown, timeoutError, type WatchOptions } from "../api/options.ts";
import { FAILED_READ, WatchRefusedError } from "../api/outcomes.ts";
import { CommandLane } from "../batching/command_batches.ts";
import { kindOf } from "../transport/answers.ts";
import { type CallError, callErrorOf } from "./call_error.ts";
import { type CallSender, isBuiltIn } from "./call_sender.ts";
import type { ListedTimer, MachineOptions, QueryOptions, TimerCalls } from "./connection.ts";
import { idempotencyOptions } from "./writes.ts";

const CALL_OPTIONS = ["node", "timeoutMs", "version"];
const COMMAND_OPTIONS = ["idempotencyKey", ...CALL_OPTIONS];
const QUERY_OPTIONS = [...CALL_OPTIONS, "atLeast"];
const NO_OPTIONS: QueryOptions & { readonly idempotencyKey?: string | null } = {};
const WRONG_COMMAND = { outcome: "not_chosen", cause: "refused", kind: "argument", node: null } as const;
const WRONG_QUERY = { outcome: "refused", cause: "refused", kind: "argument" } as const;
const NO_VERSION = "connect needs the version of the calls: " +
  "pass the machine, as in connect(Shop), or its version, as in connect<typeof Shop>({ version: 1 })";

/** What a client reads of a machine's definition. */
interface MachineOutline extends Versions {
  readonly version?: number;
  readonly commands: object;
  readonly actions?: unknown;
}

/** A `Connection` without the types of its machine. The calls are arrow functions, so that they can be passed on. */
export class MachineConnection {
  readonly #sender: Pick<CallSender, keyof CallSender>;
  readonly #definition: MachineOutline | undefined;
  readonly #version: number;
  readonly #lane = new CommandLane();
  readonly #options: CallOptions;
  /** The cluster and the instance of the latest command that has succeeded. */
  #clusterId: string | undefined;
  #instance = 0;
  /** The same as a text, once that has been asked for. */
  #token: string | undefined;

  /** `definition` is absent if the caller has only the machine's type. */
  constructor(
    sender: Pick<CallSender, keyof CallSender>,
    definition: MachineOutline | undefined,
    { version = definition && (definition.version ?? 1), ...options }: MachineOptions,
  ) {
    if (version === undefined) throw new TypeError(NO_VERSION);
    const mistake = versionError(version) ?? timeoutError(options);
    if (mistake !== null) throw new TypeError(mistake);
    this.#sender = sender;
    this.#definition = definition;
    this.#version = version;
    refuseUnknown("connect", options, ["version"]);
    this.#options = options;
  }

  get token(): string | undefined {
    return this.#clusterId === undefined ? undefined : this.#token ??= `${this.#clusterId}.${this.#instance}`;
  }

  readonly do = async (name: string, ...given: readonly unknown[]): Promise<unknown> => {
    const { idempotencyKey, version = this.#version } = given[1] as typeof NO_OPTIONS ?? NO_OPTIONS;
    const mistake = mistakeIn(given, COMMAND_OPTIONS, version);
    if (mistake !== null) throw callErrorOf(name, { ...WRONG_COMMAND, ...mistake });
    const own = withOwn(this.#options, given[1]);
    const options = (idempotencyKey ?? null) === null ? own : { ...own, ...idempotencyOptions(idempotencyKey!) };
    const text = this.#encode("commands", name, given[0], version);
    let outcome;
    this.#sender.openCalls++;
    try {
      outcome = await this.#sender.command(name, text, options, this.#lane);
    } finally {
      this.#sender.openCalls--;
    }
    if (outcome.outcome === "unknown") throw callErrorOf(name, outcome);
    if (outcome.outcome === "not_chosen") throw this.#errorOf(name, outcome);
    // Outcomes may arrive out of order. One of another cluster is later, because the client has moved there.
    const { clusterId = "" } = this.#sender;
    if (clusterId !== this.#clusterId || outcome.instanceNumber > this.#instance) {
      this.#clusterId = clusterId;
      this.#instance = outcome.instanceNumber;
      this.#token = undefined;
    }
    return fromJson(outcome.result ?? "null");
  };

  readonly ask = async (name: string, ...given: readonly unknown[]): Promise<unknown> => {
    const { version = this.#version, atLeast } = given[1] as QueryOptions ?? NO_OPTIONS;
    const mistake = mistakeIn(given, QUERY_OPTIONS, version);
    if (mistake !== null) throw callErrorOf(name, { ...WRONG_QUERY, ...mistake });
    const key = this.#encode("queries", name, given[0], version);
    let found;
    this.#sender.openCalls++;
    try {
      found = await this.#sender.query(name, key, withOwn(this.#options, given[1]), atLeast);
    } finally {
      this.#sender.openCalls--;
    }
    if (typeof found === "string") throw callErrorOf(name, { ...WRONG_QUERY, reason: found });
    if (found.outcome !== "value") throw this.#errorOf(name, found);
    return "answer" in found ? found.answer : fromJson(found.value ?? "null");
  };

  readonly watch = (name: string, argument?: unknown, options: WatchOptions & MachineOptions = {}) =>
    this.#answers(name, argument, options);

  readonly work = async (name: string, handler: Handler, options?: WorkOptions): Promise<void> => {
    const { work } = await import("../actions/work.ts");
    await work({ calls: this, definition: this.#definition, version: this.#version }, name, handler, options);
  };

  readonly timers: TimerCalls = timerCalls(this.do, this.ask);

  async *#answers(
    name: string,
    argument: unknown,
    { signal, version = this.#version }: WatchOptions & MachineOptions,
  ): AsyncGenerator<unknown, void, void> {
    if ((argument as WatchOptions | undefined)?.signal instanceof AbortSignal) {
      throw new TypeError("watch takes its options third: pass undefined first, if the query has no argument");
    }
    // The version may come from a web page, so an invalid one is the caller's mistake, as in `do` and `ask`.
    const mistake = mistakeIn([argument], [], version);
    if (mistake !== null) throw callErrorOf(name, { ...WRONG_QUERY, ...mistake });
    const key = this.#encode("queries", name, argument, version);
    try {
      for await (const { value } of this.#sender.watch(key, { ...this.#options, ...(signal && { signal }) })) {
        yield fromJson(value ?? "null");
      }
    } catch (error) {
      if (!(error instanceof WatchRefusedError)) throw error;
      const { kind = "unavailable", message } = error;
      throw callErrorOf(name, { outcome: "refused", reason: message, ...Reflect.get(error, FAILED_READ), kind });
    }
  }

  #errorOf(name: string, failure: Parameters<typeof kindOf>[0]): CallError {
    return callErrorOf(name, { ...failure, kind: kindOf(failure) }, this.#sender.isClosed);
  }

  #encode(table: CallTable, name: string, argument: unknown, version: number): string {
    const text = JSON.stringify(withoutUndefined([name, argument]));
    if (isBuiltIn(name)) return text;
    return bind(text, { since: oldestFor(this.#definition ?? {}, table, name, version), version });
  }
}

/** Most calls have no node or timeout of their own, and share the options of their connection. */
function withOwn(shared: CallOptions, given: unknown): CallOptions {
  if (!(typeof given === "object" && given !== null && ("node" in given || "timeoutMs" in given))) return shared;
  const { version: _version, atLeast: _atLeast, idempotencyKey: _key, ...own } = given as typeof NO_OPTIONS;
  return { ...shared, ...own };
}

/** Checks the argument and the options of a call. */
function mistakeIn(
  given: readonly unknown[],
  known: readonly string[],
  version: unknown,
): ReturnType<typeof argumentError> {
  const reason = optionsError(given, known) ?? versionError(version);
  return reason === null ? argumentError(given[0], MAX_UPDATE_BYTES) : { reason, cause: "refused" };
}

function versionError(version: unknown): string | null {
  if (Number.isSafeInteger(version) && Number(version) >= 1) return null;
  return "the option version is invalid: give the version of the machine as a whole number from 1";
}

/** Checks what follows the argument of `do` or `ask`. */
function optionsError(given: readonly unknown[], known: readonly string[]): string | null {
  if (given.length < 2) return null;
  const options = given[1] ?? NO_OPTIONS;
  if (typeof options !== "object" || Array.isArray(options) || given.length > 2) {
    return "a call takes one argument, and then options: put several values in an object";
  }
  const unknown = Object.keys(options).find((name) => !known.includes(name));
  if (unknown === undefined) return timeoutError(options);
  return `there is no option ${JSON.stringify(unknown)}: use one of ${known.join(", ")}`;
}

type Call = (name: string, argument: object, options?: CallOptions) => Promise<unknown>;

/** Implements `connection.timers` with the built-in calls of a machine. */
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
