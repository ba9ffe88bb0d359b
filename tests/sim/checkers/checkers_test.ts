// Feeds each checker violating runs and similar valid ones.
import { MachineState } from "../../../src/machine/run/machine_state.ts";
import type { Entry } from "../../../src/store/entry.ts";
import { Members } from "../../../src/store/members.ts";
import type { ChainMessage } from "../../../src/protocol/messages.ts";
import type { NodeState } from "../../../src/node/node_state.ts";
import type { Effect } from "../../../src/node/ports.ts";
import { PlainNode } from "../../../src/mod.ts";
import { AgreementChecker } from "../../../src/sim/checkers/agreement.ts";
import { ChainChecker } from "../../../src/sim/checkers/chain.ts";
import type { Witness } from "../../../src/sim/checkers/checker.ts";
import { ExactlyOnceChecker, ProposalChecker, ValidityChecker } from "../../../src/sim/checkers/entries.ts";
import { PromiseChecker } from "../../../src/sim/checkers/promises.ts";
import { TrueChain } from "../../../src/sim/checkers/true_chain.ts";
import { bootstrappedStates } from "../../../src/sim/world/bootstrap.ts";
import type { Violation } from "../../../src/sim/world/events.ts";
import { runStorm } from "../../../src/sim/storms/storm.ts";
import type { Subject } from "../../../src/sim/storms/subject.ts";
import { assert, assertEquals, assertStringIncludes } from "../../assert.ts";
import { longTest } from "../../permissions.ts";

const id = (number: number, node: string) => ({ number, node });
const entryOf = (value: string): Entry => ({ operations: [{ kind: "put", key: "", value, session: [0, value, 1] }] });

const accept = (instanceNumber: number, number: number, node: string, value: string): ChainMessage => (
  { type: "accept", instanceNumber, proposalId: id(number, node), value: entryOf(value) }
);
const accepted = (instanceNumber: number, number: number, node: string): ChainMessage => (
  { type: "accepted", instanceNumber, proposalId: id(number, node) }
);
const promise = (number: number, node: string): ChainMessage => (
  { type: "promise", instanceNumber: 0, proposalId: id(number, node), acceptedId: null, acceptedValue: null }
);

/** The state after choosing these values in order, from instance 0 on. All seats are filled. */
function stateAfter(...values: string[]): MachineState {
  const state = new MachineState(new Members([]));
  state.restore(bootstrappedStates(["A", "B", "C"]).get("A")!.snapshot);
  for (const [instance, value] of values.entries()) state.apply(entryOf(value), instance);
  return state;
}

const witness = (name: string, ...values: string[]): Witness => (
  { name, instanceNumber: values.length, snapshot: stateAfter(...values).save() }
);

/** The effect that announces the last of these values. */
function chosen(...values: string[]): Effect {
  const results = stateAfter(...values.slice(0, -1)).apply(entryOf(values.at(-1)!), values.length - 1);
  return { kind: "chosen", instanceNumber: values.length - 1, entry: entryOf(values.at(-1)!), results };
}

const caughtUp = (instanceNumber: number): Effect => ({ kind: "caught_up", instanceNumber, from: "B" });

function stateFile(values: string[], vote?: readonly [number: number, node: string, value: string]): NodeState {
  const proposalId = vote === undefined ? null : id(vote[0], vote[1]);
  const acceptedValue = vote === undefined ? null : entryOf(vote[2]);
  return {
    memory: "b0",
    wasMember: true,
    instanceNumber: values.length,
    snapshot: stateAfter(...values).save(),
    acceptor: { promisedId: proposalId, acceptedId: proposalId, acceptedValue },
    leaseWindowMs: 0,
  };
}

function createCheckers(): {
  readonly agreement: AgreementChecker;
  readonly chain: ChainChecker;
  readonly truth: TrueChain;
} {
  const truth = new TrueChain(stateAfter());
  return { truth, agreement: new AgreementChecker(truth), chain: new ChainChecker(truth) };
}

function assertViolation(violation: Violation | null, kind: Violation["kind"], ...facts: string[]): void {
  assert(violation !== null, `expected a violation of ${kind}`);
  assertEquals(violation.kind, kind);
  for (const fact of facts) assertStringIncludes(violation.message, fact);
}

