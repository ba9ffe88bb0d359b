import type { FindingCode, FindingReport } from "../../protocol/diagnostic.ts";
import type { Call } from "../run/call.ts";
import { type Refusal, REFUSALS } from "../../store/refusals.ts";
import type { MachineNode } from "../run/runtime_node.ts";
import { listOf } from "../run/call_names.ts";

/** How long a call is reported after it last came unbound. A script may run only once an hour. */
const REPORTED_MS = 2 * 3_600_000;

/**
 * Finds clients' calls that state no version, although a version has changed them, so that their argument or answer may
 * be misread. They are refused and reported.
 *
 * @internal
 */
export class UnboundCalls {
  /** When each name was last called. Only the names in the build's `calls` get here. */
  readonly #seenAtMs = new Map<string, number>();

  constructor(private readonly node: MachineNode) {}

  /** Call this for each call that this node is about to run. Returns why it must not. */
  screen(call: Call): Refusal | null {
    const { env, state: { program: { calls } } } = this.node;
    const isClients = call.kind === "command" || call.kind === "query";
    if (call.binding !== null || !isClients || calls.lastChange === 0) return null;
    for (const name of call.form === "list" ? call.names : [call.name]) {
      const version = calls.changedIn(call.kind === "query" ? "queries" : "commands", name);
      if (version === undefined) continue;
      this.#seenAtMs.set(name, env.now());
      return REFUSALS.unboundCall(name, version);
    }
    return null;
  }

  get findings(): FindingReport<FindingCode>[] {
    return [...this.#unlistedFindings, ...this.#unboundFindings];
  }

  /** Reports before a version takes effect which old calls it will probably refuse. */
  get #unlistedFindings(): FindingReport<FindingCode>[] {
    const { program, dataVersion: { version, isEmpty } } = this.node.state;
    const text = isEmpty ? undefined : program.calls.suspicion(version);
    const next = "do that before the version takes effect, or its old callers will be refused";
    return text === undefined ? [] : [{ code: "unlisted_calls", text, next }];
  }

  get #unboundFindings(): FindingReport<FindingCode>[] {
    const { env, name: self } = this.node;
    const names = [...this.#seenAtMs].filter(([, atMs]) => env.now() < atMs + REPORTED_MS).map(([name]) => name);
    if (names.length === 0) return [];
    return [{
      code: "unbound_calls",
      text: `node ${self} has refused unbound calls of ${listOf(names)}, which a version has changed`,
      next: "let each caller state the version for which it was written, as with the header Machine-Version",
    }];
  }
}
