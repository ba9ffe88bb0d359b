import type { FileSystem, OpenedFile, OpenMode } from "../../src/system/storage/atomic_file.ts";

/** An in-memory volume that can be copied. Unlike `CrashDisk` it keeps no history, which makes saves cheap. */
export class Volume implements FileSystem {
  readonly #files = new Map<string, { bytes: Uint8Array }>();

  copy(): Volume {
    const copy = new Volume();
    for (const [path, { bytes }] of this.#files) copy.#files.set(path, { bytes: bytes.slice() });
    return copy;
  }

  mkdirSync(path: string): void {
    this.#files.set(path, { bytes: new Uint8Array() });
  }

  statSync(path: string): void {
    this.#file(path);
  }

  readFileSync(path: string): Uint8Array {
    return this.#file(path).bytes.slice();
  }

  removeSync(path: string): void {
    this.#file(path);
    this.#files.delete(path);
  }

  renameSync(from: string, to: string): void {
    this.#files.set(to, this.#file(from));
    this.#files.delete(from);
    for (const path of [...this.#files.keys()].filter((path) => path.startsWith(`${from}/`))) {
      this.renameSync(path, to + path.slice(from.length));
    }
  }

  openSync(path: string, mode?: OpenMode): OpenedFile {
    const file = mode?.read ? this.#file(path) : this.#files.get(path) ?? { bytes: new Uint8Array() };
    if (mode !== undefined) this.#files.set(path, file);
    let at = 0;
    return {
      readSync(buffer) {
        const bytes = file.bytes.subarray(at, at += buffer.length);
        buffer.set(bytes);
        return bytes.length || null;
      },
      writeSync(bytes) {
        const size = Math.max(at + bytes.length, file.bytes.length);
        if (size > file.bytes.buffer.byteLength) {
          // Large files are written in pieces, and copying them for each would take quadratic time.
          const grown = new Uint8Array(Math.max(size, 2 * file.bytes.length));
          grown.set(file.bytes);
          file.bytes = grown;
        }
        file.bytes = new Uint8Array(file.bytes.buffer, 0, size);
        file.bytes.set(bytes, at);
        at += bytes.length;
        return bytes.length;
      },
      seekSync: (offset, whence) => at = Number(offset) + (whence === Deno.SeekMode.End ? file.bytes.length : 0),
      syncSync() {},
      syncDataSync() {},
      tryLockSync: () => true,
      unlockSync() {},
      close() {},
    };
  }

  #file(path: string): { bytes: Uint8Array } {
    const file = this.#files.get(path);
    if (file === undefined) throw new Deno.errors.NotFound(`No such file or directory (os error 2): open '${path}'`);
    return file;
  }
}
