// Every checker is shown a run that breaks its rule, and one that looks alike and does not.
import { ChainState } from "../../../src/node/state/chain_state.ts";
import type { Entry } from "../../../src/node/entry.ts";
import { Members } from "../../../src/node/membership/members.ts";
import type { ChainMessage } from "../../../src/node/messages.ts";
import type { NodeState } from "../../../src/node/node_state.ts";
import type { Effect } from "../../../src/node/ports.ts";
import { Sessions } from "../../../src/node/state/sessions.ts";
import { Values } from "../../../src/node/state/values.ts";
import { PlainNode } from "../../../src/mod.ts";
import { AgreementChecker } from "../../../src/sim/checkers/agreement.ts";
import { ChainChecker } from "../../../src/sim/checkers/chain.ts";
import type { Witness } from "../../../src/sim/checkers/checker.ts";
import { ExactlyOnceChecker } from "../../../src/sim/checkers/exactly_once.ts";
import { PromiseChecker } from "../../../src/sim/checkers/promises.ts";
import { ProposalChecker } from "../../../src/sim/checkers/proposals.ts";
import { TrueChain } from "../../../src/sim/checkers/true_chain.ts";
import { ValidityChecker } from "../../../src/sim/checkers/validity.ts";
import type { Violation } from "../../../src/sim/world/events.ts";
import { runStorm } from "../../../src/sim/storm.ts";
import type { Subject } from "../../../src/sim/subject.ts";
import { assert, assertEquals, assertStringIncludes } from "../../assert.ts";

const id = (number: number, node: string) => ({ number, node });
const entryOf = (value: string): Entry => ({ updates: [{ value, session: [0, value, 1] }] });

const accept = (instanceNumber: number, number: number, node: string, value: string): ChainMessage => (
  { type: "accept", instanceNumber, proposalId: id(number, node), value: entryOf(value) }
);
const accepted = (instanceNumber: number, number: number, node: string): ChainMessage => (
  { type: "accepted", instanceNumber, proposalId: id(number, node) }
);
const promise = (number: number, node: string): ChainMessage => (
  { type: "promise", instanceNumber: 0, proposalId: id(number, node), acceptedId: null, acceptedValue: null }
);

/** What the chain amounts to after these values. */
function stateAfter(...values: string[]): ChainState {
  const founders = ["A", "B", "C"].map((name): [string, string] => [name, name]);
  const state = new ChainState(new Members(founders), new Sessions(new Values()));
  for (const [instance, value] of values.entries()) state.apply(entryOf(value), instance);
  return state;
}

const witness = (name: string, ...values: string[]): Witness => (
  { name, instanceNumber: values.length, snapshot: stateAfter(...values).save() }
);

/** The last of the values was chosen. */
function chosen(...values: string[]): Effect {
  const results = stateAfter(...values.slice(0, -1)).apply(entryOf(values.at(-1)!), values.length - 1);
  return { kind: "chosen", instanceNumber: values.length - 1, entry: entryOf(values.at(-1)!), results };
}

const caughtUp = (instanceNumber: number): Effect => ({ kind: "caught_up", instanceNumber, from: "B" });

function stateFile(values: string[], vote?: readonly [number: number, node: string, value: string]): NodeState {
  const proposalId = vote === undefined ? null : id(vote[0], vote[1]);
  const acceptedValue = vote === undefined ? null : entryOf(vote[2]);
  return {
    memory: "m",
    wasMember: true,
    instanceNumber: values.length,
    snapshot: stateAfter(...values).save(),
    acceptor: { promisedId: proposalId, acceptedId: proposalId, acceptedValue },
    leaseWindowMs: 0,
  };
}

function judges(): { readonly agreement: AgreementChecker; readonly chain: ChainChecker; readonly truth: TrueChain } {
  const truth = new TrueChain(stateAfter());
  return { truth, agreement: new AgreementChecker(truth), chain: new ChainChecker(truth) };
}

function assertBlames(violation: Violation | null, kind: Violation["kind"], ...facts: string[]): void {
  assert(violation !== null, `nothing was blamed, though ${kind} is broken`);
  assertEquals(violation.kind, kind);
  for (const fact of facts) assertStringIncludes(violation.message, fact);
}

