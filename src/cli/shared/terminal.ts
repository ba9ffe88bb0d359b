// The streams and environment of a command.
import { osCode, osReason } from "../../platform/errors.ts";

/** Standard streams and environment variables. Tests use their own. */
export interface Terminal {
  /** Whether standard output is a terminal. */
  readonly isInteractive: boolean;
  env(name: string): string | undefined;
  /** Writes a result to standard output at once. Returns `false` if that fails. The reason has been printed once. */
  print(line: string, end?: string): boolean;
  /** Writes to standard output without waiting. Resolves with `false` if that fails. */
  write(text: string): Promise<boolean>;
  /** Writes a line to standard error, for notes and errors. */
  note(line: string): void;
  /** Reads standard input to the end, up to a limit; returns `null` if it is closed. */
  readInput(limitBytes: number): Promise<Uint8Array | null>;
}

const encoder = new TextEncoder();
let hasComplained = false;

/** The streams and environment of this process. */
export const systemTerminal: Terminal = {
  isInteractive: Deno.stdout.isTerminal(),
  env: (name) => Deno.env.get(name),
  print(line, end = "\n") {
    try {
      const bytes = encoder.encode(line + end);
      for (let written = 0; written < bytes.length;) written += Deno.stdout.writeSync(bytes.subarray(written));
      return true;
    } catch (error) {
      return complain(error);
    }
  },
  async write(text) {
    try {
      const bytes = encoder.encode(text);
      for (let written = 0; written < bytes.length;) written += await Deno.stdout.write(bytes.subarray(written));
      return true;
    } catch (error) {
      return complain(error);
    }
  },
  note(line) {
    try {
      const bytes = encoder.encode(`${line}\n`);
      for (let written = 0; written < bytes.length;) written += Deno.stderr.writeSync(bytes.subarray(written));
    } catch {
      // There is nowhere left to report this.
    }
  },
  async readInput(limitBytes) {
    const chunks: Uint8Array<ArrayBuffer>[] = [];
    let length = 0;
    for await (const chunk of Deno.stdin.readable) {
      chunks.push(chunk);
      length += chunk.length;
      if (length > limitBytes) break;
    }
    if (length > 0) return new Uint8Array(await new Blob(chunks).arrayBuffer());
    const { isInputClosed } = await import("./standard_input.ts");
    return isInputClosed() ? null : new Uint8Array();
  },
};

/** It is normal that a reader stops reading. Any other reason is reported once. */
function complain(error: unknown): false {
  if (!(error instanceof Deno.errors.BrokenPipe) && osCode(error) !== "EPIPE" && !hasComplained) {
    hasComplained = true;
    systemTerminal.note(`error: cannot write to standard output: ${osReason(error)}`);
  }
  return false;
}
