import { tryParse } from "../../state/json.ts";
import { isCommand } from "../../state/calls.ts";
import { refusalOf } from "../../state/machine_errors.ts";
import { kindOfCode } from "../../state/refusals.ts";
import type { UpdateResult } from "../../state/sessions.ts";
import type { NodeView } from "../../replica/node_view.ts";
import type { Call } from "./call_names.ts";
import { type CallReport, type CallType, OUTCOMES, type Tally } from "../../protocol/activity.ts";
import { isUpkeep } from "../replicated/upkeep_updates.ts";

/** Stands for lists of commands, built-in calls, and names that the machine lacks or the viewer may not see. */
const OTHER = "(other)";
/** Matches only the name, because the argument may be long. A call without an argument may be a bare name. */
const NAME = /^\s*\[\s*"((?:[^"\\]|\\.){0,200})"|^.{0,200}$/;

const FIELDS = [...OUTCOMES, "runs", "run_ms"] as const;

/**
 * Counts the calls of a machine from `defineMachine` since the node has started. Only declared names get a tally, so
 * callers cannot add any.
 *
 * @internal
 */
export class CallCounts {
  #known: Record<CallType, Map<string, Tally>> | null | undefined;

  constructor(private readonly node: NodeView) {}

  /** `null` if the machine has no commands and queries. */
  get #tallies(): Record<CallType, Map<string, Tally>> | null {
    if (this.#known !== undefined) return this.#known;
    const { commands, queries = {} } = Object(Object(this.node.state.runner.given).definition);
    const talliesOf = (calls: object) => new Map([...Object.keys(calls), OTHER].map((name) => [name, emptyTally()]));
    return this.#known = commands ? { commands: talliesOf(commands), queries: talliesOf(Object(queries)) } : null;
  }

  /** Counts the commands of a chosen entry: each one once, however often it was sent or run. */
  applied(results: readonly UpdateResult[]): void {
    if (this.#tallies === null) return;
    for (const { update, applied, code, isNew, expired } of results) {
      if (!isNew || expired || !isCommand(update) || isUpkeep(update)) continue;
      this.#count("commands", update.value ?? "", applied ? null : code ?? "machine");
    }
  }

  /** `answer` returns or throws the stored result of the query's run. */
  queried(text: string, answer: () => unknown): void {
    try {
      answer();
      this.#count("queries", text, null);
    } catch (error) {
      this.#count("queries", text, refusalOf(error).code);
    }
  }

  /** `code` is that of the refusal, or `null` for a success. */
  #count(type: CallType, text: string, code: string | null): void {
    const tally = this.#tallyOf(type, text);
    if (tally !== undefined) tally[code === null ? "ok" : kindOfCode(code) ?? "refusal"]++;
  }

  /** Counts a run on this node, even if its entry is never chosen. */
  ran({ kind, text }: Call, tookMs: number): void {
    const tally = this.#tallyOf(kind === "query" ? "queries" : "commands", text);
    if (tally === undefined) return;
    tally.runs++;
    tally.run_ms += tookMs;
  }

  report(type: CallType, isVisible: (type: CallType, name: string) => boolean): CallReport[] {
    if (this.#tallies === null) return [];
    const named: CallReport[] = [];
    const other = { name: OTHER, ...emptyTally() };
    for (const [name, tally] of this.#tallies[type]) {
      if (name !== OTHER && isVisible(type, name)) named.push({ name, ...tally });
      else for (const field of FIELDS) other[field] += tally[field];
    }
    return [...named, other];
  }

  #tallyOf(type: CallType, text: string): Tally | undefined {
    const tallies = this.#tallies?.[type];
    const match = tallies && NAME.exec(text);
    const name = match?.[1] ?? match?.[0] ?? OTHER;
    return tallies?.get(name.includes("\\") ? String(tryParse(`"${name}"`)) : name) ?? tallies?.get(OTHER);
  }
}

function emptyTally(): Tally {
  return Object.fromEntries(FIELDS.map((field) => [field, 0])) as Tally;
}
