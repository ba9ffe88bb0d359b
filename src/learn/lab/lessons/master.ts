// The two strategies that make Multi-Paxos fast, and the way from the lab into the code.
import { arrived, cut, decide, elect, handle, settle, submit } from "../model/actions.ts";
import type { Run } from "../model/run.ts";
import { chooseTea, MULTI_PAXOS } from "./chain.ts";
import { ask, inOrder, type Lesson, once, right, wrong } from "./lesson.ts";
import { exerciseNote, PATH } from "./path.ts";

const chooseCoffee = (run: Run) => decide(run, "A", "coffee");

/** B promises C, and that answer is slow. */
function prepareJuice(run: Run): void {
  submit(run, "C", "juice", true);
  run.until(arrived("C>B prepare"));
  handle(run, "hold", "B>C promise");
}

export const SKIP_PHASE_ONE: Lesson = {
  id: "skipping",
  title: "Skip phase 1",
  ...MULTI_PAXOS,
  visibility: { ...MULTI_PAXOS.visibility, lasting: true },
  steps: [{
    caption:
      "A has just had tea chosen in @1, and nobody competes with it. How many round trips will coffee take in @2?",
    start: { upTo: "Synchronization" },
    before: chooseTea,
    options: ask(
      wrong("One", "Each instance is a whole run of Paxos."),
      right("Two", "Each instance is a whole run of Paxos."),
    ),
  }, {
    caption: "Two round trips again. Which of them could A have done in advance?",
    play: chooseCoffee,
    options: ask(
      right("Prepare", "A prepare names no value, so one promise can cover all later instances."),
      wrong("Accept", "An accept needs the value. A prepare does not, so one promise can cover all later instances."),
    ),
  }, {
    caption: "Go back to tea @1, and let A keep the promises that it got for it.",
    options: inOrder(
      { label: "Switch on SingleRoundTrip", start: { upTo: "SingleRoundTrip" }, before: chooseTea },
      { label: "Tell A: coffee", play: chooseCoffee },
    ),
  }, {
    caption: "A starts @2 with phase 2, and needs one round trip. Is that safe? Let a rival prepare behind A’s back.",
    options: inOrder(
      { label: "Cut the wire between A and C", clears: true, play: (run) => cut(run, "A", "C") },
      { label: "Tell C: juice", play: prepareJuice },
      { label: "Tell A: cocoa", play: (run) => submit(run, "A", "cocoa", true) },
    ),
  }, {
    caption: "A knows nothing of C, and sends its accept for @3 under the old ID. What does B do?",
    ring: ["A>B", "promised B"],
    options: ask(
      right("Refuse", "It has promised a higher ID to C."),
      wrong("Accept", "Since its promise to A, it has promised a higher ID to C."),
    ),
  }, {
    caption: "B sends a nack, so A must prepare again. A rival can cost A time, but never safety.",
    notes: [exerciseNote(4)],
    play: (run) => run.until(arrived("B>A nack")),
  }],
};

/** Runs until B's lease is renewed. */
function renew(run: Run): void {
  run.until(arrived("B>A accept"));
  settle(run);
}

