// The streams and environment of a command.
import { osCode, osReason } from "../../system/platform/errors.ts";
import { platform } from "../../system/platform/platform.ts";
import { renderForTerminal } from "../../system/platform/escape.ts";

/**
 * Standard streams and environment variables, replaceable in tests. Pipes and files get the exact bytes. A stream that
 * is a terminal gets no control characters but newlines and tabs, so only text that must stay on one line needs
 * `escapeForTerminal`.
 */
export interface Terminal {
  /** Whether standard output is a terminal. */
  readonly isInteractive: boolean;
  /** Set for the nodes of `demo`, `bench` and `lab`, whose state is deleted when the command ends. */
  readonly hasTemporaryState?: boolean;
  env(name: string): string | undefined;
  /**
   * Writes to standard output synchronously. Bytes get no `end`. `isRaw` lets controls reach a terminal. Returns
   * `false` on failure.
   */
  print(line: string | Uint8Array, end?: string, isRaw?: boolean): boolean;
  /** Writes to standard output asynchronously. Resolves with `false` on failure. */
  write(text: string): Promise<boolean>;
  /** Writes a line to standard error, for notes and errors. */
  note(line: string): void;
  /** If standard output is an empty file that every user can read, makes it private. */
  protectOutput?(): void;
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

function bytesFor(isTerminal: boolean, data: string | Uint8Array): Uint8Array {
  if (!isTerminal) return typeof data === "string" ? encoder.encode(data) : data;
  return encoder.encode(renderForTerminal(typeof data === "string" ? data : new TextDecoder().decode(data)));
}

export async function writeAll(stream: Pick<Deno.FsFile, "write">, bytes: Uint8Array): Promise<void> {
  for (let written = 0; written < bytes.length;) written += await stream.write(bytes.subarray(written));
}

const isInteractive = Deno.stdout.isTerminal();

export const systemTerminal: Terminal = {
  isInteractive,
  env: platform.env,
  print(line, end = "\n", isRaw = false) {
    try {
      const bytes = bytesFor(isInteractive && !isRaw, typeof line === "string" ? line + end : line);
      for (let written = 0; written < bytes.length;) written += Deno.stdout.writeSync(bytes.subarray(written));
      return true;
    } catch (error) {
      return reportWriteError(error);
    }
  },
  async write(text) {
    try {
      await writeAll(Deno.stdout, bytesFor(isInteractive, text));
      return true;
    } catch (error) {
      return reportWriteError(error);
    }
  },
  protectOutput() {
    const { fchmodSync, fstatSync } = globalThis.process.getBuiltinModule("node:fs");
    try {
      const file = fstatSync(1);
      if (file.isFile() && file.size === 0 && file.mode & 0o004) fchmodSync(1, 0o600);
    } catch {
      // The file belongs to another user, or its file system has no modes.
    }
  },
  unblockNotes() {
    notes ??= Promise.resolve();
  },
  note(line) {
    const bytes = bytesFor(Deno.stderr.isTerminal(), `${line}\n`);
    if (notes !== null) {
      notes = notes.then(() => writeAll(Deno.stderr, bytes)).catch(() => {});
      return;
    }
    try {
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
