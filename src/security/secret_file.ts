import { readSecrets, type Secrets } from "./secret.ts";

/** How long a program goes on without looking at its secret file while all is well, in milliseconds. */
export const ROUTINE_LOOK_MS = 1000;
/** The same after a sign that the file has changed. Anybody can give such signs, and must not keep the disk busy with them. */
export const URGENT_LOOK_MS = 10;

/** A secret file that may change while the program runs. It is read again and not watched, which also works for links and mounted files. */
export class SecretFile {
  /** What the file said when it could last be used. */
  secrets: Secrets;
  /** Why the file cannot be used now; `null` if it can. */
  trouble: string | null = null;
  #readAtMs: number;

  /** Throws a `ConfigurationError` if the file cannot be used. `check` throws for secrets that this program must not take later. */
  static async open(path: string, check: (secrets: Secrets) => void = () => {}): Promise<SecretFile> {
    const first = readSecrets(path);
    // The program may go to another directory.
    const absolute = (await import("node:path")).resolve(path);
    return new SecretFile(first, () => {
      const secrets = readSecrets(absolute);
      check(secrets);
      return secrets;
    });
  }

  /** `read` returns what the file says now, or throws. */
  constructor(first: Secrets, readonly read: () => Secrets, readonly now: () => number = () => performance.now()) {
    this.secrets = first;
    this.#readAtMs = now();
  }

  /** Reads the file, unless that was done within `maxAgeMs`. Returns whether the secrets have changed. */
  look(maxAgeMs: number): boolean {
    const nowMs = this.now();
    if (nowMs - this.#readAtMs < maxAgeMs) return false;
    this.#readAtMs = nowMs;
    const before = this.secrets;
    try {
      this.secrets = this.read();
      this.trouble = null;
    } catch (error) {
      // Somebody may be copying the file at this moment, so the program keeps its secrets.
      this.trouble = error instanceof Error ? error.message : String(error);
    }
    return before.allowsSigned !== this.secrets.allowsSigned || before.ring.join(";") !== this.secrets.ring.join(";");
  }
}
