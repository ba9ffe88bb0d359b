import type { Keys } from "../../node/machine/replicated/program.ts";
import { MACHINE_PREFIX } from "../../node/state/machine_keys.ts";

/** The rows of one collection. An item's `id` is its encoded key, and its `text` is JSON. */
export class Items {
  readonly prefix: string;

  constructor(readonly keys: Keys, readonly name: string) {
    this.prefix = `${MACHINE_PREFIX}${name}/`;
  }

  /** `+` would build a rope, which V8 compares more slowly. */
  keyOf(id: string): string {
    return [this.prefix, id].join("");
  }

  stored(id: string): string | null {
    return this.keys.get(this.keyOf(id));
  }

  /** Returns the text that the machine's code sees. */
  read(id: string): string | null {
    const text = this.stored(id);
    return text === null ? null : this.current(id, text);
  }

  /** Like `read`, if the stored text is at hand. */
  current(_id: string, text: string): string {
    return text;
  }

  write(id: string, text: string | null): void {
    this.keys.set(this.keyOf(id), text);
  }
}
