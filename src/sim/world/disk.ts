// The simulated disk. A save overwrites copies of the state, as in the real file. A crash may lose or tear what is not durable yet.
import { newestSave, pairOf } from "../../node/state_copies.ts";
import type { Random } from "../../machine/random.ts";

/** A pending save. */
export interface Writing {
  /** The encoded state. */
  readonly text: string;
  /** Called when it is durable. */
  readonly done: (error: Error | null) => void;
}

/** A readable copy of a state. */
interface Copy {
  readonly save: number;
  readonly text: string;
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
  #durable: string | null = null;
  #isSpoiled = false;

  /** `placesOf` says which copies a save overwrites. */
  constructor(readonly placesOf: (save: number) => readonly number[] = pairOf) {}

  /** The durable content. Assigning it creates a new file. */
  get durable(): string | null {
    return this.#durable;
  }

  set durable(text: string | null) {
    this.#durable = text;
    this.#isSpoiled = false;
    this.#lastSave = 0;
    const copy = text === null ? null : { save: 0, text };
    for (const save of [0, 1]) this.#write(save, copy);
  }

  /** Makes a new file with the same content, as the first save after each start does. */
  renew(): void {
    this.durable = this.#durable;
  }

  /** Replaces the file with its backup. */
  putBack(): void {
    this.durable = this.backup;
    this.beforeRot = null;
  }

  /** Begins a save. */
  save(text: string, done: (error: Error | null) => void): void {
    this.writing = { text, done };
  }

  /** Finishes the current save. */
  complete(): void {
    const { writing } = this;
    if (writing === null || this.hung) return;
    this.writing = null;
    this.#replace(writing.text);
    writing.done(null);
  }

  /** Simulates power loss. `saved` decides whether the pending save survives; by default that is random. */
  crash(random: Random, saved?: boolean): void {
    const { writing } = this;
    this.writing = null;
    this.torn = null;
    if (writing === null) return;
    const whole = random.chance(1 / 3);
    if (saved ?? whole) return this.#replace(writing.text);
    this.torn = writing.text.slice(0, random.below(writing.text.length + 1));
    if (this.torn !== "") this.#write(this.#lastSave + 1, null);
  }

  #replace(text: string): void {
    this.#durable = text;
    this.beforeRot = null;
    this.#write(++this.#lastSave, { save: this.#lastSave, text });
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
    if (this.#durable === null) return;
    this.beforeRot ??= this.#durable;
    const at = random.below(this.#durable.length);
    const flipped = String.fromCharCode(this.#durable.charCodeAt(at) ^ (1 << random.below(7)));
    this.#durable = this.#durable.slice(0, at) + flipped + this.#durable.slice(at + 1);
  }

  /** Damages one copy of the newest state, unless one is damaged already. The next start makes a new file. */
  spoil(): boolean {
    if (this.#isSpoiled || this.rotten) return false;
    const place = this.#copies.findIndex((copy) => copy?.save === this.#lastSave);
    if (place < 0) return false;
    this.#isSpoiled = true;
    this.#copies[place] = null;
    const left = this.#copies.filter((copy) => copy !== null);
    const newest = newestSave(left.map(({ save }) => save));
    const found = left.find(({ save }) => save === newest);
    if (found === undefined) this.beforeRot = this.#durable;
    else this.#durable = found.text;
    return true;
  }
}
