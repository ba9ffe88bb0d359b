// The file operations that storage needs. They have the form of Deno's, which therefore needs no adapter.

export type OpenedFile =
  & Pick<Deno.FsFile, "readSync" | "writeSync" | "seekSync" | "syncSync" | "syncDataSync" | "close">
  & Pick<Deno.FsFile, "tryLockSync" | "unlockSync">
  & Partial<Pick<Deno.FsFile, "sync">>;

export type OpenMode = Pick<Deno.OpenOptions, "read" | "write" | "create" | "createNew" | "mode">;

/** What the offset of `seekSync` is relative to. */
export const FROM_START: Deno.SeekMode = 0;
export const FROM_END: Deno.SeekMode = 2;

export interface FileSystem {
  mkdirSync(path: string, options: { recursive: boolean; mode: number }): void;
  /** Opens a file. Without a mode, opens a directory to sync it. */
  openSync(path: string, mode?: OpenMode): OpenedFile;
  readFileSync(path: string): Uint8Array;
  /** Deletes a file or an empty directory. */
  removeSync(path: string): void;
  /** Must replace `to` atomically. */
  renameSync(from: string, to: string): void;
  /** Throws a `NotFound` error if there is no such file. */
  statSync(path: string): unknown;
  /**
   * Uses `access`, and returns `false` on any error. After a `stat`, Linux gives the file's next write a precise
   * timestamp, which makes its sync half as slow again.
   */
  existsSync?(path: string): boolean;
  chownSync?(path: string, uid: number, gid: number | null): void;
  readDirSync?(path: string): Iterable<{ readonly name: string }>;
  /** Without the following, background work uses the blocking calls. */
  readFile?(path: string): Promise<Uint8Array>;
  open?(path: string, mode?: OpenMode): Promise<Pick<Deno.FsFile, "write" | "sync" | "close">>;
  rename?(from: string, to: string): Promise<void>;
  remove?(path: string): Promise<void>;
}
