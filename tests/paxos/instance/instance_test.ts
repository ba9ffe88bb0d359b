import { PaxosInstance } from "../../../src/paxos/instance/instance.ts";
import type { AcceptMessage } from "../../../src/paxos/instance/messages.ts";
import { assert, assertEquals } from "../../assert.ts";
import { accept, accepted, copy, id, nack, prepare, promise } from "./ids.ts";

type Nodes = readonly PaxosInstance[];

function threeNodes(): [PaxosInstance, PaxosInstance, PaxosInstance] {
  return [new PaxosInstance("A", 2), new PaxosInstance("B", 2), new PaxosInstance("C", 2)];
}

/** Runs phase 1 against the given acceptors and returns the resulting accept. */
function acceptOf(node: PaxosInstance, promisedBy: Nodes): AcceptMessage {
  const request = node.prepare();
  const accepts = promisedBy.map((acceptor) => {
    const answer = acceptor.receivePrepare(request);
    assert(answer.type === "promise", `${acceptor.name} refuses`);
    return node.receivePromise(acceptor.name, answer);
  });
  const made = accepts.at(-1);
  assert(made, "no accept after a quorum of promises");
  return made;
}

/** Runs phase 2 against the given acceptors and returns the value that `node` learned. */
function vote(message: AcceptMessage, by: Nodes, node: PaxosInstance): string | undefined {
  const decisions = by.map((acceptor) => {
    const answer = acceptor.receiveAccept(message);
    assert(answer.type === "accepted", `${acceptor.name} refuses`);
    return node.receiveAccepted(acceptor.name, answer);
  });
  return decisions.at(-1)?.value;
}

Deno.test("three nodes choose a value in two round trips", () => {
  const [a, b] = threeNodes();
  a.proposeValue("hello");
  assertEquals(vote(acceptOf(a, [a, b]), [a, b], a), "hello");
});

Deno.test("a later proposer adopts the chosen value from either member of its quorum", () => {
  for (const witness of [0, 1]) {
    const nodes = threeNodes();
    const [a, b, c] = nodes;
    a.proposeValue("x");
    vote(acceptOf(a, [a, b]), [a, b], a);
    c.proposer.observe(id("1.A"));
    c.proposeValue("y");
    assertEquals(acceptOf(c, [c, nodes[witness]!]).value, "x");
  }
});

Deno.test("a value accepted by a minority cannot return after another is chosen", () => {
  const [a, b, c] = threeNodes();
  a.proposeValue("x");
  vote(acceptOf(a, [a, b]), [a], a);
  b.proposeValue("y");
  assertEquals(vote(acceptOf(b, [b, c]), [b, c], b), "y");
  c.proposeValue("z");
  assertEquals(acceptOf(c, [a, c]).value, "y", "2.B is above 1.A");
});

Deno.test("a delayed accept is nacked after a higher promise", () => {
  const [a, b, c] = threeNodes();
  a.proposeValue("x");
  const late = acceptOf(a, [a, b]);
  c.proposer.observe(id("1.A"));
  c.proposeValue("y");
  vote(acceptOf(c, [b, c]), [b, c], c);
  assertEquals(b.receiveAccept(late), nack("1.A", "2.C"));
});

Deno.test("a node knows the chosen value only if it accepted the chosen proposal or a later one", () => {
  for (const [own, value] of [["1.A", undefined], ["2.B", "x"], ["3.C", "x"]] as const) {
    const instance = new PaxosInstance("C", 2);
    instance.receiveAccept(accept(own, own === "1.A" ? "other" : "x"));
    instance.receiveAccepted("A", accepted("2.B"));
    assertEquals(instance.receiveAccepted("B", accepted("2.B"))?.value, value, own);
    assertEquals(instance.learner.chosenId, id("2.B"));
  }
});

Deno.test("an instance that sees an ID in any message prepares above it (S3)", () => {
  const seen: readonly ((instance: PaxosInstance) => unknown)[] = [
    (instance) => instance.receivePrepare(prepare("4.B")),
    (instance) => instance.receiveAccept(accept("4.B", "x")),
    (instance) => instance.receiveAccepted("B", accepted("4.B")),
    (instance) => instance.receiveNack(nack("1.A", "4.B")),
    (instance) => instance.restoreAcceptor({ promisedId: id("4.B"), acceptedId: null, acceptedValue: null }),
  ];
  for (const see of seen) {
    const instance = new PaxosInstance("A", 2);
    see(instance);
    assertEquals(instance.prepare(), prepare("5.A"));
  }
});

Deno.test("a restored instance resumes a proposal in progress", () => {
  const before = new PaxosInstance("A", 2);
  const after = new PaxosInstance("A", 2);
  before.proposeValue("mine");
  before.receivePrepare(before.prepare());
  before.receivePromise("A", promise("1.A"));
  before.receiveAccepted("C", accepted("1.A"));
  after.restore(copy(before.save()));
  assertEquals(after.receivePromise("B", promise("1.A")), accept("1.A", "mine"));
  after.receiveAccept(accept("1.A", "mine"));
  assertEquals(after.receiveAccepted("A", accepted("1.A"))?.value, "mine");
});
