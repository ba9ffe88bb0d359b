import { type Line, problemsOf, type Verdict } from "./command_load.ts";
import type { Append, CallerReport } from "./journal_caller.ts";

/** Checks the outcomes of concurrent calls of the journal, whose line numbers order all commands. */
export class CallLedger {
  readonly violations: string[] = [];
  /** The highest line that any caller has reported. A default query that begins from now on must see it. */
  newest = 0;
  /** A command with an idempotency key may have several attempts. `open` counts those that may have taken effect. */
  readonly #commands = new Map<string, { open: number; answer?: number }>();

  /** Call this before each attempt. If its caller is killed, the outcome stays unknown. */
  begin({ id }: Append): void {
    if (!this.#commands.has(id)) this.#commands.set(id, { open: 0 });
    this.#commands.get(id)!.open++;
  }

  record(caller: string, { appended = [], found = [] }: Omit<CallerReport, "paths">): void {
    const complain = (text: string) => this.violations.push(`${caller}: ${text}`);
    for (const { error } of [...appended, ...found]) if (error !== undefined) complain(`a call has failed: ${error}`);
    for (const { id, outcome, answer } of appended) {
      const command = this.#commands.get(id)!;
      if (outcome === "not_chosen") command.open--;
      if (answer === undefined) continue;
      command.answer ??= answer;
      if (command.answer !== answer) complain(`command ${id} returned the lines ${command.answer} and ${answer}`);
      this.newest = Math.max(this.newest, answer);
    }
    for (const { name, line, limit, newest, size } of found) {
      if (newest === undefined) continue;
      if (newest < line) complain(`a ${name} has missed line ${line}: its newest line is ${newest}`);
      if (size !== Math.min(limit, newest)) complain(`a ${name} for ${limit} of ${newest} lines returned ${size}`);
      this.newest = Math.max(this.newest, newest);
    }
  }

  /** Compares the outcomes so far with the journal that `read` returns. Later ones count as unknown. */
  async compare(node: string, read: () => Promise<readonly Line[] | string>): Promise<void> {
    const { newest } = this;
    const verdicts = new Map([...this.#commands].map(([id, { open, answer }]): [string, Verdict] => [
      id,
      answer === undefined ? { outcome: open > 0 ? "unknown" : "not_chosen" } : { outcome: "chosen", answer },
    ]));
    const lines = await read();
    if (typeof lines === "string") return void this.violations.push(lines);
    const problems = problemsOf(lines, verdicts);
    if (lines.length < newest) problems.push(`a caller has seen line ${newest}, but the last one is ${lines.length}`);
    if (problems.length > 0) this.violations.push(`node ${node}: ${problems[0]} (${problems.length} in all)`);
  }
}
