// A file that names the timer which a node is running. A timer that ends the process, as by exhausting its memory,
// would otherwise do so again after every restart, on every node.
import { ignoreErrors } from "../platform/errors.ts";
import { FROM_START, type OpenedFile } from "../platform/file_system.ts";
import { serverPlatform } from "../platform/server_platform.ts";

/** The length of the record, which is overwritten in place. */
const BYTES = 128;

/** It is never synced, because it only has to outlive the process. A node works without it, so errors are ignored. */
export class TimerMarker {
  readonly #path: string;
  readonly #last: { readonly key: string; readonly crashes: number };
  #file: OpenedFile | undefined;

  constructor(statePath: string) {
    this.#path = statePath.replace(/(\.json)?$/, ".timer");
    // The file is missing if no timer has run here.
    const record = ignoreErrors(() => serverPlatform.files.readFileSync(this.#path)) ?? new Uint8Array();
    const [crashes, key = ""] = new TextDecoder().decode(record).split(" ");
    this.#last = { key, crashes: Number(crashes) };
  }

  /** Records the timer that is about to run, or none. Returns how many times in a row the process has ended in it. */
  mark(key: string | null): number {
    const crashes = key === this.#last.key ? this.#last.crashes : 0;
    try {
      this.#file ??= serverPlatform.files.openSync(this.#path, { write: true, create: true, mode: 0o600 });
      this.#file.seekSync(0, FROM_START);
      this.#file.writeSync(new TextEncoder().encode((key === null ? "" : `${crashes + 1} ${key}`).padEnd(BYTES)));
    } catch {
      // The disk may be full.
    }
    return crashes;
  }

  close(): void {
    this.#file?.close();
    this.#file = undefined;
  }
}
