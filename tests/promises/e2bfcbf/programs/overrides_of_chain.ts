// A mixin over `Constructor<Chain>` overrides every public method, and the node calls each override.
import {
  type Chain,
  type ChainMessage,
  type Constructor,
  type Effect,
  type Entry,
  FollowingNode,
  type Input,
  type LeaseGuard,
  type LeaseView,
  type NodeState,
  type PeerMessage,
  ReplicatedValue,
  Resolution,
  type SnapshotMessage,
  type StatusResult,
  Synchronization,
} from "@paxos/paxos";
import type { AcceptMessage, AcceptorState, PaxosInstance, PaxosMessage } from "@paxos/paxos/core";
import { checkEqual } from "../cluster.ts";
import { runFaults } from "../faults.ts";

const calls = new Map<string, number>();

function count(method: string): void {
  calls.set(method, (calls.get(method) ?? 0) + 1);
}

function Counting<B extends Constructor<Chain>>(Base: B): B {
  return class Counting extends Base {
    override step(input: Input): void {
      count("step");
      super.step(input);
    }
    override takeEffects(): Effect[] {
      count("takeEffects");
      return super.takeEffects();
    }
    override start(): void {
      count("start");
      super.start();
    }
    override timerFired(name: string): void {
      count("timerFired");
      super.timerFired(name);
    }
    override receive(from: string, message: PeerMessage): void {
      count("receive");
      super.receive(from, message);
    }
    override isCurrent(from: string, message: ChainMessage): boolean {
      count("isCurrent");
      return super.isCurrent(from, message);
    }
    override offerSoon(): void {
      count("offerSoon");
      super.offerSoon();
    }
    override offer(): void {
      count("offer");
      super.offer();
    }
    override vote(from: string, message: ChainMessage & { type: "prepare" | "accept" }): void {
      count("vote");
      super.vote(from, message);
    }
    override learn(entry: Entry): void {
      count("learn");
      super.learn(entry);
    }
    override catchUp(from: string, message: SnapshotMessage): void {
      count("catchUp");
      super.catchUp(from, message);
    }
    override advance(instanceNumber: number): void {
      count("advance");
      super.advance(instanceNumber);
    }
    override createInstance(acceptor?: AcceptorState<Entry>): PaxosInstance<Entry> {
      count("createInstance");
      return super.createInstance(acceptor);
    }
    override addressed(message: PaxosMessage<Entry>): ChainMessage {
      count("addressed");
      return super.addressed(message);
    }
    override broadcast(message: PaxosMessage<Entry>, beforeSave?: boolean): void {
      count("broadcast");
      super.broadcast(message, beforeSave);
    }
    override save(): NodeState {
      count("save");
      return super.save();
    }
    override restore(saved: NodeState): void {
      count("restore");
      super.restore(saved);
    }
    override get leaseGuard(): LeaseGuard {
      count("leaseGuard");
      return super.leaseGuard;
    }
    override get peers(): readonly string[] {
      count("peers");
      return super.peers;
    }
    override get delegate(): string | null {
      count("delegate");
      return super.delegate;
    }
    override mayVoteFor(name: string): boolean {
      count("mayVoteFor");
      return super.mayVoteFor(name);
    }
    override nextEntry(): Entry | null {
      count("nextEntry");
      return super.nextEntry();
    }
    override sendSnapshot(to: string, answers?: string | null): void {
      count("sendSnapshot");
      super.sendSnapshot(to, answers);
    }
    override decisionWanted(): void {
      count("decisionWanted");
      super.decisionWanted();
    }
    override acceptLeaves(message: AcceptMessage<Entry>): void {
      count("acceptLeaves");
      super.acceptLeaves(message);
    }
    override proposalRefused(): void {
      count("proposalRefused");
      super.proposalRefused();
    }
    override peerDrives(isNew: boolean): void {
      count("peerDrives");
      super.peerDrives(isNew);
    }
    override peerIsAhead(name: string): void {
      count("peerIsAhead");
      super.peerIsAhead(name);
    }
    override peerIsBehind(name: string): void {
      count("peerIsBehind");
      super.peerIsBehind(name);
    }
    override quorumAnswers(): void {
      count("quorumAnswers");
      super.quorumAnswers();
    }
    override syncIntervalElapsed(): void {
      count("syncIntervalElapsed");
      super.syncIntervalElapsed();
    }
    override get isMaster(): boolean {
      count("isMaster");
      return super.isMaster;
    }
    override get otherMaster(): string | null {
      count("otherMaster");
      return super.otherMaster;
    }
    override get promisedEarlier(): boolean {
      count("promisedEarlier");
      return super.promisedEarlier;
    }
    override leaseView(): LeaseView {
      count("leaseView");
      return super.leaseView();
    }
    override leaseStatus(): Pick<StatusResult, "master" | "leaseRemainingMs" | "leaseWaitMs" | "mode"> {
      count("leaseStatus");
      return super.leaseStatus();
    }
  };
}

function exercise(nodeClass: Constructor<Chain>): void {
  calls.clear();
  runFaults(nodeClass);
  const overrides = Object.getOwnPropertyNames(Counting(ReplicatedValue).prototype);
  checkEqual(
    overrides.filter((name) => name !== "constructor" && !calls.has(name)),
    [],
    "the list of unused overrides",
  );
}

// Above the shipped strategies, and between them.
exercise(Counting(FollowingNode));
exercise(Resolution(Counting(Synchronization(ReplicatedValue))));
