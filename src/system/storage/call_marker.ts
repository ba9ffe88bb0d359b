// A file that says which calls of the state machine are running. Its first line is a header in JSON, and its second
// lists the calls. Both are overwritten in place, so anything after them is left over.
import { ignoreErrors } from "../platform/errors.ts";
import { FROM_START, type OpenedFile } from "../platform/file_system.ts";
import { serverPlatform } from "../platform/server_platform.ts";

const encoder = new TextEncoder();

/** It is never synced, because it only has to outlive the process. A node works without it, so errors are ignored. */
export class CallMarker<Header> {
  readonly #path: string;
  #file: OpenedFile | undefined;
  #headerBytes = 0;
  #list = "";

  constructor(statePath: string) {
    this.#path = statePath.replace(/(\.json)?$/, ".calls");
  }

  /** Returns what the last process has left; `null` if the file is missing or unreadable. */
  read(): readonly [Header, running: number[]] | null {
    return ignoreErrors(() => {
      const [header, running] = new TextDecoder().decode(serverPlatform.files.readFileSync(this.#path)).split("\n");
      return [JSON.parse(header!), running!.split(" ").slice(1).map(Number)] as const;
    });
  }

  /** Replaces the header. Call this before any other write. */
  setHeader(header: Header): void {
    const line = `${JSON.stringify(header)}\n`;
    this.#headerBytes = encoder.encode(line).length;
    this.#write(0, line + this.#list);
  }

  add(ids: readonly number[]): void {
    const added = ` ${ids.join(" ")}`;
    this.#write(this.#headerBytes + this.#list.length, added);
    this.#list += added;
  }

  clear(): void {
    this.#list = "";
    this.#write(this.#headerBytes, "");
  }

  #write(offset: number, text: string): void {
    ignoreErrors(() => {
      this.#file ??= serverPlatform.files.openSync(this.#path, { write: true, create: true, mode: 0o600 });
      this.#file.seekSync(offset, FROM_START);
      this.#file.writeSync(encoder.encode(`${text}\n`));
    });
  }

  close(): void {
    this.#file?.close();
    this.#file = undefined;
  }
}
