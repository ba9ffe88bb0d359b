// deno-lint-ignore-file no-unused-vars
// Exercise 5: a master lease. Grade it with: paxos exercise 5
//
// Only the master takes requests. It could answer a read without asking anybody, so there must never be two masters,
// not even for a millisecond. A node becomes master by getting a lease entry chosen, and stays master by renewing it.
// Other nodes propose nothing while a lease may be valid. As it stands, the first lease never ends.
//
// Each clock keeps running through a crash, but may be fast or slow by MAX_DRIFT. Clocks of different nodes are hours
// apart. A timer never fires early, but it may fire late. A node may also be paused for any time, as by SIGSTOP, while
// its clock runs on.
//
//   this.env.now()               this node's clock, in milliseconds
//   this.env.random()            a number from 0 to 1
//   this.out.setTimer(name, ms)  calls timerFired(name) once, by this node's clock; setting it again replaces it
//   this.offerSoon()             makes the chain call nextEntry; it also does so after each decision
//
// Fields of your class are lost in a crash. What you print with console.log appears in the story of a failure.
import type { BaseChain, BaseSnapshotMessage, Constructor } from "@paxos/paxos";

const LEASE_MS = 5000;
const MAX_DRIFT = 0.025;

/** Makes a node master. It can be chosen, or learned, long after it was proposed. The time is on that node's clock. */
interface LeaseEntry {
  master: string;
  proposedAtMs: number;
}

export default function MyLease(Base: Constructor<BaseChain>): Constructor<BaseChain> {
  return class extends Base {
    #master: string | null = null;

    /** Whether this node is master at this moment. It may be asked at any time, and must change nothing. */
    get isMaster(): boolean {
      return this.#master === this.name;
    }

    /** Called at startup, also after a crash. */
    override start(): void {
      super.start();
      this.offerSoon();
    }

    /** Returns the entry to propose, or null. super.nextEntry() is a client's value, or null. */
    override nextEntry(): unknown {
      if (this.isMaster) return super.nextEntry();
      const lease: LeaseEntry = { master: this.name, proposedAtMs: this.env.now() };
      return this.#master === null ? lease : null;
    }

    /** Called when this node learns what its current instance chose. */
    override learn(entry: string | LeaseEntry): void {
      if (typeof entry !== "string") this.#master = entry.master;
      super.learn(entry);
    }

    /**
     * Called for each snapshot. If snapshot.instanceNumber is above this.instanceNumber, the node skips the
     * instances between.
     */
    override catchUp(from: string, snapshot: BaseSnapshotMessage<unknown>): void {
      super.catchUp(from, snapshot);
    }

    /** Called for your timers, and for those of the chain and the other strategies. */
    override timerFired(name: string): void {
      super.timerFired(name);
    }
  };
}
