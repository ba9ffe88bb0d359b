// The segment files of a simulated disk.
import type { Segment, SegmentFiles } from "../../node/log/segment.ts";
import { StateDamage } from "../../node/node_state.ts";
import type { Random } from "../../machine/define/random.ts";

interface File {
  readonly text: string;
  /** How many of its copies are intact. */
  readonly copies: number;
}

/**
 * A write is durable only once it completes. A deletion may be undone by a crash.
 *
 * @internal
 */
export class SimSegments implements SegmentFiles {
  /** The size of the disk, for the fault `disks`. */
  capacity = 10_000_000;
  #files = new Map<string, File>();
  #removed = new Map<string, File>();
  #writing: { readonly path: string; readonly text: string; readonly done: (error: null) => void } | null = null;

  /** `began` is called whenever a write of a segment begins. */
  constructor(private readonly began: () => void, private readonly copies = 2) {}

  get isWriting(): boolean {
    return this.#writing !== null;
  }

  /** The number of durable segments. */
  get size(): number {
    return this.#files.size;
  }

  get bytes(): number {
    return this.#files.values().reduce((sum, { text }) => sum + this.copies * text.length, 0);
  }

  read(directory: string, name: string): Segment {
    const file = this.#files.get(`${directory}/${name}`);
    if (!file?.copies) throw new StateDamage("damaged", `its segment ${name} is ${file ? "damaged" : "missing"}`);
    return JSON.parse(file.text);
  }

  write(directory: string, name: string, segment: Segment, done: (error: Error | null) => void): void {
    this.#writing = { path: `${directory}/${name}`, text: JSON.stringify(segment), done };
    this.began();
  }

  remove(directory: string, name: string): void {
    const path = `${directory}/${name}`;
    const file = this.#files.get(path);
    if (file !== undefined) this.#removed.set(path, file);
    this.#files.delete(path);
  }

  list(directory: string): string[] {
    const prefix = `${directory}/`;
    return [...this.#files.keys()].filter((path) => path.startsWith(prefix)).map((path) => path.slice(prefix.length));
  }

  /** Also repairs the damaged copies, as a real start does. */
  keepOnly(directory: string, names: readonly string[]): void {
    for (const [path, file] of this.#files) {
      if (!path.startsWith(`${directory}/`)) continue;
      const name = path.slice(directory.length + 1);
      if (names.includes(name)) this.#files.set(path, { ...file, copies: this.copies });
      else this.remove(directory, name);
    }
  }

  /** Finishes the pending write. Its sync of the directory also makes the deletions durable. */
  complete(): void {
    const writing = this.#writing!;
    this.#writing = null;
    this.#removed.clear();
    this.#files.set(writing.path, { text: writing.text, copies: this.copies });
    writing.done(null);
  }

  crash(random: Random): void {
    const writing = this.#writing;
    for (const [path, file] of this.#removed) if (random.chance(0.5)) this.#files.set(path, file);
    if (writing !== null && random.chance(0.5)) {
      this.#files.set(writing.path, { text: writing.text, copies: this.copies });
    }
    this.#writing = null;
    this.#removed.clear();
  }

  /** Damages one copy of the newest segment, unless it has lost one already. */
  spoil(): void {
    const [path, file] = [...this.#files].at(-1) ?? [];
    if (file?.copies === this.copies) this.#files.set(path!, { ...file, copies: file.copies - 1 });
  }

  wipe(): void {
    this.#files.clear();
  }
}
