// One instance is open at a time, so an entry that takes seconds on a slow link would stop all other writes, and the
// renewals of leases. An update that large is therefore sent to the peers before it is proposed. Messages then have a
// reference in place of its text.
//
// This is compression with a shared dictionary: the receiver restores exactly the text that the sender has encoded. So
// safety depends only on an ID always naming the same text.
import { tryParse } from "../../common/json.ts";
import { MAX_STREAM_UNITS } from "../../store/limits.ts";
import type { Update } from "../../store/operations.ts";
import { randomId } from "../membership/storage_id.ts";
import type { Env } from "../ports.ts";

/** Encloses a reference. JSON text never has this character. */
const MARK = "\v";
/** A value of this length is also replaced by itself, as in the slice for a peer that has missed the accept. */
const MIN_VALUE_UNITS = 20_000;
/** The limits on what is kept: the time since the last use, the number of updates, and their total length. */
export const KEPT = { ms: 30_000, count: 32, units: 16_000_000 };

export interface LargeUpdate {
  readonly id: string;
  readonly tag: string;
  readonly text: string;
  /** The parts of the text that a reference can name. */
  readonly pieces: readonly string[];
  /** The peers that are known to have it. */
  readonly holders: Set<string>;
  /** Set once a peer has referred to it, which shows that a majority has it. */
  isReferenced: boolean;
  /** Set once this node has referred to it. */
  isOffered?: boolean;
  readonly addedAtMs: number;
  usedAtMs: number;
  /** How long it took to reach a majority. */
  quorumMs?: number;
}

/** The large updates that this node has recently sent or received. */
export class SentAhead {
  /** Least recently used first. */
  readonly #byId = new Map<string, LargeUpdate>();
  readonly #byObject = new WeakMap<Update, LargeUpdate>();

  constructor(private readonly env: Env) {}

  withId(id: string): LargeUpdate | undefined {
    return this.#byId.get(id);
  }

  /** Also finds a copy of the update, such as a client's retry. A faulty client may reuse a tag for another one. */
  find(update: Update): LargeUpdate | undefined {
    const large = this.#byObject.get(update) ??
      this.#byId.values().find(({ tag, text }) => tag === `${update.session}` && text === JSON.stringify(update));
    if (large !== undefined) this.#byObject.set(update, this.#use(large));
    return large;
  }

  /** By default, the ID includes the session, in case a restored virtual machine repeats its random numbers. */
  add(
    update: Update,
    id = `${randomId(this.env)} ${update.session.slice(1)}`,
    text = JSON.stringify(update),
  ): LargeUpdate {
    const values = (update.kind === "transaction" ? update.steps : [update])
      .flatMap((step) => "value" in step && step.value && step.value.length >= MIN_VALUE_UNITS ? step.value : []);
    // The proposer may add a field before the closing brace.
    const pieces = [text.slice(0, -1), ...values.map((value) => JSON.stringify(value))];
    const times = { addedAtMs: this.env.now(), usedAtMs: 0 };
    const large = this.#use({
      id,
      tag: `${update.session}`,
      text,
      pieces,
      holders: new Set(),
      isReferenced: false,
      ...times,
    });
    this.#byObject.set(update, large);
    this.expire();
    return large;
  }

  /** Returns the text of a message with references. A receiver that lacks one of those updates asks for it. */
  compress(text: string): string {
    const pieces = this.#byId.values().flatMap((large) =>
      large.pieces.map((piece, index) => ({ large, piece, index }))
    );
    // Whole updates come before values, which another update may share. Of equal values, the same one is always named.
    for (const { large, piece, index } of [...pieces].reverse().sort((a, b) => b.piece.length - a.piece.length)) {
      const parts = text.split(piece);
      if (parts.length === 1) continue;
      this.#use(large).isOffered = true;
      text = parts.join(MARK + JSON.stringify([large.id, index]) + MARK);
    }
    return text;
  }

  /** Reverses `compress`, or returns the IDs of the missing updates. A malformed reference yields an empty text. */
  expand(compressed: string): string | Set<string> {
    const missing = new Set<string>();
    let text = "";
    for (const [at, part] of compressed.split(MARK).entries()) {
      if (at % 2 === 0) {
        text += part;
        continue;
      }
      const { 0: id, 1: index } = Object(tryParse(part));
      if (typeof id !== "string" || !Number.isInteger(index) || text.length > MAX_STREAM_UNITS) return "";
      const large = this.withId(id);
      if (large === undefined) missing.add(id);
      else if (large.pieces[index] === undefined) return "";
      else {
        this.#use(large).isReferenced = true;
        text += large.pieces[index];
      }
    }
    return missing.size > 0 ? missing : text;
  }

  expire(): void {
    let units = this.#byId.values().reduce((sum, { text }) => sum + text.length, 0);
    for (const { id, text, usedAtMs } of this.#byId.values()) {
      if (this.env.now() - usedAtMs < KEPT.ms && this.#byId.size <= KEPT.count && units <= KEPT.units) return;
      this.#byId.delete(id);
      units -= text.length;
    }
  }

  #use(large: LargeUpdate): LargeUpdate {
    large.usedAtMs = this.env.now();
    this.#byId.delete(large.id);
    this.#byId.set(large.id, large);
    return large;
  }
}