/** Lets acceptors accept a proposal of A, B or C; none of them must be blamed. */
function decide(
  checker: AgreementChecker,
  acceptors: string[],
  ...proposal: readonly [instanceNumber: number, number: number, node: string, value: string]
): void {
  const [instanceNumber, number, node] = proposal;
  assertEquals(checker.sent(node, accept(...proposal)), null);
  for (const name of acceptors) assertEquals(checker.sent(name, accepted(instanceNumber, number, node)), null);
}

Deno.test("two values that two quorums decide in one instance are seen, with both quorums", () => {
  const { agreement } = judges();
  decide(agreement, ["A", "B"], 0, 1, "A", "x");
  decide(agreement, ["C"], 0, 2, "C", "y");
  const violation = agreement.sent("B", accepted(0, 2, "C"));
  assertBlames(violation, "agreement", `A, B accepted "x" under 1.A`, `B, C accepted "y" under 2.C`);
});

Deno.test("one value decided again under a higher ID, and another value in another instance, agree", () => {
  const { agreement } = judges();
  decide(agreement, ["A", "B"], 0, 1, "A", "x");
  decide(agreement, ["B", "C"], 0, 2, "C", "x");
  decide(agreement, ["A", "C"], 1, 2, "C", "y");
  assertEquals(agreement.announced(witness("A", "x"), chosen("x")), null);
});

Deno.test("one acceptor that says the same twice is no quorum, and neither is a node that is no member", () => {
  const { agreement, truth } = judges();
  decide(agreement, ["A", "A", "D"], 0, 1, "A", "x");
  assertEquals(truth.decisions.size, 0);
});

Deno.test("a node that learns another value than was decided is seen, and one that learns what nobody decided", () => {
  const { agreement } = judges();
  decide(agreement, ["A", "B"], 0, 1, "A", "x");
  assertBlames(agreement.announced(witness("A", "y"), chosen("y")), "agreement", "node A", `"y"`, `accepted "x"`);
  assertBlames(
    agreement.announced(witness("A", "x", "y"), chosen("x", "y")),
    "agreement",
    "nothing is decided there",
  );
});

Deno.test("a vote that was durable when its acceptor crashed counts, though nobody was told", () => {
  const { agreement } = judges();
  decide(agreement, ["A", "B"], 0, 1, "A", "x");
  assertEquals(agreement.survived("B", stateFile([], [2, "C", "y"])), null);
  assertBlames(agreement.survived("C", stateFile([], [2, "C", "y"])), "agreement", "decided twice");
});

Deno.test("a chosen value that nobody has proposed is seen", () => {
  const checker = new ValidityChecker();
  checker.proposed("x");
  assertEquals(checker.announced(witness("A", "x"), chosen("x")), null);
  assertBlames(checker.announced(witness("A", "y"), chosen("y")), "validity", `"y"`);
});

Deno.test("a promise below an earlier one is seen, and an acceptance below a promise, in whatever instance", () => {
  for (const late of [promise(1, "C"), accepted(7, 1, "C")]) {
    const checker = new PromiseChecker();
    assertEquals(checker.sent("B", promise(2, "A")), null);
    assertBlames(checker.sent("B", late), "promises", "acceptor B", "2.A", "1.C");
  }
});

Deno.test("the same promise twice, a higher one, and a lower one of another acceptor or memory are kept promises", () => {
  const checker = new PromiseChecker();
  for (const message of [promise(1, "C"), promise(1, "C"), promise(2, "A"), accepted(0, 2, "A")]) {
    assertEquals(checker.sent("B", message), null);
  }
  assertEquals(checker.sent("A", promise(1, "C")), null);
  checker.lost("B");
  assertEquals(checker.sent("B", promise(1, "C")), null);
});