/** Reports a proposal and its votes to the checker, and asserts that it finds no violation. */
function decide(
  checker: AgreementChecker,
  acceptors: string[],
  ...proposal: readonly [instanceNumber: number, number: number, node: string, value: string]
): void {
  const [instanceNumber, number, node] = proposal;
  assertEquals(checker.sent(node, accept(...proposal)), null);
  for (const name of acceptors) assertEquals(checker.sent(name, accepted(instanceNumber, number, node)), null);
}

Deno.test("the agreement checker reports both quorums when an instance chooses two values", () => {
  const { agreement } = createCheckers();
  decide(agreement, ["A", "B"], 0, 1, "A", "x");
  decide(agreement, ["C"], 0, 2, "C", "y");
  const violation = agreement.sent("B", accepted(0, 2, "C"));
  assertViolation(violation, "agreement", `A, B accepted "x" under 1.A`, `B, C accepted "y" under 2.C`);
});

Deno.test("the agreement checker allows choosing a value again, and another value in the next instance", () => {
  const { agreement } = createCheckers();
  decide(agreement, ["A", "B"], 0, 1, "A", "x");
  decide(agreement, ["B", "C"], 0, 2, "C", "x");
  decide(agreement, ["A", "C"], 1, 2, "C", "y");
  assertEquals(agreement.announced(witness("A", "x"), chosen("x")), null);
});

Deno.test("the agreement checker ignores duplicate votes and votes of non-members", () => {
  const { agreement, truth } = createCheckers();
  decide(agreement, ["A", "A", "D"], 0, 1, "A", "x");
  assertEquals(truth.decisions.size, 0);
});

Deno.test("the agreement checker detects a node that learns a value that was not chosen", () => {
  const { agreement } = createCheckers();
  decide(agreement, ["A", "B"], 0, 1, "A", "x");
  assertViolation(agreement.announced(witness("A", "y"), chosen("y")), "agreement", "node A", `"y"`, `accepted "x"`);
  assertViolation(
    agreement.announced(witness("A", "x", "y"), chosen("x", "y")),
    "agreement",
    "nothing is decided there",
  );
});

Deno.test("the agreement checker counts a vote that was saved but not sent before a crash", () => {
  const { agreement } = createCheckers();
  decide(agreement, ["A", "B"], 0, 1, "A", "x");
  assertEquals(agreement.survived("B", stateFile([], [2, "C", "y"])), null);
  const ofC = { ...stateFile([], [2, "C", "y"]), memory: "c0" };
  assertViolation(agreement.survived("C", ofC), "agreement", "decided twice");
});

const emptyChain = () => new TrueChain(new MachineState(new Members(["A", "B", "C"].map((name) => [name, name]))));

Deno.test("the agreement checker counts no vote in a seat without a storage ID", () => {
  const agreement = new AgreementChecker(emptyChain());
  decide(agreement, ["A", "B", "C"], 0, 1, "A", "x");
  assertViolation(agreement.announced(witness("A", "x"), chosen("x")), "agreement", "nothing is decided there");
});

Deno.test("the agreement checker lets the first node that applies a bootstrap decide instance 0", () => {
  const agreement = new AgreementChecker(emptyChain());
  const applies = (name: string, skipTo: number) =>
    agreement.announced(witness(name), {
      kind: "chosen",
      instanceNumber: 0,
      entry: { clusterId: "id", skipTo },
      results: [],
    });
  assertEquals([applies("A", 5), applies("B", 5)], [null, null]);
  assertViolation(applies("C", 6), "agreement", "A has created that cluster with another entry");
});

/** An agreement checker for members with the storage IDs a0, b0 and so on. */
function agreementOf(...names: string[]): AgreementChecker {
  const state = stateAfter();
  state.restore(bootstrappedStates(names).get("A")!.snapshot);
  return new AgreementChecker(new TrueChain(state));
}

/** The ways in which B's vote for x shows, after which B announces the decision. */
const VOTES: Record<string, (agreement: AgreementChecker, memory: string) => void> = {
  "saved vote": (agreement, memory) => {
    decide(agreement, ["A"], 0, 1, "A", "x");
    agreement.saved("B", { ...stateFile([], [1, "A", "x"]), memory });
  },
  "sent vote": (agreement, memory) => {
    agreement.saved("B", { ...stateFile(["x"]), memory });
    decide(agreement, ["A", "B"], 0, 1, "A", "x");
  },
  "proposer's deciding vote": (agreement, memory) => {
    decide(agreement, ["A"], 0, 1, "B", "x");
    agreement.saved("B", { ...stateFile(["x"]), memory });
  },
};

