import { partitionPoint } from "../../common/key_order.ts";
import type { InstanceChanges } from "./changes.ts";
import { invariant } from "../../paxos/chain/invariant.ts";

/** The changes of the most recent instances. Instances that changed nothing take no space. */
export class History {
  #records: InstanceChanges[] = [];
  /** The total weight of all records before each one. */
  #offsets: number[] = [];
  #total = 0;
  /** The index of the oldest record that is kept. */
  #first = 0;
  #from = Infinity;
  /** The instance of the last checked record. */
  #added = -1;

  /** The last instance that has changed something; -1 if none is recorded. */
  get latest(): number {
    return this.#records.at(-1)?.[0] ?? -1;
  }

  /** Returns the first instance from which on all changes are known, on a node that is at the instance `current`. */
  from(current: number): number {
    return Math.min(this.#from, current);
  }

  /** Notes that no change is missing from this instance on. */
  covers(instanceNumber: number): void {
    if (this.#from === Infinity) this.#from = instanceNumber;
  }

  assertInOrder(instanceNumber: number): void {
    invariant(instanceNumber >= this.#added, "the history is in the order of instances");
    this.#added = instanceNumber;
  }

  add(record: InstanceChanges, weight: number): void {
    this.assertInOrder(record[0]);
    this.addUnchecked(record, weight);
  }

  /**
   * A stored log may have a peer's records in any order, and a program may pass any instance to `ChainState.apply`.
   */
  addUnchecked(record: InstanceChanges, weight: number): void {
    this.covers(record[0]);
    this.#records.push(record);
    this.#offsets.push(this.#total);
    this.#total += weight;
  }

  /** Forgets the oldest instances until the others weigh at most this much. The latest always stays. */
  trim(maxWeight: number): void {
    const records = this.#records;
    while (this.#first < records.length - 1 && this.#total - this.#offsets[this.#first]! > maxWeight) {
      const [instanceNumber] = records[this.#first]!;
      this.#from = instanceNumber + 1;
      records[this.#first++] = FORGOTTEN;
    }
    if (2 * this.#first <= records.length) return;
    this.#records = records.slice(this.#first);
    this.#offsets = this.#offsets.slice(this.#first);
    this.#first = 0;
  }

  /** Returns the weight of the kept changes at and after an instance. */
  weightSince(instanceNumber: number): number {
    return this.#total - (this.#offsets[this.#indexOf(instanceNumber)] ?? this.#total);
  }

  /** Returns the share of `maxWeight` that has been added at and after an instance; 1 if some of that is forgotten. */
  shareSince(instanceNumber: number, maxWeight: number): number {
    if (instanceNumber > this.latest) return 0;
    return instanceNumber < this.#from ? 1 : this.weightSince(instanceNumber) / Math.max(maxWeight, 1);
  }

  /**
   * Yields the kept changes at and after an instance, each with its weight. Check `from` first, and add nothing
   * meanwhile.
   */
  *since(instanceNumber: number): Generator<readonly [record: InstanceChanges, weight: number], void> {
    for (let index = this.#indexOf(instanceNumber); index < this.#records.length; index++) {
      yield [this.#records[index]!, (this.#offsets[index + 1] ?? this.#total) - this.#offsets[index]!];
    }
  }

  #indexOf(instanceNumber: number): number {
    return partitionPoint(this.#records, (record) => record[0] < instanceNumber, this.#first);
  }
}

const FORGOTTEN: InstanceChanges = [-1, []];
