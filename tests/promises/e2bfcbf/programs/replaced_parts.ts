// A subclass replaces a part of the node by overriding its field, and the other parts use the replacement.
import {
  type Bootstrap,
  type Chain,
  type ChainState,
  type Constructor,
  type Effect,
  type Entry,
  type Heartbeats,
  type Hello,
  type MemberChange,
  type Outbox,
  type PendingUpdates,
  PlainNode,
  type QuorumCheck,
  type RollbackDetector,
  type Sessions,
  type Update,
  type UpdateResult,
  Values,
  type Voter,
} from "@paxos/paxos";
import { check, checkEqual, Cluster } from "../cluster.ts";

/** The classes are exported only as types, so they are taken from the parts of a running node. */
const sample = new Cluster((options) => new PlainNode(options)).nodes.A;

function classOf<Part extends object>(part: Part): Constructor<Part> {
  return part.constructor as Constructor<Part>;
}

/** Checks that the cluster still works with the replacement. */
function clusterOf<Node extends Chain>(nodeClass: Constructor<Node>): Cluster<Node> {
  const cluster = new Cluster((options) => new nodeClass(options));
  cluster.write("A", "blue");
  cluster.run(100);
  checkEqual(cluster.read("B"), "blue", `the value with ${nodeClass.name}`);
  cluster.sent.length = 0;
  return cluster;
}

{
  class Doubting extends classOf<QuorumCheck>(sample.reach) {
    doubts = false;
    override get hasQuorum(): boolean {
      return !this.doubts && super.hasQuorum;
    }
  }
  class OwnReach extends PlainNode {
    override readonly reach: Doubting = new Doubting(this);
  }
  const { nodes: { A } } = clusterOf(OwnReach);
  A.reach.doubts = true;
  A.polls.receiveRequest("B", { type: "position_request", poll: 7 });
  A.drive();
  const sent = A.takeEffects().flatMap((effect) => effect.kind === "send" ? [effect.message] : []);
  check(sent.some((message) => message.type === "position" && message.hasQuorum === false), "polls use the new reach");
  check(!sent.some(({ type }) => type === "prepare"), "Resolution uses the new reach");
}

{
  class Abstaining extends classOf<Voter>(sample.seat) {
    abstains = false;
    override get hasVote(): boolean {
      return !this.abstains && super.hasVote;
    }
  }
  class OwnSeat extends PlainNode {
    override readonly seat: Abstaining = new Abstaining(this);
  }
  const { nodes: { A } } = clusterOf(OwnSeat);
  const known = [A.polls.position.voter, A.introductions.helloTo("B").memory, A.save().memory];
  checkEqual(known, [A.seat.memory, A.seat.memory, A.seat.memory], "the storage ID that other parts see");
  A.seat.abstains = true;
  checkEqual([A.polls.position.voter, A.mayVoteFor("B")], [null, false], "the vote of an abstaining node");
}

{
  class Understating extends classOf<Heartbeats>(sample.introductions) {
    override of(name: string): Hello | null {
      const hello = super.of(name);
      return hello && { ...hello, version: 2 };
    }
  }
  class OwnIntroductions extends PlainNode {
    override readonly introductions: Heartbeats = new Understating(this);
  }
  const { nodes: { A } } = clusterOf(OwnIntroductions);
  checkEqual([A.state.version, A.upgrade.lacking(3)], [2, ["B", "C"]], "the upgrade with understated versions");
}

{
  class Undecided extends classOf<RollbackDetector>(sample.recollections) {
    isUndecided = false;
    override get isAsking(): boolean {
      return this.isUndecided || super.isAsking;
    }
  }
  class OwnRecollections extends PlainNode {
    override readonly recollections: Undecided = new Undecided(this);
  }
  const { nodes: { A } } = clusterOf(OwnRecollections);
  checkEqual(A.seat.status, "voting", "the status before the check");
  A.recollections.isUndecided = true;
  checkEqual(A.seat.status, "recovering", "the status during the check");
}

{
  class Logged extends classOf<PendingUpdates>(sample.proposals) {
    readonly changes: MemberChange[] = [];
    override addChange(change: MemberChange): void {
      this.changes.push(change);
      super.addChange(change);
    }
  }
  class OwnProposals extends PlainNode {
    override readonly proposals: Logged = new Logged();
  }
  const nodes = Object.values(clusterOf(OwnProposals).nodes);
  const admitted = nodes.flatMap(({ proposals }) => proposals.changes.map(({ name }) => name));
  checkEqual([...new Set(admitted)].sort(), ["A", "B", "C"], "the list of admissions in the new queues");
}

{
  class LoggedSessions extends classOf<Sessions>(sample.state.sessions) {
    readonly values: (string | null)[] = [];
    override apply(...given: Parameters<Sessions["apply"]>): UpdateResult[] {
      this.values.push(...given[0].map(({ value }: Update) => value));
      return super.apply(...given);
    }
  }
  class CountedState extends classOf<ChainState>(sample.state) {
    entries = 0;
    override apply(entry: Entry, instanceNumber: number): UpdateResult[] {
      this.entries++;
      return super.apply(entry, instanceNumber);
    }
  }
  class OwnState extends PlainNode {
    readonly machine = new Values();
    readonly logged = new LoggedSessions(this.machine);
    override readonly state: CountedState = new CountedState(
      new (classOf(sample.state.members))(this.options.founders),
      this.logged,
    );
  }
  const cluster = clusterOf(OwnState);
  const { state, logged, machine, seat } = cluster.nodes.A;
  check(state.entries > 0 && seat.isMember, "the chain and the voter use the new state");
  checkEqual([logged.values, machine.read("")], [["blue"], "blue"], "the content of the new sessions");
  cluster.run(3000);
  const ids = new Set(cluster.sent.map(({ message }) => message.clusterId));
  check(ids.size === 1 && ids.has(state.clusterId) && !ids.has(undefined), "messages have the new state's cluster ID");
}

{
  class Logged extends classOf<Outbox>(sample.out) {
    readonly effects: Effect[] = [];
    override put(effect: Effect): void {
      this.effects.push(effect);
      super.put(effect);
    }
  }
  class OwnOut extends PlainNode {
    override readonly out: Logged = new Logged(this.name, this.foundings.maySend.bind(this.foundings), this);
  }
  const { effects } = clusterOf(OwnOut).nodes.B.out;
  const sent = effects.flatMap((effect) => effect.kind === "send" ? [effect.message] : []);
  check(sent.some(({ type }) => type === "join"), "the voter uses the new outbox");
  check(sent.some((message) => message.type === "sync" && message.hello), "heartbeats use the new outbox");
  check(sent.some(({ type }) => type === "position_request"), "polls use the new outbox");
  check(effects.some(({ kind }) => kind === "respond"), "reads use the new outbox");
}

{
  const used = new Set<string | symbol>();
  const watched = <Part extends object>(part: Part): Part =>
    new Proxy(part, {
      get(target, key) {
        used.add(key);
        const member = Reflect.get(target, key);
        return typeof member === "function" ? member.bind(target) : member;
      },
    });
  class ProxiedFoundings extends PlainNode {
    // The initializer still sees the part of the base class.
    override readonly foundings: Bootstrap = watched((this as PlainNode).foundings);
  }
  clusterOf(ProxiedFoundings);
  check(used.has("maySend") && used.has("rivals"), "the outbox and the voter use the proxy");
}
