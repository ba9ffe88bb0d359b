import { Call, callOf } from "./call.ts";
import type { BatchCommand, BatchResult, CommitResult } from "../../store/operations.ts";
import { tryParse } from "../../common/json.ts";
import { kindOfCode } from "../../store/refusals.ts";
import { type CallReport, type CallType, OUTCOMES, type Tally } from "../../protocol/activity.ts";
import type { Program } from "../program.ts";

/** Stands for lists of commands, built-in calls, and names that the machine lacks or the viewer may not see. */
const OTHER = "(other)";
const FIELDS = [...OUTCOMES, "runs", "run_ms"] as const;

/**
 * Counts the calls of a machine since the node has started. Only declared names get a tally, so callers cannot grow the
 * maps by sending unknown names.
 *
 * @internal
 */
export class CallCounts {
  readonly #tallies: Readonly<Record<CallType, Map<string, Tally>>>;

  constructor({ commands, queries }: Program["names"]) {
    const talliesOf = (calls: readonly string[]) => new Map([...calls, OTHER].map((name) => [name, emptyTally()]));
    this.#tallies = { commands: talliesOf(commands), queries: talliesOf(queries) };
  }

  /** Counts the commands of a chosen entry: each one once, however often it was sent or run. */
  applied(results: readonly CommitResult[]): void {
    for (const result of results) {
      const { call } = result.operation;
      if (!result.isNew || result.kind === "unknown" || call.kind === "maintenance") continue;
      if (call.kind !== "batch") this.count(callOf(call), result.kind === "refused" ? result.code : null);
      else if (result.kind === "applied") this.#countBatch(call.commands, result.result);
    }
  }

  /** The commands without a result are counted when their client sends them again. */
  #countBatch(commands: readonly BatchCommand[], result = ""): void {
    const results = tryParse(result) as BatchResult[] | null;
    commands.slice(0, results?.length ?? 0).forEach(([text], at) => {
      const own = results![at];
      this.count(new Call("command", text), Array.isArray(own) ? own[0] : null);
    });
  }

  /** `code` is that of the refusal, or `null` for a success. */
  count(call: Call, code: string | null): void {
    this.#tallyOf(call)[code === null ? "ok" : kindOfCode(code) ?? "refusal"]++;
  }

  /** Counts a run on this node, even if its entry is never chosen. */
  ran(call: Call, tookMs: number): void {
    const tally = this.#tallyOf(call);
    tally.runs++;
    tally.run_ms += tookMs;
  }

  report(type: CallType, isVisible: (type: CallType, name: string) => boolean): CallReport[] {
    const named: CallReport[] = [];
    const other = { name: OTHER, ...emptyTally() };
    for (const [name, tally] of this.#tallies[type]) {
      if (name !== OTHER && isVisible(type, name)) named.push({ name, ...tally });
      else for (const field of FIELDS) other[field] += tally[field];
    }
    return [...named, other];
  }

  #tallyOf({ kind, form, name }: Call): Tally {
    const tallies = this.#tallies[kind === "query" ? "queries" : "commands"];
    return tallies.get(form === "list" ? OTHER : name) ?? tallies.get(OTHER)!;
  }
}

function emptyTally(): Tally {
  return Object.fromEntries(FIELDS.map((field) => [field, 0])) as Tally;
}
