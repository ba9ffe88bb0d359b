// Finds the keys of a transaction as they were just before it, without a condition that could make it retry.
import type { KvEntry } from "../../client/client.ts";
import { ChangeCursor } from "../../client/kv/change_cursor.ts";
import { entryOf } from "../../client/kv/encoding.ts";
import { hasHistoryOf, isIntact } from "../http/node_view.ts";
import { RequestError } from "../http/requests.ts";
import { type StoreOptions, TIMEOUT_MS } from "../http/store.ts";
import { isKeyChange, isRestoreMark, type KeyChange } from "../../store/rows/changes.ts";
import { Contents } from "../../store/rows/contents.ts";
import { MAX_LIST_BYTES, take } from "../../store/rows/listing.ts";
import { instanceOf, revisionAt, revisionOf, type Row } from "../../store/steps.ts";
import type { Table } from "../../store/rows/table.ts";
import { DELETES, GETS, type Operation, selectionOf } from "./operations.ts";
import { resultsTooLarge } from "./protocol.ts";
import { createRow, pickAttributes } from "../../store/rows/row.ts";
import { EVEN_IF_CLOSED } from "../../protocol/requests.ts";
import { refusalOfRead } from "../../store/closed_ranges.ts";

/** How long to wait for the local node before asking the others, whose history is limited too. */
const CATCH_UP_MS = 500;
/** Leaves time for another node if one is down. */
const PEER_TIMEOUT_MS = 2000;

/**
 * Notes the rows before the transaction is proposed. However old they are, any node's history of changes brings them up
 * to the revision that the transaction gets.
 */
export class PriorState {
  readonly #rows = new Map<string, Row | undefined>();
  readonly #prefixes: string[] = [];
  readonly #clusterId: string | undefined;
  /** `#rows` includes all changes up to this cursor's position. */
  readonly #cursor: ChangeCursor;

  /**
   * Starts from the local copy; `null` if that may be far behind, or a restore has closed the keys. Throws if the
   * operations read too much.
   */
  static fromCopy(options: StoreOptions, operations: readonly Operation[]): PriorState | null {
    const { state, instanceNumber, execution: { health } } = options.node;
    if (!isIntact(state) || !health.isInTouch) return null;
    if (operations.some(({ verb, key }) => refusalOfRead(state.store, { key, prefix: verb === "get-tree" }))) {
      return null;
    }
    return new PriorState(options, operations, state.store.rows, instanceNumber);
  }

  /** Starts from a read that any node can answer. Throws if that fails, or the operations read too much. */
  static async fromRead(options: StoreOptions, operations: readonly Operation[]): Promise<PriorState> {
    const { client } = options;
    const { key, within } = selectionOf(operations.filter(({ verb }) => !DELETES.includes(verb)));
    const found = await client.kv.list(key, { within, atomic: true, timeoutMs: TIMEOUT_MS });
    if (found.outcome === "refused" && found.cause === "too_large") throw resultsTooLarge();
    if (found.outcome !== "value") throw notApplied(found.reason);
    const { entries, nodeInstanceNumber } = found;
    const { rows } = new Contents();
    rows.load(entries.map(rowOf));
    return new PriorState(options, operations, rows, nodeInstanceNumber);
  }

  private constructor(
    private readonly options: StoreOptions,
    operations: readonly Operation[],
    rows: Table<Row>,
    instanceNumber: number,
  ) {
    const target = { key: selectionOf(operations).key, prefix: true };
    this.#cursor = new ChangeCursor(options.client, target, revisionAt(instanceNumber) - 1);
    this.#clusterId = options.node.state.clusterId;
    let bytesLeft = MAX_LIST_BYTES;
    for (const [index, { verb, key }] of operations.entries()) {
      if (DELETES.includes(verb)) continue;
      const row = rows.get(key);
      this.#rows.set(key, row);
      if (!GETS.includes(verb)) continue;
      if (verb === "get-tree") this.#prefixes.push(key);
      const found = take(verb === "get-tree" ? rows.withPrefix(key) : row ? [row] : [], Infinity, bytesLeft);
      if (found.next !== undefined || bytesLeft < 0) throw resultsTooLarge();
      bytesLeft -= found.bytes;
      // A read also returns what earlier operations of the transaction have written, so count those values too.
      for (const earlier of operations.slice(0, index)) {
        if (verb === "get-tree" ? earlier.key.startsWith(key) : earlier.key === key) bytesLeft -= earlier.value.length;
      }
      for (const row of found.items) this.#rows.set(row[0], row);
    }
  }

