import type { LogFiles } from "./log_files.ts";
import type { SegmentSource } from "./segment_source.ts";

/** Writes series of segments, one segment at a time. */
export class SegmentWriter {
  #sources: SegmentSource[] = [];
  #isWriting = false;

  /** `written` is called after each segment, and must call `advance` unless the node stops. */
  constructor(
    private readonly files: Pick<LogFiles, "write" | "remove">,
    private readonly directory: () => string,
    private readonly written: (error: Error | null) => void,
  ) {}

  /** A series for which a save waits goes first. */
  add(source: SegmentSource, isAwaited: boolean): void {
    if (isAwaited) this.#sources.unshift(source);
    else this.#sources.push(source);
  }

  /** Stops writing a series, and deletes its segments. */
  abandon(source: SegmentSource): void {
    this.#sources = this.#sources.filter((other) => other !== source);
    for (const name of source.names) this.files.remove(this.directory(), name);
  }

  /** Starts the next write, if one is due. */
  advance(): void {
    if (this.#isWriting || this.#sources.length === 0) return;
    this.#sources = this.#sources.filter(({ isComplete }) => !isComplete);
    const source = this.#sources[0];
    if (source === undefined) return;
    const [name, segment] = source.next;
    this.#isWriting = true;
    this.files.write(this.directory(), name, segment, source.copies, (error) => {
      this.#isWriting = false;
      if (error !== null) return this.written(error);
      if (this.#sources.includes(source)) source.advance();
      else this.files.remove(this.directory(), name);
      this.written(null);
    });
  }
}
