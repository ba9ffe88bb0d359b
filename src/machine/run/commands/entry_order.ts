import { type Invocation, isInvocation, type OperationResult } from "../../../store/operations.ts";
import { callOf } from "../call.ts";
import type { Item } from "./entry_run.ts";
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
  arrange(selected: readonly Item[], due: readonly Item[]): readonly Item[] {
    this.#arranged = selected.length + due.length;
    if (due.length === 0 && !this.#isContended) return selected;
    const ranked = [...selected, ...due].map((item) => ({ item, rank: this.#rankOf(item) }));
    return ranked.sort((a, b) => a.rank - b.rank).map(({ item }) => item);
  }

  /** Call this after each entry, whoever has proposed it. */
  applied(results: readonly OperationResult[]): void {
    const { sizes, replication: { proposals } } = this.node;
    if (results.length === 0) return;
    let last: Invocation | undefined;
    for (const { operation } of results) {
      if (operation.kind === "commit") this.scheduler.endTurn(callOf(last = operation.call));
    }
    this.#writesGoFirst = last !== undefined;
    // An entry is filled from the front of the queue. If the queue exceeds one entry, the backlog of one token could
    // keep the updates of other tokens out of it.
    const mayHideOthers = last !== undefined && callOf(last).token !== undefined && proposals.bytes > sizes.entry;
    const wasHeavy = last !== undefined && this.scheduler.yields(callOf(last));
    this.#isContended = results.length < this.#arranged || wasHeavy || mayHideOthers;
    if (this.#isContended && last !== undefined) proposals.sort((update) => this.#rankOf(update));
    this.#arranged = 0;
  }

  #rankOf(item: Item): number {
    if (isInvocation(item)) return this.scheduler.rankOf(callOf(item));
    return this.#writesGoFirst ? Number.MIN_SAFE_INTEGER : 0;
  }
}
