// Keeps the answer of a command under its idempotency key. The proposer adds the row to the command's own writes, so a
// replica or a backup has both or neither. An answer stays valid until maintenance has deleted it.
import type { Output, Write } from "../../../store/operations.ts";
import { tryParse } from "../../../common/json.ts";
import { kindOfCode, REFUSALS } from "../../../store/refusals.ts";
import type { Program } from "../../program.ts";
import type { Rows } from "../workspace.ts";
import { fingerprintOf } from "./call_fingerprint.ts";
import type { Call } from "../call.ts";
import { groupFor, storedGroups } from "./answer_rows.ts";

/** Joining gives a flat string, which V8 compares faster than the result of `+`. */
function keyIn(group: string, { token = "", idempotencyKey }: Call): string {
  return [group, token, "/", idempotencyKey].join("");
}

/**
 * The answers as the proposer of one entry sees them. Each holds a hash of the call, its result or refusal, and the
 * machine version for which it is meant.
 */
export class KeptAnswers {
  /** The prefix of the answers that this entry adds. */
  readonly #newGroup: string;
  readonly #groups: ReadonlySet<string>;

  /** `rows` has the writes of the entry so far, and `stored` does not. */
  constructor(
    private readonly rows: Rows,
    stored: Rows,
    private readonly program: Pick<Program, "model" | "calls">,
    now: number,
    ttlMs: number,
  ) {
    this.#newGroup = groupFor(now, ttlMs);
    this.#groups = new Set(storedGroups(stored)).add(this.#newGroup);
  }

  /** Returns the kept answer or a refusal if the idempotency key keeps the command from running; otherwise `null`. */
  screen(given: Call): Output | null {
    for (const group of this.#groups) {
      const kept = this.rows.get(keyIn(group, given));
      if (kept !== undefined) return this.#outputOf(kept[1], given);
    }
    return null;
  }

  #outputOf(answer: string, given: Call): Output {
    const { call, result, refusal, data, version } = Object(tryParse(answer));
    if (Number.isInteger(version) && !this.#meansTheSameIn(version, given)) {
      return { writes: [], failure: REFUSALS.keyAnswered(version) };
    }
    if (call !== fingerprintOf(given)) return { writes: [], failure: REFUSALS.keyReused() };
    // The types are checked because a restore can write any value, and peers drop an entry whose output is malformed.
    if (typeof refusal !== "string") return { writes: [], ...(typeof result === "string" && { result }) };
    return { writes: [], failure: { code: "machine", text: refusal, ...(typeof data === "string" && { data }) } };
  }

  /** Returns whether the command and its answer have the same shape in another version. */
  #meansTheSameIn(other: number, call: Call): boolean {
    const { binding, name } = call;
    if (binding === null || (binding.since <= other && other <= binding.version)) return true;
    if (!call.isSingle) return false;
    const since = this.program.calls.unchangedSince("commands", name, Math.max(other, binding.version));
    return since <= Math.min(other, binding.version);
  }

  /** Returns the write that keeps a result or a deliberate refusal. After any other failure, a repeat runs again. */
  writeFor(given: Call, { result, failure }: Output): Write | null {
    if (failure !== undefined && kindOfCode(failure.code) !== "refusal") return null;
    const { model } = this.program;
    const version = model && Math.min(given.binding?.version ?? Infinity, model.version);
    const answer = { call: fingerprintOf(given), result, refusal: failure?.text, data: failure?.data, version };
    return [keyIn(this.#newGroup, given), JSON.stringify(answer)];
  }
}
