import { invariant } from "../../../paxos/chain/invariant.ts";
import { type Cursor, type Digest, type InstanceChanges, weightOf } from "../../../store/rows/changes.ts";
import { Contents } from "../../../store/rows/contents.ts";
import { historyWeightOf } from "../../../store/limits.ts";
import type { Row } from "../../../store/steps.ts";
import type { Slice } from "../../../protocol/messages.ts";
import { isSameRow } from "../../../store/rows/row.ts";

/**
 * What a transfer has received so far: the changes that the node has missed, or a new copy of the store. Nothing else
 * sees it until it is complete.
 *
 * @internal
 */
export class Stage {
  /** The new copy; `null` while changes suffice. */
  contents: Contents | null = null;
  /** Where the next page begins; `null` if no page is needed. */
  cursor: Cursor | null = null;
  /** How often a new copy was begun because the donor no longer had the changes. */
  restarts = 0;
  #pages = 0;
  #changes: InstanceChanges[] = [];
  #changesWeight = 0;

  /** `upTo` is the first instance whose changes are missing; `null` if the node's own store is of no use. */
  constructor(readonly clusterId: string, public upTo: number | null) {
    if (upTo === null) this.cursor = "";
  }

  /**
   * Adds the parts of a slice that are new, and returns whether there were any. Equal rows of `own` are shared, to save
   * memory.
   */
  add({ since, upTo, changes, page }: Slice, own: Contents | null): boolean {
    // The digest does not cover instance numbers, and the history relies on their order.
    if (changes.some(([at], index) => at >= upTo || at < (changes[index - 1]?.[0] ?? 0))) return false;
    if (!this.continues(since)) {
      if (page?.cursor !== "") return false;
      // The first request may have been answered twice.
      if (this.#pages > 1) this.restarts++;
      this.#pages = 0;
      [this.contents, this.cursor, this.upTo, this.#changes] = [new Contents(), "", upTo, []];
      this.contents.history.covers(upTo);
    }
    const { upTo: from, contents } = this;
    invariant(from !== null, "a stage without a position begins with the first page");
    invariant(contents === null || this.#changes.length === 0, "a stage holds either changes or a copy");
    // The page of an older slice would undo changes.
    if (upTo < from) return false;
    for (const record of changes.filter(([instanceNumber]) => instanceNumber >= from)) {
      const weight = weightOf(record[1]);
      if (contents === null) {
        invariant(record[0] >= (this.#changes.at(-1)?.[0] ?? 0), "staged changes are in the order of instances");
        this.#changes.push(record);
        this.#changesWeight += weight;
      }
      contents?.replay(record[1]);
      contents?.record(record, weight);
    }
    this.upTo = upTo;
    // A copy applies changes as they come, so its memory is bounded however long the node trails its peers.
    if (contents === null && this.#changesWeight > 2 * historyWeightOf(own?.bytes ?? 0)) {
      [this.upTo, this.cursor, this.#changes, this.#changesWeight] = [null, "", [], 0];
    }
    if (contents === null || page?.cursor !== this.cursor) return upTo > from;
    contents.replay(own === null ? page.rows : page.rows.map((row) => reuseIfSame(row, own.rows.get(row[0]))));
    contents.replay(page.leases);
    this.#pages++;
    this.cursor = page.next === "" ? null : page.next;
    return true;
  }

  /**
   * Returns whether a slice answers the request for what the stage lacks now. Following up on others would multiply the
   * requests.
   */
  expects({ since, page }: Slice): boolean {
    return this.upTo === null || since > this.upTo ||
      (since === this.upTo && (page?.cursor ?? this.cursor) === this.cursor);
  }

  /** Returns whether no change lies between the stage and a slice that begins with this instance. */
  protected continues(since: number): boolean {
    return this.upTo !== null && since <= this.upTo;
  }

  /**
   * Returns what a node at the instance `since` needs to restore a summary; `null` if the result would not have its
   * digest.
   */
  missingFor(digest: Digest, since: number, own: Contents | null): Contents | InstanceChanges[] | null {
    invariant(this.cursor === null, "a stage is installed only after its last page");
    if (this.contents !== null) return this.contents.digest.sum === digest.sum ? this.contents : null;
    const changes = this.#changes.filter(([instanceNumber]) => instanceNumber >= since);
    return own?.sumAfter(changes) === digest.sum ? changes : null;
  }
}

function reuseIfSame(row: Row, own: Row | undefined): Row {
  return own !== undefined && isSameRow(own, row) ? own : row;
}
