import type { BaseChain, Constructor } from "@paxos/paxos";

const PAUSE_MS = 100;

export default function MySynchronization(Base: Constructor<BaseChain>): Constructor<BaseChain> {
  return class extends Base {
    #lastMs = new Map<string, number>();

    #isDue(what: string): boolean {
      if (this.env.now() < (this.#lastMs.get(what) ?? -Infinity) + PAUSE_MS) return false;
      this.#lastMs.set(what, this.env.now());
      return true;
    }

    #sendPosition(name: string): void {
      this.out.send(name, { type: "sync", instanceNumber: this.instanceNumber });
    }

    override start(): void {
      super.start();
      for (const name of this.peers) this.#sendPosition(name);
    }

    override syncIntervalElapsed(): void {
      super.syncIntervalElapsed();
      for (const peer of this.peers) this.#sendPosition(peer);
    }

    override peerIsBehind(name: string): void {
      super.peerIsBehind(name);
      if (this.#isDue(`snapshot ${name}`)) this.sendSnapshot(name);
    }

    override peerIsAhead(name: string): void {
      super.peerIsAhead(name);
      if (this.#isDue(`sync ${name}`)) this.#sendPosition(name);
    }
  };
}
