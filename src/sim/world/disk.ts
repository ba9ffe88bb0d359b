// The simulated disk. A save overwrites copies of the state, as in the real file. A crash may lose or tear what is not
// durable yet.
import { newestSave, pairOf } from "../../node/log/state_copies.ts";
import type { Random } from "../../machine/define/random.ts";

/** A pending save. */
export interface Writing {
  /** The encoded state. */
  readonly text: string;
  /** Called when it is durable. */
  readonly done: (error: Error | null) => void;
}

/** A text, or a function that returns it. Most saved states are never read, and so need no encoding. */
type Text = string | (() => string);

class Save implements Writing {
  #text: Text;

  constructor(text: Text, readonly done: Writing["done"] = () => {}) {
    this.#text = text;
  }

  get text(): string {
    return typeof this.#text === "string" ? this.#text : this.#text = this.#text();
  }
}

/** A readable copy of a state. */
interface Copy {
  readonly save: number;
  readonly content: Writing;
}

/** A state file with several copies. */
export class SimDisk {
  /** The pending save, if any. */
  writing: Writing | null = null;
  /** How much of the last save was written before a crash; `null` if all of it was. */
  torn: string | null = null;
  /** Whether saves hang. */
  hung = false;
  /** The original content of a damaged file. */
  beforeRot: string | null = null;
  /** A backup of the file, kept off this disk. */
  backup: string | null = null;
  /** The storage ID whose state was rolled back by restoring the backup. */
  forgetfulMemory: string | null = null;
  #copies: (Copy | null)[] = [];
  #lastSave = 0;
  #durable: Writing | null = null;
  #isSpoiled = false;

  /** `placesOf` says which copies a save overwrites. */
  constructor(readonly placesOf: (save: number) => readonly number[] = pairOf) {}

  /** The durable content. Assigning it creates a new file. */
  get durable(): string | null {
    return this.#durable?.text ?? null;
  }

  set durable(text: string | null) {
    this.#durable = text === null ? null : new Save(text);
    this.#isSpoiled = false;
    this.#lastSave = 0;
    const copy = this.#durable && { save: 0, content: this.#durable };
    for (const save of [0, 1]) this.#write(save, copy);
  }

  /** Makes a new file with the same content, as the first save after each start does. */
  renew(): void {
    this.durable = this.#durable?.text ?? null;
  }

  /** Replaces the file with its backup. */
  putBack(): void {
    this.durable = this.backup;
    this.beforeRot = null;
  }

  /** Begins a save. */
  save(text: string | (() => string), done: (error: Error | null) => void): void {
    this.writing = new Save(text, done);
  }

  /** Finishes the current save. */
  complete(): void {
    const { writing } = this;
    if (writing === null || this.hung) return;
    this.writing = null;
    this.#replace(writing);
    writing.done(null);
  }

  /** Simulates power loss. `saved` decides whether the pending save survives; by default that is random. */
  crash(random: Random, saved?: boolean): void {
    const { writing } = this;
    this.writing = null;
    this.torn = null;
    if (writing === null) return;
    const whole = random.chance(1 / 3);
    if (saved ?? whole) return this.#replace(writing);
    this.torn = writing.text.slice(0, random.below(writing.text.length + 1));
    if (this.torn !== "") this.#write(this.#lastSave + 1, null);
  }

  #replace(content: Writing): void {
    this.#durable = content;
    this.beforeRot = null;
    this.#write(++this.#lastSave, { save: this.#lastSave, content });
  }

  #write(save: number, copy: Copy | null): void {
    for (const place of this.placesOf(save)) this.#copies[place] = copy;
  }

  /** Whether the file is damaged. */
  get rotten(): boolean {
    return this.beforeRot !== null;
  }

  /** Flips a bit in all copies. */
  rot(random: Random): void {
    const text = this.durable;
    if (text === null) return;
    this.beforeRot ??= text;
    const at = random.below(text.length);
    const flipped = String.fromCharCode(text.charCodeAt(at) ^ (1 << random.below(7)));
    this.#durable = new Save(text.slice(0, at) + flipped + text.slice(at + 1));
  }

  /**
   * Damages one copy of the newest state. Returns `false` if a copy is damaged already, which lasts until a start
   * rewrites the file.
   */
  spoil(): boolean {
    if (this.#isSpoiled || this.rotten) return false;
    const place = this.#copies.findIndex((copy) => copy?.save === this.#lastSave);
    if (place < 0) return false;
    this.#isSpoiled = true;
    this.#copies[place] = null;
    const left = this.#copies.filter((copy) => copy !== null);
    const newest = newestSave(left.map(({ save }) => save));
    const found = left.find(({ save }) => save === newest);
    if (found === undefined) this.beforeRot = this.durable;
    else this.#durable = found.content;
    return true;
  }
}
