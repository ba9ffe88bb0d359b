import { type Constructor, MasterLease, ReplicatedValue, Resolution, Synchronization } from "@paxos/paxos";

function Announcing<B extends Constructor<ReplicatedValue>>(Base: B): B {
  return class Announcing extends Base {
    override peerIsAhead(name: string): void {
      console.log(`${name} is ahead of ${this.name}`);
      super.peerIsAhead(name);
    }
  };
}

export default class MyNode extends MasterLease(Resolution(Announcing(Synchronization(ReplicatedValue)))) {}
