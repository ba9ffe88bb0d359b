import type { Update } from "../../../store/entry.ts";
import type { UpdateResult } from "../../../store/sessions.ts";
import { callOf, isCommand } from "../call.ts";
import type { Scheduler } from "../scheduler.ts";
import type { RuntimeNode } from "../runtime_node.ts";

/**
 * Puts updates in the scheduler's order. An entry may be cut after any of them, by its proposer or when it is applied,
 * so only those at its front are sure to make progress.
 *
 * @internal
 */
export class EntryOrder {
  /**
   * Plain writes go first only after an entry with a command. If they always did, large writes could starve commands.
   */
  #writesGoFirst = true;
  /** How many updates this node has last arranged in this instance. */
  #arranged = 0;
  /** Whether updates compete for a place in an entry. Until they do, they keep their order of arrival. */
  #isContended = false;

  constructor(
    private readonly node: RuntimeNode,
    private readonly scheduler: Scheduler,
  ) {}

  /** The sort is stable, so plain writes keep the order that their conditions need (C5 in safety.md). */
  arrange(updates: readonly Update[], background: readonly Update[]): readonly Update[] {
    this.#arranged = updates.length + background.length;
    if (background.length === 0 && !this.#isContended) return updates;
    const ranked = [...updates, ...background].map((update) => ({ update, rank: this.#rankOf(update) }));
    return ranked.sort((a, b) => a.rank - b.rank).map(({ update }) => update);
  }

  /** Call this after each entry, whoever has proposed it. */
  applied(results: readonly UpdateResult[]): void {
    const { sizes, replication: { proposals } } = this.node;
    if (results.length === 0) return;
    const calls = results.filter(({ update }) => isCommand(update));
    this.#writesGoFirst = calls.length > 0;
    for (const { update } of calls) this.scheduler.endTurn(callOf(update));
    const last = calls.at(-1)?.update;
    // An entry is filled from the front of the queue. If the queue exceeds one entry, the backlog of one token could
    // keep the updates of other tokens out of it.
    const mayHideOthers = last?.token !== undefined && proposals.bytes > sizes.entry;
    const wasHeavy = last !== undefined && this.scheduler.yields(callOf(last));
    this.#isContended = results.length < this.#arranged || wasHeavy || mayHideOthers;
    if (this.#isContended && last !== undefined) proposals.sort((update) => this.#rankOf(update));
    this.#arranged = 0;
  }

  #rankOf(update: Update): number {
    if (isCommand(update)) return this.scheduler.rankOf(callOf(update));
    return this.#writesGoFirst ? Number.MIN_SAFE_INTEGER : 0;
  }
}
