import { randomBytes } from "node:crypto";
import { isJournal } from "../../node/log/files.ts";
import { ignoreErrors, osCode } from "../platform/errors.ts";
import { join } from "../platform/paths.ts";
import { FROM_END } from "../platform/file_system.ts";
import { closing, inheritOwner, type Machine, writeAll } from "./atomic_file.ts";

/**
 * The reserve is as large as the node's other files within these bounds, and takes at most this share of a small disk.
 */
const RESERVE = { minBytes: 8_000_000, maxBytes: 32_000_000, share: 0.2 };
/** How many bytes one call adds to the reserve file. It is limited, because writing blocks the node. */
const STEP_BYTES = 2_000_000;

function reservePath(statePath: string): string {
  return statePath.replace(/(\.json)?$/, ".reserve");
}

function wantedReserve(freeBytes: number, ownBytes: number): number {
  const { minBytes, maxBytes, share } = RESERVE;
  return Math.min(Math.max(ownBytes, minBytes), maxBytes, share * (freeBytes + ownBytes));
}

/** Returns 0 if the file is missing or cannot be examined. */
export function sizeOf({ files }: Machine, path: string): number {
  return ignoreErrors(() => (files.statSync(path) as Deno.FileInfo).size) ?? 0;
}

/** Returns whether a `StateError` is due to a full disk. */
export function isDiskFull(error: unknown): boolean {
  return error instanceof Error && ["ENOSPC", "EDQUOT"].includes(osCode(error.cause) ?? "");
}

/** Deletes the reserve, and returns whether there was one. If so, calls `released`. */
export function releaseReserve({ files }: Machine, statePath: string, released: () => void): boolean {
  try {
    files.removeSync(reservePath(statePath));
    released();
    return true;
  } catch {
    return false;
  }
}

/**
 * Measures the files of a node, and keeps a reserve file, whose space lets it go on when another program has filled the
 * disk.
 */
export class OwnFiles {
  /** The sizes of the files in the log directory, by name. That of a segment never changes. */
  #sizes = new Map<string, number>();

  constructor(private readonly machine: Machine, private readonly statePath: string) {}

  /** The reserve file counts neither as one of the node's files nor as free space, even while it is missing. */
  measure(
    logDirectory: string,
    freeBytes: number,
  ): Readonly<Record<"freeBytes" | "ownBytes" | "reserveBytes", number>> {
    const known = this.#sizes;
    let ownBytes = sizeOf(this.machine, this.statePath);
    this.#sizes = new Map();
    try {
      for (const { name } of this.machine.files.readDirSync?.(logDirectory) ?? []) {
        const isSegment = name.endsWith(".json") && !isJournal(name.slice(0, -".json".length));
        const bytes = (isSegment ? known.get(name) : undefined) ?? sizeOf(this.machine, join(logDirectory, name));
        this.#sizes.set(name, bytes);
        ownBytes += bytes;
      }
    } catch {
      // There is no directory yet, or clients hold all descriptors.
      for (const bytes of (this.#sizes = known).values()) ownBytes += bytes;
    }
    const reserveBytes = sizeOf(this.machine, reservePath(this.statePath));
    const missingBytes = Math.max(wantedReserve(freeBytes + reserveBytes, ownBytes) - reserveBytes, 0);
    return { freeBytes: Math.max(freeBytes - missingBytes, 0), ownBytes, reserveBytes };
  }

  /** Adds to the reserve if it is too small and the disk has space. */
  growReserve(freeBytes: number, ownBytes: number): void {
    const path = reservePath(this.statePath);
    const bytes = sizeOf(this.machine, path);
    const wanted = wantedReserve(freeBytes + bytes, ownBytes);
    if (bytes + STEP_BYTES > wanted || freeBytes < wanted + STEP_BYTES) return;
    try {
      const file = this.machine.files.openSync(path, { write: true, create: true, mode: 0o600 });
      closing(file, () => {
        inheritOwner(this.machine, path);
        file.seekSync(0, FROM_END);
        // A file system that compresses would store zeros in no space.
        writeAll(file, randomBytes(STEP_BYTES));
      });
    } catch {
      // The node works without a reserve, and the next call tries again.
    }
  }
}
