// Strategies announce a decision early with `timerFired("tell")`, and observe or suppress that timer.
import {
  type Chain,
  type Constructor,
  DistinguishedLearner,
  type Entry,
  FollowingNode,
  PlainNode,
  SingleRoundTrip,
} from "@paxos/paxos";
import { check, checkEqual, Cluster } from "../cluster.ts";

let observed = 0;

function Eager<B extends Constructor<Chain>>(Base: B): B {
  return class Eager extends Base {
    override learn(entry: Entry): void {
      super.learn(entry);
      this.timerFired("tell");
    }
  };
}

function Observing<B extends Constructor<Chain>>(Base: B): B {
  return class Observing extends Base {
    override timerFired(name: string): void {
      if (name === "tell") observed++;
      super.timerFired(name);
    }
  };
}

function Silent<B extends Constructor<Chain>>(Base: B): B {
  return class Silent extends Base {
    override timerFired(name: string): void {
      if (name !== "tell") super.timerFired(name);
    }
  };
}

const Learner = DistinguishedLearner(SingleRoundTrip(PlainNode));

/** Writes at node A, and forgets all that was sent and observed before. */
function afterWrite(nodeClass: Constructor<Chain>): Cluster<Chain> {
  const cluster = new Cluster((options) => new nodeClass(options));
  cluster.sent.length = observed = 0;
  cluster.write("A", "blue");
  return cluster;
}

function announcements({ sent }: Cluster<Chain>): number {
  return sent.filter(({ from, message }) => from === "A" && message.type === "sync" && message.decidedId).length;
}

function askForPosition(cluster: Cluster<Chain>): void {
  const { clusterId } = cluster.nodes.B.state;
  const message = { type: "position_request", poll: 7, ...(clusterId !== undefined && { clusterId }) } as const;
  cluster.loops.get("A")!.push({ kind: "message", from: "B", message });
}

const eager = afterWrite(Eager(Learner));
eager.run(3);
checkEqual([announcements(eager), eager.read("B", true)], [2, "blue"], "the result of calling the timer early");

const waiting = afterWrite(Observing(Learner));
waiting.run(3);
checkEqual([observed, announcements(waiting)], [0, 0], "the count before the timer expires");
waiting.run(20);
checkEqual([observed, announcements(waiting)], [1, 2], "the count after the timer expires");

// The shipped strategies also go through `timerFired` when they announce a decision early.
const polled = afterWrite(Observing(Learner));
askForPosition(polled);
polled.run(3);
checkEqual([observed, announcements(polled)], [1, 2], "the count after a peer asks for the position");

const silent = afterWrite(Silent(Learner));
askForPosition(silent);
silent.run(20);
checkEqual(announcements(silent), 0, "the count when the timer is suppressed");

// Under load, B forwards its update to the leader, which announces the decision without waiting for the timer.
const loaded = afterWrite(Observing(FollowingNode));
for (let i = 0; i < 10; i++) loaded.write("A", `load ${i}`);
const [before, startMs] = [observed, loaded.nowMs];
loaded.write("B", "forwarded");
check(loaded.sent.some(({ message }) => message.type === "sync" && message.updates), "B forwards its update");
check(observed > before && loaded.nowMs - startMs < 10, "the leader announces a forwarded update through the timer");
