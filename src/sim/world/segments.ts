// The segment files of a simulated disk, and its free space.
import type { Draft } from "../../common/draft.ts";
import { Random } from "../../machine/define/random.ts";
import type { Segment, SegmentFiles } from "../../node/log/segment.ts";
import { StateDamage } from "../../node/node_state.ts";
import type { NodeOptions } from "../../node/ports.ts";
import { DEFAULT_SIZES, type Sizes } from "../../node/sizes.ts";
import { keptOnDisk, spareOnDisk } from "../../node/status/headroom.ts";
import type { ChainState } from "../../store/chain_state.ts";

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

interface Host {
  readonly node: { readonly state: ChainState; readonly sizes: Draft<Sizes> } | null;
  readonly segments: SimSegments;
  readonly options: {
    readonly seed: number;
    readonly sizes?: Sizes;
    readonly sharedUntilMs?: number;
    trueNow(): number;
  };
}

/** How long another program takes the free space of a disk, or leaves it alone. */
const PERIOD_MS = 300;

/**
 * Returns the options for the node of a host with a finite disk. It gets its own sizes, because measurements change
 * them.
 */
export function finiteDisk(host: Host): Pick<NodeOptions, "sizes" | "measureSpace"> {
  return { sizes: { ...host.options.sizes ?? DEFAULT_SIZES }, measureSpace: () => measureDisk(host) };
}

/**
 * Measures a simulated disk as a server does. Until `sharedUntilMs`, another program leaves no space for growth half of
 * the time.
 */
function measureDisk({ node, segments, options }: Host): { resource: string; spareWeight: number } {
  const nowMs = options.trueNow();
  const ownBytes = segments.bytes;
  const contents = node?.state.contents;
  const isTaken = nowMs < options.sharedUntilMs! && new Random(options.seed, Math.floor(nowMs / PERIOD_MS)).chance(0.5);
  const disk = { freeBytes: isTaken ? 0 : segments.capacity - ownBytes, ownBytes, stateFileBytes: 0 };
  // Like a server, the host gives up history before it fills the disk.
  if (node !== null && 2 * ownBytes > segments.capacity) {
    node.sizes.kept = Math.min(node.sizes.kept, keptOnDisk(disk, contents?.bytes ?? 0));
  }
  const { bytes = 0, rows, longestValue = 0 } = contents ?? {};
  return { resource: "disk", spareWeight: spareOnDisk(disk, bytes, rows?.size ?? 0, longestValue) };
}
