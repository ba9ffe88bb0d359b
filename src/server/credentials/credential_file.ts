import { platform } from "../../system/platform/platform.ts";
import { PolledFile } from "../../system/security/polled_file.ts";
import { variableAt } from "../../system/security/secret.ts";

export interface ReloadLog {
  reloaded(text: string): void;
  warn(text: string): void;
}

export interface CredentialFormat<T> {
  /** What the log calls it. */
  readonly name: string;
  readonly paths: readonly string[];
  /** Whether new texts count only once two successive reloads have seen them. */
  readonly mustSettle?: boolean;
  read(path: string): string;
  /** Gets the text of each path. Throws if they cannot replace `current`, which is `null` at the start. */
  parse(texts: readonly string[], current: T | null): T;
  describe(content: T): string;
}

/** Files of the HTTP service that are reloaded together. Logs each change, and each problem once. */
export class CredentialFile<T> {
  readonly listeners: (() => void)[] = [];
  /** Why the files on disk are not in force; `null` if they are. */
  problem: string | null = null;
  readonly #file: PolledFile<{ readonly texts: readonly string[]; readonly parsed: T }>;
  #previousError: string | null = null;

  /** Throws a `ConfigurationError` if the files are unusable. */
  constructor(readonly format: CredentialFormat<T>, private readonly log: ReloadLog, now?: () => number) {
    const { paths, read, parse, mustSettle } = format;
    const first = paths.map((path) => read(path));
    // A pipe can be read only once, and opening it again may block the node.
    const isRegular = paths.map((path) => variableAt(path) === undefined && platform.statSync(path).isFile);
    let latest = first;
    this.#file = new PolledFile({ texts: first as readonly string[], parsed: parse(first, null) }, () => {
      const before = this.#file.content;
      const texts = paths.map((path, index) => isRegular[index] ? read(path) : first[index]!);
      const equals = (other: readonly string[]) => texts.every((text, index) => text === other[index]);
      const isChanging = mustSettle && !equals(latest);
      latest = texts;
      return isChanging || equals(before.texts) ? before : { texts, parsed: parse(texts, before.parsed) };
    }, now);
  }

  get content(): T {
    return this.#file.content.parsed;
  }

  /** Reads the files, unless that was done within `maxAgeMs`. */
  reload(maxAgeMs: number): void {
    if (!this.#file.reload(maxAgeMs)) return;
    const { name, paths, describe } = this.format;
    this.log.reloaded(`reloaded the ${name} from ${paths[0]}: ${describe(this.content)}`);
    for (const listener of this.listeners) listener();
  }

  /**
   * Reloads, and warns of an error only if the previous poll has seen it too. One that passes sooner may be a file that
   * is being copied.
   */
  poll(): void {
    this.reload(0);
    const error = this.#file.lastError;
    if (error === null) this.problem = null;
    else if (error === this.#previousError) {
      const problem = `keeps its previous ${this.format.name}. ${error.replace(/\.$/, "")}`;
      if (problem !== this.problem) this.log.warn(problem);
      this.problem = problem;
    }
    this.#previousError = error;
  }
}
