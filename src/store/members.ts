// The members of the cluster. The list is part of the chain: its state before instance n decides who votes in instance
// n.

/** A node whose vote counts. */
export interface Member {
  /** The node's name. */
  readonly name: string;
  /** Where it listened last. This is only a hint. */
  readonly address: string;
  /** The storage ID that may vote under this name; `null` if there is none yet. */
  readonly memory: string | null;
  /** The instance that admitted this storage ID. */
  readonly since: number;
}

/** The member list as plain data. */
export interface MemberList {
  /** The members, by name. */
  readonly members: readonly Member[];
  /** Recently removed members, the latest last. */
  readonly removed: readonly Member[];
}

/** A membership change. Requests can be delayed, so it applies only if `seatOf(name)` still equals `instead`. */
export type MemberChange =
  | {
    readonly kind: "admit";
    readonly name: string;
    readonly address: string;
    readonly memory: string;
    readonly instead: string;
  }
  | { readonly kind: "remove"; readonly name: string; readonly instead: string };

/** The seat of a member without a storage ID. Nobody votes in it. Stored votes contain this text. */
export const UNFILLED_SEAT = "open";
/** The seat of a name that was never in the list. */
export const NO_SEAT = "none";

const MAX_REMOVED = 32;

/** The members that decide the current instance. */
export class Members {
  #list: MemberList;
  #names: readonly string[] = [];
  #byName = new Map<string, Member>();

  /** Starts with the initial members, whose seats are not filled yet. */
  constructor(founders: Iterable<readonly [name: string, address: string]>) {
    const members = [...founders].map(([name, address]) => ({ name, address, memory: null, since: 0 }));
    this.#list = { members, removed: [] };
    this.restore(this.#list);
  }

  /** The names of the members, sorted. */
  get names(): readonly string[] {
    return this.#names;
  }

  /** The size of a quorum. Any two quorums of one list share a member. */
  get quorumSize(): number {
    return Math.floor(this.#names.length / 2) + 1;
  }

  /** The member of that name. */
  find(name: string): Member | undefined {
    return this.#byName.get(name);
  }

  /**
   * Returns the state of a member's seat: a storage ID, `UNFILLED_SEAT`, `NO_SEAT`, or `removed` followed by the last
   * storage ID.
   */
  seatOf(name: string): string {
    const member = this.find(name);
    if (member !== undefined) return member.memory ?? UNFILLED_SEAT;
    const removed = this.#list.removed.findLast((member) => member.name === name);
    return removed === undefined ? NO_SEAT : `removed ${removed.memory}`;
  }

  /** Returns the last instance that changed this seat. */
  changedAt(name: string): number {
    const tombstone = this.#list.removed.findLast((member) => member.name === name);
    return (this.find(name) ?? tombstone)?.since ?? 0;
  }

  /** Returns whether this storage ID may vote for the node, according to the list. */
  isVoter(name: string, storageId: string | null): boolean {
    return storageId !== null && this.find(name)?.memory === storageId;
  }

  /** Returns whether a majority of the members passes the test. */
  hasQuorum(test: (name: string) => boolean): boolean {
    let count = 0;
    for (const name of this.#names) if (test(name)) count++;
    return count >= this.quorumSize;
  }

  /** Returns whether the change would have an effect. */
  allows(change: MemberChange): boolean {
    if (this.seatOf(change.name) !== change.instead) return false;
    if (change.kind === "remove") return this.find(change.name) !== undefined && this.#names.length > 1;
    return change.memory !== change.instead || this.find(change.name)?.address !== change.address;
  }

  /** Applies a change that the instance chose. */
  apply(change: MemberChange, instanceNumber: number): void {
    if (!this.allows(change)) return;
    const { members, removed } = this.#list;
    const member = this.find(change.name);
    const others = members.filter(({ name }) => name !== change.name);
    if (change.kind === "remove") {
      const tombstone = { ...member!, since: instanceNumber };
      return this.restore({ members: others, removed: [...removed, tombstone].slice(-MAX_REMOVED) });
    }
    const { name, address, memory } = change;
    const since = member?.memory === memory ? member.since : instanceNumber;
    this.restore({
      members: [...others, { name, address, memory, since }],
      removed: removed.filter((tombstone) => tombstone.name !== name),
    });
  }

  /** Returns the list. It is never modified, so two lists can be compared by identity. */
  save(): MemberList {
    return this.#list;
  }

  /** Restores what `save` returned. */
  restore({ members, removed }: MemberList): void {
    const sorted = members.toSorted((a, b) => a.name < b.name ? -1 : 1);
    this.#list = { members: sorted, removed };
    this.#byName = new Map(sorted.map((member) => [member.name, member]));
    this.#names = sorted.map(({ name }) => name);
  }
}
