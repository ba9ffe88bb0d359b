import { readSecrets, type Secrets } from "./secret.ts";

/** Normal interval between reloads of the secret file. */
export const RELOAD_INTERVAL_MS = 1000;
/** Minimum interval between reloads. Anyone can trigger one with an invalid message, so they are rate-limited. */
export const MIN_RELOAD_INTERVAL_MS = 10;

/** A secret file that may change at run time. It is polled rather than watched, which also works for symlinks and mounts. */
export class SecretFile {
  /** The last valid content. */
  secrets: Secrets;
  /** The error of the last reload; `null` if it succeeded. */
  lastError: string | null = null;
  #readAtMs: number;

  /** Throws a `ConfigurationError` if the file is unusable. `check` can veto a later reload by throwing. */
  static async open(path: string, check: (secrets: Secrets) => void = () => {}): Promise<SecretFile> {
    const first = readSecrets(path);
    // The working directory may change later.
    const absolute = (await import("node:path")).resolve(path);
    return new SecretFile(first, () => {
      const secrets = readSecrets(absolute);
      check(secrets);
      return secrets;
    });
  }

  constructor(first: Secrets, readonly read: () => Secrets, readonly now: () => number = () => performance.now()) {
    this.secrets = first;
    this.#readAtMs = now();
  }

  /** Reads the file, unless that was done within `maxAgeMs`. Returns whether the secrets have changed. */
  reload(maxAgeMs: number): boolean {
    const nowMs = this.now();
    if (nowMs - this.#readAtMs < maxAgeMs) return false;
    this.#readAtMs = nowMs;
    const before = this.secrets;
    try {
      this.secrets = this.read();
      this.lastError = null;
    } catch (error) {
      // The file may be half written, so keep the current secrets.
      this.lastError = error instanceof Error ? error.message : String(error);
    }
    return before.allowsSigned !== this.secrets.allowsSigned || before.ring.join(";") !== this.secrets.ring.join(";");
  }
}
