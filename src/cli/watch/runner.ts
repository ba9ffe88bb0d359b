import type { GetOutcome, PaxosClient } from "../../client/client.ts";
import { EXIT } from "../shared/command.ts";
import { escapeForTerminal } from "../../system/platform/escape.ts";
import type { Terminal } from "../shared/terminal.ts";
import { ReportedError } from "../../system/platform/errors.ts";
import type { Handler } from "./handler.ts";

/** `instanceNumber` is `null` if the key was never set. */
type Version = Pick<GetOutcome & { outcome: "value" }, "value" | "instanceNumber">;

interface RunnerOptions {
  readonly client: Pick<PaxosClient, "get" | "watch" | "outages">;
  readonly handler: Handler;
  readonly node: string | undefined;
  readonly key: string | undefined;
  /** Values chosen before this instance do not trigger a run. */
  readonly from: number;
  /** Ends the watch, and stops the command. */
  readonly signal: AbortSignal;
  readonly terminal: Terminal;
}

const TIMEOUT_MS = 10_000;

/** Runs a command for the newest value, one run at a time. */
export class Runner {
  #newest: Version | null = null;
  #changed: PromiseWithResolvers<void> = Promise.withResolvers();

  constructor(readonly options: RunnerOptions) {}

  /** Returns the exit code of the first run that fails, or 0 after an interruption. */
  async run(): Promise<number> {
    const { handler, key, signal, from } = this.options;
    const found = await this.#read();
    if (found === null) return EXIT.done;
    // The command also runs for a key that was never set.
    if (found.instanceNumber === null || found.instanceNumber >= from) this.#newest = found;
    const stop = new AbortController();
    const watching = this.#watch(found, AbortSignal.any([signal, stop.signal]));
    // A refusal may arrive while the command runs. It is thrown afterwards.
    let hasEnded = false;
    watching.catch(() => {}).then(() => {
      hasEnded = true;
      this.#changed.resolve();
    });
    try {
      while (!signal.aborted) {
        const version = this.#newest;
        this.#newest = null;
        const code = version === null ? EXIT.done : await handler(environmentOf(key, version), version.value ?? "");
        if (code !== EXIT.done && !signal.aborted) return code;
        // The watch ends before the signal aborts only if the cluster refuses it.
        if (this.#newest === null) await (hasEnded ? watching : this.#changed.promise);
        this.#changed = Promise.withResolvers();
      }
      return EXIT.done;
    } finally {
      stop.abort();
    }
  }

  async #watch(first: Version & { readonly nodeInstanceNumber: number }, signal: AbortSignal): Promise<void> {
    const { client, node, key } = this.options;
    const from = first.nodeInstanceNumber;
    let last: Version = first;
    const options = { from, signal, ...(node !== undefined && { node }), ...(key !== undefined && { key }) };
    for await (const event of client.watch(options)) {
      const newest = event.kind === "update" ? event : await this.#read();
      // The value may be the same after a gap, and then the command must not run again.
      const isSame = event.kind === "gap" && newest?.value === last.value &&
        newest.instanceNumber === last.instanceNumber;
      if (newest !== null && !isSame) this.#newest = last = newest;
      this.#changed.resolve();
    }
  }

  /** Reads the value, retrying until the cluster answers. Returns `null` if aborted. */
  async #read(): Promise<GetOutcome & { readonly outcome: "value" } | null> {
    const { client, node, key, signal, terminal } = this.options;
    const options = { timeoutMs: TIMEOUT_MS, ...(node !== undefined && { node }), ...(key !== undefined && { key }) };
    const { promise: interrupted, resolve, reject } = Promise.withResolvers<null>();
    signal.addEventListener("abort", () => resolve(null));
    const giveUp = (reason: string) => reject(new ReportedError(`The value cannot be read: ${reason}.`));
    using _ = { [Symbol.dispose]: client.outages.limit(node, giveUp) };
    let noted = "";
    while (!signal.aborted) {
      const found = await Promise.race([client.get(options), interrupted]);
      if (found?.outcome === "value") return found;
      if (found === null) break;
      if (found.outcome === "refused" && (found.cause === "refused" || found.cause === "too_large")) {
        throw new ReportedError(`The value cannot be read: ${found.reason}.`);
      }
      if (found.reason !== noted) terminal.note(escapeForTerminal(`cannot read the value: ${found.reason}`));
      noted = found.reason;
      if (found.outcome === "refused") await Promise.race([new Promise((wake) => setTimeout(wake, 1000)), interrupted]);
    }
    return null;
  }
}

/** Returns the variables for one run of the command. */
export function environmentOf(key: string | undefined, { value, instanceNumber }: Version): Record<string, string> {
  return {
    PAXOS_KEY: key ?? "",
    PAXOS_INSTANCE: String(instanceNumber ?? ""),
    ...(value === null && { PAXOS_DELETED: "1" }),
  };
}