  /**
   * Returns the keys before this revision, which node `reporter` has applied; `null` if no node has all the changes.
   */
  async before(revision: number, reporter: string | null): Promise<KvEntry[] | null> {
    const { client, name, node } = this.options;
    if (node.instanceNumber <= instanceOf(revision) && node.execution.health.isInTouch) {
      // A linearizable read waits until the node has applied everything that is chosen.
      await client.kv.get("", { ...EVEN_IF_CLOSED, keysOnly: true, node: name, timeoutMs: CATCH_UP_MS });
    }
    if (!this.#followOwnHistory(revision) && !await this.#followPeers(revision, reporter)) return null;
    return [...this.#rows.values()].filter((row) => row !== undefined).map(entryOf);
  }

  #followOwnHistory(revision: number): boolean {
    const { instanceNumber, state: { store } } = this.options.node;
    const first = instanceOf(this.#cursor.position + 1);
    const last = instanceOf(revision);
    if (!hasHistoryOf(this.options.node, this.#clusterId)) return false;
    if (last < first || instanceNumber <= last || store.history.from(instanceNumber) > first) return false;
    for (const [[instanceNumber, changes]] of store.history.since(first)) {
      if (instanceNumber > last) break;
      // A restore has begun meanwhile. The peers report a gap instead of its batches.
      if (changes.some(isRestoreMark) && changes.some((it) => isKeyChange(it) && this.#covers(it[0]))) return false;
      for (const change of changes) if (isKeyChange(change) && revisionOf(change) < revision) this.#apply(change);
    }
    return true;
  }

  /**
   * Reads the changes from the peers. This node may lag, or have a gap in its history because it has caught up by a
   * snapshot.
   */
  async #followPeers(revision: number, reporter: string | null): Promise<boolean> {
    const { name, node: { peers } } = this.options;
    // The cluster was re-created meanwhile.
    if (revision <= this.#cursor.position) return false;
    const limits = { timeoutMs: PEER_TIMEOUT_MS, untilMs: performance.now() + TIMEOUT_MS };
    for (const node of new Set(reporter === null || reporter === name ? peers : [reporter, ...peers])) {
      // The client throws for a member whose address it lacks.
      await this.#cursor.advanceTo(revision - 1, { ...limits, node }, (change) => this.#apply(change)).catch(() => {});
    }
    return this.#cursor.position === revision - 1 && !this.#cursor.isReplaced();
  }

  #apply(change: KeyChange): void {
    if (this.#covers(change[0])) this.#rows.set(change[0], change[1] === null ? undefined : change);
  }

  #covers(key: string): boolean {
    return this.#rows.has(key) || this.#prefixes.some((prefix) => key.startsWith(prefix));
  }
}

function notApplied(reason: string): RequestError {
  const what = "the transaction was not applied, because this node cannot read its keys";
  return new RequestError(`${what} (${reason}): try again, or ask another node`, 500);
}

/** The inverse of `entryOf`. */
function rowOf(entry: KvEntry): Row {
  const { key, text, bytes, revision, createRevision } = entry;
  const attributes = pickAttributes(text === null ? { ...entry, binary: true } : entry);
  return createRow(key, text ?? bytes.toBase64(), revision, createRevision, attributes);
}