export const ONE_SPEAKS: Lesson = {
  id: "leases",
  title: "One node speaks",
  ...MULTI_PAXOS,
  visibility: { ...MULTI_PAXOS.visibility, lasting: true, leases: true, renewals: true },
  steps: [{
    caption: "Skipping works for one proposer, and A has just had tea chosen in @1. Now let clients take turns.",
    start: { upTo: "SingleRoundTrip" },
    before: chooseTea,
    options: once("Tell C: coffee", (run) => decide(run, "C", "coffee")),
  }, {
    caption: "The next client tells A juice. How many round trips will @3 take?",
    options: ask(
      wrong("One", "C has prepared a higher ID, so A’s promises no longer count."),
      right("Two", "C has prepared a higher ID, so A’s promises no longer count."),
    ),
  }, {
    caption: "Each cancels the other’s promises. It would be better if only one node proposed.",
    notes: ["The last strategy elects one. It starts a new cluster, with an empty chain."],
    clears: true,
    play: (run) => decide(run, "A", "juice"),
    options: inOrder({
      label: "Switch on MasterLease",
      start: { upTo: "MasterLease" },
      play: (run) => elect(run, "B"),
    }),
  }, {
    caption: "In the new cluster, @1 has chosen B as *master*. A client tells A tea. What does A do?",
    notes: ["B is master for a limited time, its *lease*. Papers call it a leader with a lease."],
    options: ask(
      right("Send the client to B", "During B’s lease, all vote only for B’s proposals."),
      wrong("Propose it", "During B’s lease, all vote only for B’s proposals. So A sends the client to B."),
    ),
  }, {
    caption: "The bar shows the time that is left. B renews its lease early, in @2.",
    notes: ["In the diagram, a band on each lane shows how long the lease lasts for that node."],
    announces: true,
    clears: true,
    play: renew,
    options: inOrder({ label: "Tell B: tea", clears: true, play: (run) => decide(run, "B", "tea") }),
  }, {
    caption: "One round trip, for every client. Only B counts the votes, and the others learn from B.",
    notes: ["A quorum still chooses. But what if the master hangs?"],
    options: inOrder({ label: "Pause B", clears: true, play: (run) => run.act({ kind: "pause", node: "B" }) }),
  }, {
    caption: "B is paused, and answers nothing. A and C are a quorum. When may they elect another master?",
    ring: ["B"],
    options: ask(
      wrong("At once", "They cannot tell a paused B from one that is cut off and still acts as master."),
      right("When the lease has expired", "Until then, B may still act as master."),
    ),
  }, {
    caption: "They waited, and then elected A. Now B wakes up, and has heard nothing of that. Does it act as master?",
    notes: ["A’s messages wait at B, unread."],
    play: (run) => elect(run, "A"),
    options: ask(
      right("No", "Its own clock tells it that the lease has expired."),
      wrong("Yes", "Its own clock tells it that the lease has expired."),
    ),
  }, {
    caption: "B catches up, and follows A. There were never two masters.",
    notes: [
      "Leases need clocks that run at nearly the same rate. The chain is safe even if they do not.",
      exerciseNote(5),
    ],
    play: (run) => {
      run.act({ kind: "resume", node: "B" });
      settle(run);
    },
  }],
};

export const YOUR_TURN: Lesson = {
  id: "starter",
  title: "From the lab to the code",
  ...MULTI_PAXOS,
  steps: [{
    caption: "You have built Multi-Paxos from five parts.",
    notes: [
      "*Chain:* one instance of Paxos after another. It alone keeps the values safe.",
      "*Resolution:* retransmission, backoff and takeover finish an instance.",
      "*Synchronization:* a snapshot brings back a node that is behind.",
      "*Skipping phase 1:* a lone proposer needs one round trip.",
      "*Master leases:* there is only one master at a time.",
    ],
    start: { upTo: "MasterLease" },
    before: (run) => elect(run, "B"),
    play: (run) => decide(run, "B", "tea"),
  }, {
    caption:
      "You can now read section 3 of “Paxos Made Simple”. Its leader differs: it may run several instances at once.",
    notes: [
      "If that leader fails, a later instance may have chosen while an earlier one has not. Its successor fills such a *gap* with a *no-op*, a command that changes nothing.",
      "Here an instance starts only when the one before has chosen, so no gap arises. In the paper’s terms, α is 1. For speed, one instance carries many updates.",
    ],
  }, {
    caption: "Your turn. Three steps lead from here into the real program.",
    notes: PATH.map(({ title, text, code }, index) => `${index + 1}. *${title}.* ${text}${code ? ` \`${code}\`` : ""}`),
  }],
};
