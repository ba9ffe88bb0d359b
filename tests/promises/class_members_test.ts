// class_members.json has the members of 0.1 (`first`) and those that 0.2 to 0.4 added (`later`). It must not grow.
import { type Constructor, FollowingNode, MasterNode, PlainNode } from "../../src/mod.ts";
import { assertEquals, assertThrows } from "../assert.ts";
import released from "./class_members.json" with { type: "json" };
import { classMembers, OPTIONS } from "./class_members.ts";

Deno.test("the classes that users extend have no string-named members but the released ones", () => {
  const actual = classMembers();
  for (const [name, { first, later }] of Object.entries(released)) {
    const advice =
      `a new member of ${name} could clash with one of a subclass: make it #private, or key it with a symbol`;
    assertEquals(actual[name], [...first, ...later].sort(), advice);
  }
});

function withField(Base: Constructor<PlainNode>, name: string, value: (inherited: unknown) => unknown): PlainNode {
  const node = new class extends Base {}(OPTIONS);
  return Object.defineProperty(node, name, { value: value(Reflect.get(node, name)), writable: true });
}

/** The node copies a replacement to the part's other name. */
const RENAMED_PARTS = [["bootstrap", "foundings"], ["heartbeats", "introductions"], ["quorumCheck", "reach"], [
  "recollections",
  "rollbackDetector",
]];

const baseWith = (name: string) => name in MasterNode.prototype ? MasterNode : FollowingNode;
const start = (node: object) => (node as PlainNode).step({ kind: "start" });

/** Hides the members from the compiler, which knew none of the later ones when the subclass was written. */
const OldNode: Constructor<object> = PlainNode;

Deno.test("a field with the name of a later member is refused by name, unless it could be an override", () => {
  const values = { zero: 0, list: [], set: new Set() };
  const tolerated: Record<string, string[]> = {};
  for (const name of released.nodes.later) {
    for (const [kind, value] of Object.entries(values)) {
      try {
        start(withField(baseWith(name), name, () => value));
        (tolerated[name] ??= []).push(kind);
      } catch (error) {
        const names = RENAMED_PARTS.find((pair) => pair.includes(name)) ?? [name];
        if (!String(error).includes(` named "${names.join('", "')}", which`)) throw error;
      }
    }
  }
  assertEquals(tolerated, {
    decidedId: ["zero"],
    hasVote: ["zero", "list", "set"],
    isDecisionNeeded: ["zero", "list", "set"],
    isFullyInformed: ["zero", "list", "set"],
    isOutvoted: ["zero"],
    partClasses: ["zero", "list", "set"],
    reachesQuorum: ["zero", "list", "set"],
    resendMs: ["zero"],
    roundTripMs: ["zero", "list"],
    voterIdentities: ["zero", "list", "set"],
  });
});

Deno.test("every later member can be overridden with its like", () => {
  for (const name of released.nodes.later) {
    const Base: Constructor<PlainNode> = baseWith(name);
    if (name in Base.prototype) {
      class Mine extends Base {}
      Object.defineProperty(Mine.prototype, name, {
        get(): unknown {
          return Reflect.get(Base.prototype, name, this);
        },
      });
      start(new Mine(OPTIONS));
    } else start(withField(Base, name, (inherited) => inherited));
  }
  start(withField(PlainNode, "idleSessions", () => ({ addTo: (entry: unknown) => entry, review() {} })));
  start(withField(PlainNode, "resendMs", () => 50));
});

Deno.test("an overriding getter need not have its value before the node starts", () => {
  class Mine extends PlainNode {
    measured?: { ms: number };
    override get resendMs(): number {
      return this.measured?.ms ?? 0;
    }
    override get roundTripMs(): number {
      return this.measured!.ms;
    }
  }
  new Mine(OPTIONS).save();
});

Deno.test("the names of a strategy are free in a node without it", () => {
  for (const name of ["forwardsTo", "isUnderLoad", "drawTicket"]) start(withField(PlainNode, name, () => 0));
});

Deno.test("clashing methods and getters are refused together, but not one that is hidden and unused", () => {
  class Mine extends OldNode {
    transfer(): void {}
    bootstrap(): void {
      this.transfer();
    }
    delegate(): void {}
    get voters(): Set<string> {
      return new Set();
    }
  }
  assertThrows(() => start(new Mine(OPTIONS)), TypeError, 'members named "transfer", "delegate", "voters", which');
});

Deno.test("a clash in the node's Paxos instance is refused by name", () => {
  for (const name of released.PaxosInstance.later) {
    const node = withField(PlainNode, "paxos", (paxos) => Object.defineProperty(paxos, name, { value: null }));
    assertThrows(() => start(node), TypeError, `"paxos.${name}"`);
  }
});

/** Returns a node whose field changes from `before` to `after` in its `start`. */
function assigning(name: string, before: unknown, after: unknown): PlainNode {
  class Mine extends PlainNode {
    override start(): void {
      Reflect.set(this, name, after);
      super.start();
    }
  }
  return withField(Mine, name, () => before);
}

Deno.test("a field may have a placeholder until the node starts", () => {
  const { sizes, voters } = new PlainNode(OPTIONS);
  for (const [name, value] of Object.entries({ resendMs: 50, roundTripMs: 1, isFullyInformed: true, sizes, voters })) {
    for (const placeholder of [undefined, 0, false, []]) {
      const node = assigning(name, placeholder, value);
      node.restore(node.save());
      start(node);
    }
  }
});

Deno.test("a clash that arises in the start, or makes a later step throw, is named", () => {
  const node = new PlainNode(OPTIONS);
  assertThrows(() => start(assigning("sizes", node.sizes, [])), TypeError, 'named "sizes"');
  start(node);
  Object.assign(node, { identity: "mine" });
  const message = { type: "sync", instanceNumber: 0 } as const;
  assertThrows(() => node.step({ kind: "message", from: "B", message }), TypeError, 'named "identity"');
});

Deno.test("voters must include a majority of the members, and not be derived from the peers", () => {
  class Circular extends PlainNode {
    override get voters(): readonly string[] {
      return this.peers;
    }
  }
  assertThrows(() => start(new Circular(OPTIONS)), TypeError, 'named "voters"');
  assertThrows(() => start(withField(PlainNode, "voters", () => ["x"])), TypeError, 'named "voters"');
  start(withField(PlainNode, "voters", () => ["A", "B"]));
});

Deno.test("a getter that filters the inherited voters is an override, whatever it returns at first", () => {
  class Mine extends PlainNode {
    override get voters(): readonly string[] {
      return super.voters.filter((name) => name === this.name || this.heartbeats.of(name));
    }
  }
  start(new Mine(OPTIONS));
});

Deno.test("a hidden method is refused if it is used as a callback", () => {
  class Mine extends OldNode {
    transfer(): void {}
    each(): void {
      [1].forEach(this.transfer, this);
    }
  }
  assertThrows(() => start(new Mine(OPTIONS)), TypeError, 'named "transfer"');
});