for (const [kind, vote] of Object.entries(VOTES)) {
  Deno.test(`the agreement checker counts a ${kind} only from the member's storage ID`, () => {
    const verdict = (memory: string, before: (agreement: AgreementChecker) => void = () => {}) => {
      const agreement = agreementOf("A", "B", "C");
      agreement.saved("B", { ...stateFile([]), memory: "b0" });
      before(agreement);
      vote(agreement, memory);
      return agreement.announced(witness("B", "x"), chosen("x"));
    };
    assertEquals(verdict("b0"), null);
    assertEquals(verdict("b1"), null, "B may vote and then take a new storage ID before it saves");
    const afterWipe = verdict("b1", (agreement) => agreement.lost("B"));
    const afterRenewal = verdict("b1", (agreement) => agreement.saved("B", { ...stateFile([]), memory: "b1" }));
    for (const violation of [afterWipe, afterRenewal]) assertViolation(violation, "agreement", "nothing is decided");
  });
}

Deno.test("the agreement checker keeps the vote of a lost disk when its replacement votes too", () => {
  const agreement = agreementOf("A", "B", "C");
  for (const [name, memory] of [["B", "b0"], ["B", "b1"], ["C", "c0"]] as const) {
    agreement.saved(name, { ...stateFile([], [1, "A", "x"]), memory });
    agreement.lost(name);
  }
  assertEquals(agreement.chain.decisions.get(0)?.acceptors, ["B", "C"]);
});

Deno.test("the agreement checker detects a second value that a replacement disk has voted for", () => {
  const agreement = agreementOf("A", "B", "C");
  agreement.saved("A", { ...stateFile([], [1, "A", "x"]), memory: "a0" });
  agreement.saved("B", { ...stateFile([], [2, "B", "y"]), memory: "b0" });
  agreement.saved("C", { ...stateFile([], [2, "B", "y"]), memory: "c0" });
  agreement.lost("B");
  const violation = agreement.saved("B", { ...stateFile([], [1, "A", "x"]), memory: "b1" });
  assertViolation(violation, "agreement", "decided twice");
});

Deno.test("the agreement checker lets only the sole member's storage ID decide alone", () => {
  const kinds = ([["A", "a0"], ["A", "a1"], ["B", "b0"]] as const).map(([name, memory]) => {
    const agreement = agreementOf("A");
    agreement.saved(name, { ...stateFile(["x"]), memory });
    return agreement.announced(witness(name, "x"), chosen("x"))?.kind;
  });
  assertEquals(kinds, [undefined, "agreement", "agreement"]);
});

Deno.test("the validity checker detects a chosen value that was never proposed", () => {
  const checker = new ValidityChecker();
  checker.proposed("x");
  assertEquals(checker.announced(witness("A", "x"), chosen("x")), null);
  assertViolation(checker.announced(witness("A", "y"), chosen("y")), "validity", `"y"`);
});

Deno.test("the promise checker detects a promise or vote below an earlier promise, across instances", () => {
  for (const late of [promise(1, "C"), accepted(7, 1, "C")]) {
    const checker = new PromiseChecker();
    assertEquals(checker.sent("B", promise(2, "A")), null);
    assertViolation(checker.sent("B", late), "promises", "acceptor B", "2.A", "1.C");
  }
});

Deno.test("the promise checker allows equal and higher IDs, and tracks each acceptor and disk separately", () => {
  const checker = new PromiseChecker();
  for (const message of [promise(1, "C"), promise(1, "C"), promise(2, "A"), accepted(0, 2, "A")]) {
    assertEquals(checker.sent("B", message), null);
  }
  assertEquals(checker.sent("A", promise(1, "C")), null);
  checker.lost("B");
  assertEquals(checker.sent("B", promise(1, "C")), null);
});

Deno.test("the proposal checker detects two values under one ID, in messages or on disk", () => {
  const checker = new ProposalChecker();
  assertEquals(checker.sent("A", accept(0, 1, "A", "x")), null);
  assertEquals(checker.sent("A", accept(1, 1, "A", "y")), null);
  assertViolation(checker.sent("A", accept(0, 1, "A", "y")), "proposals", "1.A of instance 0");
  assertViolation(checker.survived("B", stateFile([], [1, "A", "y"])), "proposals", "1.A of instance 0");
});

