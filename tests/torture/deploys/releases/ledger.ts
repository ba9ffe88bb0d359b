// What the booking service has acknowledged to its users, and so must still have.
import type { ActionName, Fields } from "./app.ts";

/** A request whose outcome is `unknown` may take effect at any later time. */
export type Outcome = "acknowledged" | "refused" | "unknown";

interface Entry {
  fields: Fields;
  outcome: Outcome;
  /** The seats that a resize without an outcome asks for. The booking gets no other resize meanwhile. */
  openSeats?: number | undefined;
  readonly letters: Set<ActionName>;
}

/** Resizes go to this many of the latest bookings, so that each build changes those of the previous one. */
const RECENT = 30;

export class Ledger {
  /** The builds that have run an acknowledged command. */
  readonly builds = new Set<string>();
  readonly #entries = new Map<string, Entry>();
  readonly #wrongLetters: string[] = [];

  get ids(): string[] {
    return [...this.#entries.keys()];
  }

  /** The acknowledged bookings whose actions have not all run. */
  get awaitingLetters(): string[] {
    const entries = [...this.#entries.values()];
    return entries.filter(({ outcome, letters }) => outcome === "acknowledged" && letters.size < 2)
      .map(({ fields }) => fields.id);
  }

  /** Some bookings lack the note, so that a schema that requires it is stricter. */
  beginBooking(hasPhone: boolean): Fields {
    const number = this.#entries.size;
    const fields = {
      id: `b${number}`,
      guest: `guest ${number}`,
      seats: 1,
      ...(number % 4 !== 1 && { note: `note ${number}` }),
      ...(hasPhone && { phone: `phone ${number}` }),
    };
    this.#entries.set(fields.id, { fields, outcome: "unknown", letters: new Set() });
    return fields;
  }

  endBooking(id: string, outcome: Outcome, code?: string): void {
    const entry = this.#entries.get(id)!;
    entry.outcome = outcome;
    if (code !== undefined) entry.fields = { ...entry.fields, code };
  }

  /** Returns `null` if no booking is free for it. */
  beginResize(random: number): Fields | null {
    const free = [...this.#entries.values()]
      .filter(({ outcome, openSeats }) => outcome === "acknowledged" && openSeats === undefined).slice(-RECENT);
    const entry = free[Math.floor(random * free.length)];
    if (entry === undefined) return null;
    entry.openSeats = entry.fields.seats + 1;
    return { id: entry.fields.id, seats: entry.openSeats };
  }

  endResize(id: string, outcome: Outcome): void {
    const entry = this.#entries.get(id)!;
    if (outcome === "acknowledged") entry.fields = { ...entry.fields, seats: entry.openSeats! };
    if (outcome !== "unknown") entry.openSeats = undefined;
  }

  recordLetter(action: ActionName, id: string, note: string | undefined): void {
    const entry = this.#entries.get(id);
    entry?.letters.add(action);
    if (entry === undefined || entry.fields.note === note) return;
    this.#wrongLetters.push(`${action} of ${id} has the note ${note} instead of ${entry.fields.note}`);
  }

  /**
   * Compares a host's answers for `ids` with the acknowledgements, and the letters so far. `hidden` is a field that
   * the host's build cannot show.
   */
  losses(
    ids: readonly string[],
    found: readonly (Partial<Record<keyof Fields, unknown>> | null)[],
    hidden?: string,
  ): string[] {
    return this.#wrongLetters.concat(ids.flatMap((id, at) => {
      const { fields, outcome, openSeats } = this.#entries.get(id)!;
      const item = found[at];
      if (!item) return outcome === "acknowledged" ? [`${id} is missing`] : [];
      if (outcome === "refused") return [`${id} exists, although it was refused`];
      const expected = { ...fields, ...(openSeats !== undefined && item.seats === openSeats && { seats: openSeats }) };
      return Object.entries(expected).filter(([name, value]) => name !== hidden && Object(item)[name] !== value)
        .map(([name, value]) => `${id} has ${name} ${Object(item)[name]} instead of ${value}`);
    }));
  }
}