Deno.test("two values under one ID are seen, whether they were sent or found on a disk", () => {
  const checker = new ProposalChecker();
  assertEquals(checker.sent("A", accept(0, 1, "A", "x")), null);
  assertEquals(checker.sent("A", accept(1, 1, "A", "y")), null);
  assertBlames(checker.sent("A", accept(0, 1, "A", "y")), "proposals", "1.A of instance 0");
  assertBlames(checker.survived("B", stateFile([], [1, "A", "y"])), "proposals", "1.A of instance 0");
});

Deno.test("a node that goes back behind what it has said is seen, though what it has is a part of the chain", () => {
  const { agreement, chain } = judges();
  decide(agreement, ["A", "B"], 0, 1, "A", "x");
  decide(agreement, ["A", "B"], 1, 1, "A", "y");
  assertEquals(chain.announced(witness("A", "x", "y"), chosen("x", "y")), null);
  assertEquals(chain.announced(witness("A", "x"), caughtUp(1)), null, "what it has told nobody it may forget");
  chain.sent("A", { type: "sync", instanceNumber: 2 });
  assertBlames(chain.announced(witness("A", "x"), caughtUp(1)), "chain", "has spoken of instance 2 and is at 1");
  chain.lost("A");
  assertEquals(chain.announced(witness("A", "x"), caughtUp(1)), null, "without a disk it is at the beginning again");
});

Deno.test("a node whose state is not what the chain amounts to is seen", () => {
  const { agreement, chain } = judges();
  decide(agreement, ["A", "B"], 0, 1, "A", "x");
  assertBlames(chain.announced(witness("A", "y"), caughtUp(1)), "chain", `"y"`, "before instance 1", `"x"`);
});

Deno.test("a node beyond what is decided is seen, unless a node crashed that had learned so much in silence", () => {
  const { agreement, chain } = judges();
  assertBlames(chain.announced(witness("A", "x"), caughtUp(1)), "chain", "beyond what is decided");
  assertEquals(agreement.survived("B", stateFile(["x"])), null);
  assertEquals(chain.announced(witness("A", "x"), caughtUp(1)), null);
  assertBlames(chain.announced(witness("A", "y"), caughtUp(1)), "chain", "before instance 1");
});

Deno.test("one write in two entries is seen; the same entry learned by two nodes is one", () => {
  const checker = new ExactlyOnceChecker();
  for (const name of ["A", "B"]) assertEquals(checker.announced(witness(name, "x"), chosen("x")), null);
  const again = { ...chosen("x"), instanceNumber: 2 } as Effect;
  assertBlames(checker.announced(witness("A", "x", "y", "x"), again), "exactly-once", `"x"`, "instances 0 and 2");
});

/** Goes through a few storms until one is blamed for this. */
function findKind(subject: Subject, kind: Violation["kind"], seeds: number): Violation | null {
  for (let seed = 1; seed <= seeds; seed++) {
    const { violation } = runStorm({ seed, forks: [] }, { nodes: 3, stormMs: 4000, ...subject });
    if (violation?.kind === kind) return violation;
  }
  return null;
}

Deno.test("a node that never sends again is blamed in the calm, for liveness", () => {
  class Proud extends PlainNode {
    override timerFired(name: string): void {
      if (name !== "retransmit" && name !== "takeover") super.timerFired(name);
    }
  }
  assertBlames(findKind({ nodeClass: Proud }, "liveness", 20), "liveness", "30 s after the last fault");
});

Deno.test("a node that never catches up is blamed in the calm, for liveness", () => {
  class Loner extends PlainNode {
    override catchUp(): void {}
  }
  assertBlames(findKind({ nodeClass: Loner }, "liveness", 20), "liveness", "30 s after the last fault");
});

Deno.test("nodes that duel without end are blamed in the calm, long before its time is over", () => {
  class Stubborn extends PlainNode {
    override proposalRefused(): void {
      this.drive();
    }
  }
  assertBlames(findKind({ nodeClass: Stubborn }, "liveness", 20), "liveness", "10000 events after the last fault");
});

Deno.test("a node that throws is blamed, and the run goes no further", () => {
  class Clumsy extends PlainNode {
    override takeEffects(): never {
      throw new RangeError("dropped it");
    }
  }
  assertBlames(findKind({ nodeClass: Clumsy }, "error", 1), "error", "dropped it");
});
