// The simulated disk: its state file, and the one save that is not durable yet. A crash may lose or tear that.
import type { Random } from "../../machine/define/random.ts";

/** A pending save. */
export interface Writing {
  /** The encoded state. */
  readonly text: string;
  /** Called when it is durable. */
  readonly done: (error: Error | null) => void;
}

/** A pending save, with its effect on the disk. */
interface PendingWrite extends Writing {
  complete(): void;
  /** Loses power during the write. */
  interrupt(random: Random, survives: boolean): void;
}

/** Most saved states are never read, and so need no encoding. */
function lazily(text: string | (() => string)): () => string {
  return () => typeof text === "string" ? text : text = text();
}

/** A state file, which is replaced atomically. */
export class SimDisk {
  /** How much of the last save was written before a crash; `null` if all of it was. */
  torn: string | null = null;
  /** Whether saves hang. */
  hung = false;
  /** The original content of a damaged file. */
  beforeRot: string | null = null;
  /**
   * Whether a record in the journal of this file is damaged.
   *
   * @internal
   */
  hasRottenJournal = false;
  /** A backup of the file, kept off this disk. */
  backup: string | null = null;
  /** The storage ID whose state was rolled back by restoring the backup. */
  forgetfulMemory: string | null = null;
  #pending: PendingWrite | null = null;
  #durable: (() => string) | null = null;

  /** The pending save, if any. */
  get writing(): Writing | null {
    return this.#pending;
  }

  /** The durable content. Assigning it creates a new file. */
  get durable(): string | null {
    return this.#durable?.() ?? null;
  }

  set durable(text: string | null) {
    this.#durable = text === null ? null : lazily(text);
    this.hasRottenJournal = false;
  }

  /** Replaces the file with its backup. */
  putBack(): void {
    this.durable = this.backup;
    this.beforeRot = null;
  }

  /** Begins a save. */
  save(text: string | (() => string), done: (error: Error | null) => void): void {
    const content = lazily(text);
    const complete = (): void => {
      this.#durable = content;
      this.beforeRot = null;
    };
    const interrupt = (_: Random, survives: boolean): void => void (survives && complete());
    this.write({
      get text() {
        return content();
      },
      ...{ done, complete, interrupt },
    });
  }

  /**
   * Begins a save that does not replace the file.
   *
   * @internal
   */
  write(pending: PendingWrite): void {
    this.#pending = pending;
  }

  /** Finishes the current save. */
  complete(): void {
    const pending = this.#pending;
    if (pending === null || this.hung) return;
    this.#pending = null;
    pending.complete();
    pending.done(null);
  }

  /** Simulates power loss. `saved` decides whether the pending save survives; by default that is random. */
  crash(random: Random, saved?: boolean): void {
    const pending = this.#pending;
    this.#pending = null;
    this.torn = null;
    if (pending === null) return;
    const whole = random.chance(1 / 3);
    pending.interrupt(random, saved ?? whole);
    if (!(saved ?? whole)) this.torn = pending.text.slice(0, random.below(pending.text.length + 1));
  }

  /** Whether the state is damaged. */
  get rotten(): boolean {
    return this.beforeRot !== null || this.hasRottenJournal;
  }

  /** Flips a bit in all copies of the file. */
  rot(random: Random): void {
    const text = this.durable;
    if (text === null) return;
    this.beforeRot ??= text;
    const at = random.below(text.length);
    const flipped = String.fromCharCode(text.charCodeAt(at) ^ (1 << random.below(7)));
    this.#durable = lazily(text.slice(0, at) + flipped + text.slice(at + 1));
  }
}
