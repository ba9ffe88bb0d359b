// Finds the keys of a transaction as they were just before it, without a read or a condition that could make it retry.
import { entryOf } from "../client/kv/encoding.ts";
import { type StoreOptions, TIMEOUT_MS } from "../http/store.ts";
import { isKeyChange } from "../state/changes.ts";
import { MAX_LIST_BYTES, take } from "../state/listing.ts";
import { instanceOf, revisionOf, type Row } from "../state/steps.ts";
import { DELETES, GETS, type Operation } from "./operations.ts";
import { type Pair, resultsTooLarge } from "./protocol.ts";

/**
 * Notes the local node's rows before the transaction is proposed. However old they are, the node's history of changes
 * brings them up to the revision that the transaction gets.
 */
export class PriorState {
  readonly #rows = new Map<string, Row | undefined>();
  readonly #prefixes: string[] = [];
  readonly #instanceNumber: number;
  readonly #clusterId: string | undefined;

  /** A node that is out of touch may never learn of the transaction, although its client reaches other nodes. */
  static isAvailable({ node }: StoreOptions): boolean {
    return node.state.store !== null && node.health.isInTouch;
  }

  /** Waits until the local node has applied everything that is chosen, or the time is up. */
  static async catchUp({ client, name }: StoreOptions): Promise<void> {
    await client.kv.get("", { keysOnly: true, node: name, timeoutMs: TIMEOUT_MS });
  }

  /** Call this before proposing the operations. Throws if they read too much. */
  static track(options: StoreOptions, operations: readonly Operation[]): PriorState | null {
    return PriorState.isAvailable(options) ? new PriorState(options, operations) : null;
  }

  private constructor(private readonly options: StoreOptions, operations: readonly Operation[]) {
    const { state, instanceNumber } = options.node;
    const { rows } = state.store!;
    [this.#instanceNumber, this.#clusterId] = [instanceNumber, state.clusterId];
    let room = MAX_LIST_BYTES;
    for (const [index, { verb, key }] of operations.entries()) {
      if (DELETES.includes(verb)) continue;
      const row = rows.get(key);
      this.#rows.set(key, row);
      if (!GETS.includes(verb)) continue;
      if (verb === "get-tree") this.#prefixes.push(key);
      const found = take(verb === "get-tree" ? rows.withPrefix(key) : row ? [row] : [], Infinity, room);
      if (found.next !== undefined || room < 0) throw resultsTooLarge();
      room -= found.bytes;
      // It also returns what the transaction has written so far.
      for (const earlier of operations.slice(0, index)) {
        if (verb === "get-tree" ? earlier.key.startsWith(key) : earlier.key === key) room -= earlier.value.length;
      }
      for (const row of found.items) this.#rows.set(row[0], row);
    }
  }

  /** Returns the keys before this revision; `null` if the local node has not reached it, or lacks a part of the history. */
  async before(revision: number): Promise<Pair[] | null> {
    const { node } = this.options;
    const last = instanceOf(revision);
    if (node.instanceNumber <= last) await PriorState.catchUp(this.options);
    const { store, clusterId } = node.state;
    if (store === null || clusterId !== this.#clusterId || node.instanceNumber <= last) return null;
    if (last < this.#instanceNumber || store.history.from(node.instanceNumber) > this.#instanceNumber) return null;
    for (const [[instanceNumber, changes]] of store.history.since(this.#instanceNumber)) {
      if (instanceNumber > last) break;
      for (const change of changes) {
        if (!isKeyChange(change) || revisionOf(change) >= revision || !this.#covers(change[0])) continue;
        this.#rows.set(change[0], change[1] === null ? undefined : change);
      }
    }
    return [...this.#rows.values()].filter((row) => row !== undefined).map(entryOf);
  }

  #covers(key: string): boolean {
    return this.#rows.has(key) || this.#prefixes.some((prefix) => key.startsWith(prefix));
  }
}
