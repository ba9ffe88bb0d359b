import { ConfigurationError, osReason } from "../../system/platform/errors.ts";

/** Writes a trace as JSON Lines. `trace` calls `write` once per line. */
export function writeTraceFile(path: string, trace: (write: (line: string) => void) => void): void {
  const lines: string[] = [];
  trace((line) => lines.push(`${line}\n`));
  try {
    Deno.writeTextFileSync(path, lines.join(""));
  } catch (error) {
    const advice = "Choose a file in a writable directory";
    throw new ConfigurationError(`Cannot write the trace to ${path}: ${osReason(error)}. ${advice}.`, { cause: error });
  }
}
