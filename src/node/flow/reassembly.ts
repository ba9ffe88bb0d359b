import { setBounded } from "../../common/bounded_map.ts";
import type { Chunk, StreamKind } from "../../protocol/chunks.ts";

/** Maximum number of incomplete streams. Without a secret, anybody can send chunks. */
const MAX_STREAMS = 256;
/** Their maximum total size in UTF-16 units, including `CHUNK_COST` for each chunk. */
const MAX_UNITS = 16_000_000;
/** What a chunk takes in memory besides its text. */
const CHUNK_COST = 100;
/** An incomplete stream is kept this long, so that a client's retry continues it. */
const KEEP_MS = 30_000;

interface Incomplete {
  readonly kind: StreamKind;
  readonly length: number;
  /** The beginning, up to the first gap. */
  text: string;
  /** The chunks after a gap, the first one last. */
  readonly early: Chunk[];
  cost: number;
  heardAtMs: number;
}

/** Joins chunks, which may come twice, in any order and from several peers. */
export class Reassembly {
  /** Ordered by their latest chunk, least recent first. */
  readonly #streams = new Map<string, Incomplete>();
  readonly #completed = new Map<string, true>();
  #cost = 0;

  /** Returns how much of the stream is there, and its text if this chunk completes it. */
  add(chunk: Chunk, nowMs: number): { readonly upTo: number; readonly text?: string } {
    const { id, kind, length, offset } = chunk;
    if (this.#completed.has(id)) return { upTo: length };
    const stream = this.#streams.get(id) ?? { kind, length, text: "", early: [], cost: 0, heardAtMs: nowMs };
    const end = offset + chunk.text.length;
    const fits = kind === stream.kind && length === stream.length && end <= length;
    if (!fits || end <= Math.max(offset, stream.text.length)) return { upTo: stream.text.length };
    this.#remove(id);
    const { early } = stream;
    const before = early.findIndex((other) => other.offset <= offset);
    early.splice(before < 0 ? early.length : before, 0, chunk);
    while (early.length > 0 && early.at(-1)!.offset <= stream.text.length) {
      const next = early.pop()!;
      stream.text += next.text.slice(stream.text.length - next.offset);
    }
    if (stream.text.length === length) {
      // A finished update is not remembered here, so that a peer can send it again after `SentAhead` has evicted it.
      if (kind !== "update") setBounded(this.#completed, id, true, MAX_STREAMS);
      return { upTo: length, text: stream.text };
    }
    stream.heardAtMs = nowMs;
    stream.cost += chunk.text.length + CHUNK_COST;
    this.#cost += stream.cost;
    this.#streams.set(id, stream);
    this.expire(nowMs);
    return { upTo: stream.text.length };
  }

  expire(nowMs: number): void {
    for (const [id, { heardAtMs }] of this.#streams) {
      if (nowMs - heardAtMs < KEEP_MS && this.#streams.size <= MAX_STREAMS && this.#cost <= MAX_UNITS) return;
      this.#remove(id);
    }
  }

  #remove(id: string): void {
    this.#cost -= this.#streams.get(id)?.cost ?? 0;
    this.#streams.delete(id);
  }
}
