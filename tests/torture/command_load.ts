import type { CallError, PaxosClient } from "../../src/client/client.ts";
import { sleep } from "../support/until.ts";
import type Journal from "./keyed_journal.ts";

/** How long a client waits between two commands, in milliseconds. */
const THINK_MS = 5;

/** A line of the journal, as its query returns it. */
export type Line = readonly [number: number, { readonly id: string; readonly atMs: number }];

/** The part of a command's outcome that the journal must agree with. */
export type Verdict =
  | { readonly outcome: "chosen"; readonly answer: number }
  | { readonly outcome: "not_chosen" | "unknown" };

/** Clients that keep appending unique IDs to the journal, and record the outcomes. */
export class CommandLoad {
  /** The outcomes of each client's commands. */
  readonly outcomes: string[][];
  readonly #verdicts = new Map<string, Verdict>();
  readonly #workers: readonly Promise<void>[];
  #isOver = false;

  constructor(clients: readonly PaxosClient[]) {
    this.outcomes = clients.map(() => []);
    this.#workers = clients.map((client, index) => this.#work(client, index));
  }

  async end(): Promise<void> {
    this.#isOver = true;
    await Promise.all(this.#workers);
  }

  /** Reads the journal from each node. Returns the violations. */
  async check(client: PaxosClient, nodes: readonly string[], timeoutMs: number): Promise<string[]> {
    const violations: string[] = [];
    const journals: Line[][] = [];
    for (const node of nodes) {
      const lines = await journalAt(client, node, timeoutMs);
      if (typeof lines === "string") return [lines];
      journals.push(lines);
      const problems = problemsOf(lines, this.#verdicts);
      if (problems.length > 0) violations.push(`node ${node}: ${problems[0]} (${problems.length} in all)`);
    }
    if (new Set(journals.map((lines) => JSON.stringify(lines))).size > 1) violations.push("the journals differ");
    return violations;
  }

  async #work(client: PaxosClient, index: number): Promise<void> {
    const journal = client.connect<typeof Journal>({ version: 1 });
    for (let count = 0; !this.#isOver; count++) {
      const id = `${index}.${count}`;
      const verdict = await journal.do("append", id).then(
        (answer): Verdict => ({ outcome: "chosen", answer }),
        // Each release has its own class of errors.
        ({ kind }: CallError): Verdict => ({ outcome: kind === "unknown" ? "unknown" : "not_chosen" }),
      );
      this.#verdicts.set(id, verdict);
      this.outcomes[index]!.push(verdict.outcome);
      await sleep(THINK_MS);
    }
  }
}

/** Returns the node's whole journal, or why that has failed. */
export async function journalAt(client: PaxosClient, node: string, timeoutMs: number): Promise<Line[] | string> {
  const journal = client.connect<typeof Journal>({ version: 1, node, timeoutMs });
  const lines: Line[] = [];
  try {
    while (true) {
      const page = await journal.ask("page", lines.at(-1)?.[0] ?? 0);
      if (page.length === 0) return lines;
      lines.push(...page);
    }
  } catch (error) {
    return `node ${node} did not return the journal: ${(error as CallError).cause?.reason ?? error}`;
  }
}

/** A confirmed command must be in the line that it returned and in no other, and an unknown one in at most one. */
export function problemsOf(lines: readonly Line[], verdicts: ReadonlyMap<string, Verdict>): string[] {
  const byId = Map.groupBy(lines, ([, { id }]) => id);
  const problems = [...byId.keys()].filter((id) => !verdicts.has(id)).map((id) => `nobody sent command ${id}`);
  for (const [id, verdict] of verdicts) {
    const numbers = byId.get(id)?.map(([number]) => number) ?? [];
    const isCorrect = verdict.outcome === "chosen"
      ? numbers.length === 1 && numbers[0] === verdict.answer
      : numbers.length <= (verdict.outcome === "unknown" ? 1 : 0);
    const ending = verdict.outcome === "chosen" ? `returned line ${verdict.answer}` : `ended as ${verdict.outcome}`;
    if (!isCorrect) problems.push(`command ${id} ${ending}, but is in the lines [${numbers}]`);
  }
  if (lines.some(([number], index) => number !== index + 1)) problems.push("the line numbers have a gap");
  return problems;
}
