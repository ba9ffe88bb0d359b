import { BaseChain, type ReplicatedState } from "../../paxos/chain/chain.ts";
import type { BaseInput, BaseOptions, BaseSettings } from "../../paxos/chain/ports.ts";

export const NODES: readonly string[] = ["A", "B", "C"];

export const SETTINGS: BaseSettings = {
  syncIntervalMs: 5000,
  retransmitMinMs: 200,
  retransmitMaxMs: 2000,
  backoffMinMs: 20,
  backoffMaxMs: 2000,
  takeoverMs: 3000,
};

/** The length of a lease, as the starter file of exercise 5 states it. */
export const LEASE_MS = 5000;

/** An entry that makes a node master. `proposedAtMs` is read from that node's clock. */
export interface LeaseEntry {
  readonly master: string;
  readonly proposedAtMs: number;
}

export type Entry = string | LeaseEntry;

export type Response =
  | { readonly result: "chosen"; readonly instanceNumber: number }
  | { readonly result: "not master" };

/** How many entries a snapshot has. A node that misses more may propose a value again that was chosen meanwhile. */
const KEPT_ENTRIES = 30;

class RecentEntries implements ReplicatedState<Entry, readonly Entry[]> {
  #entries: readonly Entry[] = [];

  apply(entry: Entry): void {
    this.#entries = [...this.#entries.slice(1 - KEPT_ENTRIES), entry];
  }
  save(): readonly Entry[] {
    return this.#entries;
  }
  restore(entries: readonly Entry[]): void {
    this.#entries = entries;
  }
}

export interface ExerciseOptions extends BaseOptions {
  /** `NODES` by default. */
  readonly voters?: readonly string[];
}

/**
 * The passive node that the exercises extend. It proposes its clients' values in order, and answers when each is
 * chosen.
 */
export class ExerciseChain extends BaseChain<Entry, readonly Entry[]> {
  /** Only a lease strategy defines this. Without one, every node takes requests. */
  declare readonly isMaster?: boolean;
  #waiting: { readonly client: string; readonly value: string }[] = [];

  constructor(options: ExerciseOptions) {
    super(options, new RecentEntries());
  }

  override get voters(): readonly string[] {
    // Read the options directly, because the base constructor calls this getter before the fields of this class are
    // set.
    return (this.options as ExerciseOptions).voters ?? NODES;
  }

  override nextEntry(): Entry | null {
    return this.#waiting[0]?.value ?? null;
  }

  override step(input: BaseInput): void {
    if (input.kind !== "request") return super.step(input);
    if (this.isMaster === false) return this.out.respond(input.from, { result: "not master" } satisfies Response);
    this.#waiting.push({ client: input.from, value: String(input.request) });
    this.offerSoon();
  }

  override advance(instanceNumber: number): void {
    const entries = this.state.save();
    const count = Math.min(instanceNumber - this.instanceNumber, entries.length);
    super.advance(instanceNumber);
    for (let back = count; back > 0; back--) {
      const index = this.#waiting.findIndex(({ value }) => value === entries.at(-back));
      if (index === -1) continue;
      const response: Response = { result: "chosen", instanceNumber: instanceNumber - back };
      this.out.respond(this.#waiting.splice(index, 1)[0]!.client, response);
    }
    this.offerSoon();
  }
}
