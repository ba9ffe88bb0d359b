import { invariant } from "../../../paxos/chain/invariant.ts";
import type { Cursor, InstanceChanges } from "../../../store/rows/changes.ts";
import type { Contents } from "../../../store/rows/contents.ts";
import { setBounded } from "../../../common/bounded_map.ts";
import type { Context } from "../../context.ts";
import type { FetchMessage, PeerMessage, Slice } from "../../../protocol/messages.ts";

/**
 * Cuts the store into slices for peers. It keeps nothing about a transfer, so any node can continue one.
 *
 * @internal
 */
export class Donor {
  /** The instance in each peer's latest message. It only saves a round trip, so it may be wrong. */
  readonly #reportedInstances = new Map<string, number>();

  constructor(readonly node: Context) {}

  heard(from: string, message: PeerMessage): void {
    const isKnown = "instanceNumber" in message && message.clusterId === this.node.state.clusterId;
    if (isKnown && this.#reportedInstances.has(from)) this.#reportedInstances.set(from, message.instanceNumber!);
    else setBounded(this.#reportedInstances, from, isKnown ? message.instanceNumber! : null);
  }

  /**
   * Returns a slice with everything that a peer seems to lack; `undefined` if that is nothing, or too much to send
   * unasked.
   */
  sliceFor(name: string): Slice | undefined {
    const { instanceNumber, sizes, state: { contents } } = this.node;
    const since = this.#reportedInstances.get(name) ?? -1;
    if (since >= instanceNumber) return undefined;
    const hasChanges = since >= contents.history.from(instanceNumber);
    if ((hasChanges ? contents.history.weightSince(since) : contents.weight) > sizes.unasked) return undefined;
    const [slice] = this.cut(contents, since, null);
    return this.#isLastSlice(slice, null) ? slice : undefined;
  }

  /** Sends a snapshot. It has no more keys than the slice does. */
  sendSnapshot(to: string, answers: string | null, slice: Slice | undefined = this.sliceFor(to)): void {
    const { instanceNumber, hasVote, out, state } = this.node;
    const snapshot = state.summary();
    const lease = this.node.leaseView();
    const hasExpired = lease === "none" && snapshot.leaseWindowMs !== undefined;
    const optional = { ...(hasExpired && { hasVote }), ...(slice && { slice }) };
    out.send(to, { type: "snapshot", instanceNumber, snapshot, lease, answers, ...optional });
  }

  /** Answers a request for the next slice. The last one comes with a snapshot. */
  receiveFetch(from: string, { of, since, cursor, answers }: FetchMessage): void {
    const { node, node: { instanceNumber, state: { clusterId, contents } } } = this;
    // The receiver would ignore a slice of an earlier instance than it has.
    if (of !== clusterId || (since ?? 0) > instanceNumber) return;
    const [slice, weight] = this.cut(contents, since ?? -1, cursor);
    // A full session table and a full slice do not fit in one message.
    if (weight <= node.sizes.slice && this.#isLastSlice(slice, cursor)) this.sendSnapshot(from, answers, slice);
    else node.out.send(from, { type: "slice", instanceNumber, slice, size: contents.digest });
  }

  /**
   * A page is as large as the changes can be, or new keys could outrun the pages.
   *
   * @internal
   */
  protected get pageWeight(): number {
    return this.node.sizes.slice;
  }

  #isLastSlice({ upTo, page }: Slice, cursor: Cursor | null): boolean {
    return upTo === this.node.instanceNumber && (page === undefined ? cursor === null : page.next === "");
  }

  /**
   * Returns the changes from instance `since` on, plus a page if they reach the present. If the history lacks them, it
   * restarts at page one.
   */
  protected cut(contents: Contents, since: number, cursor: Cursor | null): readonly [slice: Slice, weight: number] {
    const { instanceNumber, sizes } = this.node;
    invariant(since <= instanceNumber, "a slice never begins after its donor's instance");
    if (since < contents.history.from(instanceNumber)) [since, cursor] = [instanceNumber, ""];
    const changes: InstanceChanges[] = [];
    let total = 0;
    for (const [record, weight] of contents.history.since(since)) {
      if (total > 0 && total + weight > sizes.slice) return [{ since, upTo: record[0], changes }, total];
      changes.push(record);
      total += weight;
    }
    const slice = { since, upTo: instanceNumber, changes };
    if (cursor === null || total > sizes.slice) return [slice, total];
    const [page, weight] = contents.page(cursor, this.pageWeight);
    return [{ ...slice, page }, total + weight];
  }
}
