// The streams and environment of a command.
import { osCode, osReason } from "../../platform/errors.ts";

/** Standard streams and environment variables, replaceable in tests. */
export interface Terminal {
  /** Whether standard output is a terminal. */
  readonly isInteractive: boolean;
  env(name: string): string | undefined;
  /** Writes to standard output synchronously. Bytes get no `end`. Returns `false` on failure. */
  print(line: string | Uint8Array, end?: string): boolean;
  /** Writes to standard output asynchronously. Resolves with `false` on failure. */
  write(text: string): Promise<boolean>;
  /** Writes a line to standard error, for notes and errors. */
  note(line: string): void;
  /** Makes `note` asynchronous, so that a full pipe cannot block the process. */
  unblockNotes?(): void;
  /** Reads standard input to the end, up to a limit; returns `null` if it is closed. */
  readInput(limitBytes: number): Promise<Uint8Array | null>;
  /** Reads the next bytes of standard input, for input that may not fit in memory. Returns `null` at the end. */
  readSync?(buffer: Uint8Array): number | null;
}

const encoder = new TextEncoder();
let hasReportedError = false;
/** The pending notes after `unblockNotes`. */
let notes: Promise<void> | null = null;
const FLUSH_NOTES_MS = 1000;

/** Waits briefly for pending notes. Call it before exiting. */
export async function flushNotes(): Promise<void> {
  if (notes !== null) await Promise.race([notes, new Promise((resolve) => setTimeout(resolve, FLUSH_NOTES_MS))]);
}

async function writeAll(stream: Pick<Deno.FsFile, "write">, text: string): Promise<void> {
  const bytes = encoder.encode(text);
  for (let written = 0; written < bytes.length;) written += await stream.write(bytes.subarray(written));
}

export const systemTerminal: Terminal = {
  isInteractive: Deno.stdout.isTerminal(),
  env: (name) => Deno.env.get(name),
  print(line, end = "\n") {
    try {
      const bytes = typeof line === "string" ? encoder.encode(line + end) : line;
      for (let written = 0; written < bytes.length;) written += Deno.stdout.writeSync(bytes.subarray(written));
      return true;
    } catch (error) {
      return reportWriteError(error);
    }
  },
  async write(text) {
    try {
      await writeAll(Deno.stdout, text);
      return true;
    } catch (error) {
      return reportWriteError(error);
    }
  },
  unblockNotes() {
    notes ??= Promise.resolve();
  },
  note(line) {
    if (notes !== null) {
      notes = notes.then(() => writeAll(Deno.stderr, `${line}\n`)).catch(() => {});
      return;
    }
    try {
      const bytes = encoder.encode(`${line}\n`);
      for (let written = 0; written < bytes.length;) written += Deno.stderr.writeSync(bytes.subarray(written));
    } catch {
      // There is nowhere left to report this.
    }
  },
  readSync: (buffer) => Deno.stdin.readSync(buffer),
  async readInput(limitBytes) {
    const chunks: Uint8Array<ArrayBuffer>[] = [];
    let length = 0;
    for await (const chunk of Deno.stdin.readable) {
      chunks.push(chunk);
      length += chunk.length;
      if (length > limitBytes) break;
    }
    if (length > 0) return new Uint8Array(await new Blob(chunks).arrayBuffer());
    const { streamType } = await import("./stdio.ts");
    // A process started with standard input closed gets the null device instead.
    return !Deno.stdin.isTerminal() && streamType(0) === "device" ? null : new Uint8Array();
  },
};

/** A broken pipe is normal, as with `| head`. Any other write error is reported once. */
function reportWriteError(error: unknown): false {
  if (!(error instanceof Deno.errors.BrokenPipe) && osCode(error) !== "EPIPE" && !hasReportedError) {
    hasReportedError = true;
    systemTerminal.note(`error: cannot write to standard output: ${osReason(error)}`);
  }
  return false;
}
