import { PolledFile } from "./polled_file.ts";
import { readSecrets, type Secrets, variableAt } from "./secret.ts";

export { MIN_RELOAD_INTERVAL_MS, RELOAD_INTERVAL_MS } from "./polled_file.ts";

/** The cluster's secret file, which may change at run time. */
export class SecretFile extends PolledFile<Secrets> {
  /** Throws a `ConfigurationError` if the file is unusable. `check` can veto a later reload by throwing. */
  static async open(path: string, check: (secrets: Secrets) => void = () => {}): Promise<SecretFile> {
    const first = readSecrets(path);
    if (variableAt(path) !== undefined) return new SecretFile(first, () => first);
    // The working directory may change later.
    const absolute = (await import("node:path")).resolve(path);
    return new SecretFile(first, () => {
      const secrets = readSecrets(absolute);
      check(secrets);
      return secrets;
    });
  }

  get secrets(): Secrets {
    return this.content;
  }

  protected override isSame(before: Secrets, after: Secrets): boolean {
    return before.allowsSigned === after.allowsSigned && before.ring.join(";") === after.ring.join(";");
  }
}
