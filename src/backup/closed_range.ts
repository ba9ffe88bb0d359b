// Keeps the keys of a restore closed from its first transaction to its last. See `store/closed_ranges.ts`.
//
// The ID of a range is `RANDOM SCOPE CONTENTS MODE`. The scope is a checksum of the source's keys and of the prefix of
// its deletions, by which a later restore knows that it writes all that an unfinished one may have written. The
// contents are a checksum of the items.
import { crc32 } from "node:zlib";
import type { CallOptions, KvStep, KvWriteOutcome, PaxosClient } from "../client/client.ts";
import { CHANGES_RANGE } from "../client/calls/writes.ts";
import { overlapping } from "../store/closed_ranges.ts";
import type { ClosedRange, RangeChange } from "../store/operations.ts";
import { describePrefix, REFUSALS } from "../store/refusals.ts";
import { revisionAt } from "../store/steps.ts";
import type { Items } from "./item.ts";
import { type Plan, type PlanOptions, WRITES } from "./plan.ts";
import { commonPrefix, lookUp, orThrow, ReadError } from "./store_contents.ts";

const OVERWRITES = "overwrite";

export class RestoreRange implements AsyncDisposable {
  /** The prefix that this restore may have closed, and has not opened. */
  prefix: string | undefined;
  /** Whether it replaces values, also because the restore that it repeats did. */
  readonly overwrite: boolean;
  /** Whether the keys may be a mixture, so that only a finished restore may open them. */
  #isPartial: boolean;
  readonly #id: string;
  /** The ranges that the next transaction replaces. */
  #held: readonly ClosedRange[];

  /**
   * Finds the unfinished restores that this one finishes. `options` must have `EVEN_IF_CLOSED`. Throws a `ReadError`.
   */
  static async of(
    client: PaxosClient,
    source: Items,
    options: PlanOptions,
    warn: (text: string) => void,
  ): Promise<RestoreRange> {
    const { overwrite, deletePrefix, ...call } = options;
    const { first } = await lookUp(client, source.items(), call, deletePrefix);
    let scope = crc32(JSON.stringify([deletePrefix]));
    let contents = 0;
    for (const item of source.items()) {
      scope = crc32(`${item.key}\n`, scope);
      contents = crc32(JSON.stringify(item), contents);
    }
    const isCovered = ([prefix, id]: ClosedRange): boolean => {
      const [, itsScope, itsContents] = id.split(" ").map(Number);
      // Without overwriting, other values would stay beside those that the unfinished restore has written.
      if (!overwrite) return itsScope === scope && itsContents === contents;
      return itsScope === scope || (deletePrefix !== undefined && prefix.startsWith(deletePrefix));
    };
    const covered = first.closed.filter(isCovered);
    // The nodes refuse only writes, which a dry run lacks, and so does a source that agrees with the mixture.
    refuseToEnter(first.closed.filter((range) => !covered.includes(range)), source, deletePrefix);
    const mode = overwrite || covered.some(([, id]) => id.endsWith(OVERWRITES)) ? OVERWRITES : "add";
    const id = `${crypto.randomUUID().slice(0, 8)} ${scope} ${contents} ${mode}`;
    return new RestoreRange(client, call, id, covered, warn);
  }

  private constructor(
    private readonly client: PaxosClient,
    private readonly call: CallOptions,
    id: string,
    covered: readonly ClosedRange[],
    private readonly warn: (text: string) => void,
  ) {
    this.#id = id;
    this.#held = covered;
    this.overwrite = id.endsWith(OVERWRITES);
    this.#isPartial = covered.length > 0;
  }

  /** Whether it finishes another restore, and so must close its keys even for one transaction. */
  get takesOver(): boolean {
    return this.#held.length > 0;
  }

  /** Closes the keys that the plan writes, and those of the restores that it takes over. Throws a `ReadError`. */
  async close(plan: Plan): Promise<void> {
    const written = plan.select(...WRITES).map(([, { key }]) => key);
    const prefix = commonPrefix(written, commonPrefix(this.#held.map(([prefix]) => prefix)))!;
    const sent = await changeRange(
      this.client,
      { prefix, from: this.#held.map(([, id]) => id), to: this.#id },
      this.call,
    );
    if (sent.outcome !== "not_chosen") [this.prefix, this.#held] = [prefix, [[prefix, this.#id]]];
    if (sent.outcome === "chosen") return;
    throw new ReadError({ outcome: sent.outcome === "unknown" ? "unknown" : "refused", reason: sent.reason });
  }

  /** Returns whether a client may have written a closed key after the plan had read it. Throws a `ReadError`. */
  async hasChangedSince({ instance }: Plan): Promise<boolean> {
    for await (const page of this.client.kv.pages(this.prefix, { ...this.call, keysOnly: true })) {
      if (orThrow(page).revision >= revisionAt(instance)) return true;
    }
    return false;
  }

  /** Writes a batch, unless another restore has taken over. */
  async write(writer: Pick<PaxosClient["kv"], "txn">, steps: readonly KvStep[]): Promise<KvWriteOutcome> {
    const options = { ...this.call, [CHANGES_RANGE]: { prefix: this.prefix!, from: [this.#id], to: this.#id } };
    const sent = await writer.txn(steps, options);
    this.#isPartial ||= sent.outcome !== "not_chosen";
    return sent;
  }

  async open(): Promise<KvWriteOutcome> {
    const sent = await changeRange(this.client, { prefix: this.prefix!, from: [this.#id] }, this.call);
    if (sent.outcome === "chosen") this.prefix = undefined;
    return sent;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    if (this.prefix !== undefined && !this.#isPartial) await this.open();
    if (this.prefix === undefined) return;
    this.warn(`the nodes refuse ${describePrefix(this.prefix)} until a restore has finished`);
  }
}

/** Throws a `ReadError` if the source or its deletions reach into one of these ranges. */
function refuseToEnter(ranges: readonly ClosedRange[], source: Items, deletePrefix: string | undefined): void {
  const [deleted] = deletePrefix === undefined ? [] : overlapping(ranges, deletePrefix);
  const entered = deleted ??
    ranges.find(([prefix]) => Iterator.from(source.items()).some(({ key }) => key.startsWith(prefix)));
  if (entered === undefined) return;
  const reason = `${REFUSALS.closedRange(entered[0]).text}. A repeat needs the same file, --prefix and --delete`;
  throw new ReadError({ outcome: "refused", reason });
}

export function changeRange(client: PaxosClient, change: RangeChange, call: CallOptions): Promise<KvWriteOutcome> {
  const options = { ...call, [CHANGES_RANGE]: change };
  return client.kv.txn([], options);
}
