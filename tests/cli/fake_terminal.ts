import { run } from "../../src/cli/run.ts";
import type { Terminal } from "../../src/cli/shared/terminal.ts";

/** A terminal that records output, with fixed standard input and environment. */
export class FakeTerminal implements Terminal {
  readonly isInteractive = false;
  /** Lines on standard output. */
  readonly printed: string[] = [];
  /** Lines on standard error. */
  readonly noted: string[] = [];
  /** Set to `false` to simulate a closed standard output. */
  isRead = true;

  /** `input` is `null` for a closed standard input. */
  constructor(
    readonly input: Uint8Array | null = new Uint8Array(),
    readonly environment: Readonly<Record<string, string>> = {},
  ) {}

  env(name: string): string | undefined {
    return this.environment[name];
  }

  print(line: string): boolean {
    if (this.isRead) this.printed.push(line);
    return this.isRead;
  }

  write(text: string): Promise<boolean> {
    return Promise.resolve(text.trimEnd().split("\n").every((line) => this.print(line)));
  }

  note(line: string): void {
    this.noted.push(line);
  }

  readInput(): Promise<Uint8Array | null> {
    return Promise.resolve(this.input);
  }
}

/** A command's exit code and output. */
export interface CommandResult {
  readonly code: number;
  readonly printed: readonly string[];
  readonly noted: readonly string[];
}

/** Runs a command line in this process. */
export async function paxos(
  args: readonly string[],
  terminal: FakeTerminal = new FakeTerminal(),
): Promise<CommandResult> {
  const code = await run(args, terminal);
  return { code, printed: terminal.printed, noted: terminal.noted };
}