Deno.test("the chain checker detects a rollback below an instance that the node has reported", () => {
  const { agreement, chain } = createCheckers();
  decide(agreement, ["A", "B"], 0, 1, "A", "x");
  decide(agreement, ["A", "B"], 1, 1, "A", "y");
  assertEquals(chain.announced(witness("A", "x", "y"), chosen("x", "y")), null);
  assertEquals(chain.announced(witness("A", "x"), caughtUp(1)), null, "unreported progress may be lost");
  const position = { type: "position", instanceNumber: 2, voter: "a0", hasAccepted: false } as const;
  chain.sent("B", { type: "position_request", poll: 7, forRead: true });
  chain.sent("A", { ...position, poll: 7 });
  assertEquals(chain.announced(witness("A", "x"), caughtUp(1)), null, "so may what only a read was told");
  chain.sent("A", { ...position, poll: 8 });
  assertViolation(chain.announced(witness("A", "x"), caughtUp(1)), "chain", "has spoken of instance 2 and is at 1");
  chain.lost("A");
  assertEquals(chain.announced(witness("A", "x"), caughtUp(1)), null, "a disk loss resets the node's progress");
});

Deno.test("the chain checker detects a state that differs from the chosen entries", () => {
  const { agreement, chain } = createCheckers();
  decide(agreement, ["A", "B"], 0, 1, "A", "x");
  assertViolation(chain.announced(witness("A", "y"), caughtUp(1)), "chain", `"y"`, "before instance 1", `"x"`);
});

Deno.test("the chain checker rejects progress past the last decision, unless a crashed node had saved it", () => {
  const { agreement, chain } = createCheckers();
  assertViolation(chain.announced(witness("A", "x"), caughtUp(1)), "chain", "beyond what is decided");
  assertEquals(agreement.survived("B", stateFile(["x"])), null);
  assertEquals(chain.announced(witness("A", "x"), caughtUp(1)), null);
  assertViolation(chain.announced(witness("A", "y"), caughtUp(1)), "chain", "before instance 1");
});

Deno.test("the exactly-once checker detects a write applied in two instances, but allows two learners", () => {
  const checker = new ExactlyOnceChecker();
  for (const name of ["A", "B"]) assertEquals(checker.announced(witness(name, "x"), chosen("x")), null);
  const again = { ...chosen("x"), instanceNumber: 2 } as Effect;
  assertViolation(checker.announced(witness("A", "x", "y", "x"), again), "exactly-once", `"x"`, "instances 0 and 2");
});

/** Runs storms until one has a violation of this kind. */
function findViolation(subject: Subject, kind: Violation["kind"], seeds: number): Violation | null {
  for (let seed = 1; seed <= seeds; seed++) {
    const { violation } = runStorm({ seed, forks: [] }, { nodes: 3, stormMs: 4000, ...subject });
    if (violation?.kind === kind) return violation;
  }
  return null;
}

Deno.test("the liveness check detects nodes that never retransmit", () => {
  class NoRetransmitNode extends PlainNode {
    override timerFired(name: string): void {
      if (name !== "retransmit" && name !== "takeover") super.timerFired(name);
    }
  }
  assertViolation(
    findViolation({ nodeClass: NoRetransmitNode }, "liveness", 20),
    "liveness",
    "30 s after the last fault",
  );
});

Deno.test("the liveness check detects nodes that never catch up", () => {
  class NoCatchUpNode extends PlainNode {
    override catchUp(): void {}
  }
  assertViolation(findViolation({ nodeClass: NoCatchUpNode }, "liveness", 20), "liveness", "30 s after the last fault");
});

longTest("the liveness check detects dueling proposers before its timeout", () => {
  class NoBackoffNode extends PlainNode {
    override proposalRefused(): void {
      this.drive();
    }
  }
  assertViolation(
    findViolation({ nodeClass: NoBackoffNode }, "liveness", 20),
    "liveness",
    "10000 events after the last fault",
  );
});

Deno.test("an exception in a node is reported as a violation", () => {
  class ThrowingNode extends PlainNode {
    override takeEffects(): never {
      throw new RangeError("dropped it");
    }
  }
  assertViolation(findViolation({ nodeClass: ThrowingNode }, "error", 1), "error", "dropped it");
});
