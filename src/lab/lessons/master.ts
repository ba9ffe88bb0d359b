// The two strategies that make Multi-Paxos fast, and the way from the lab into the code.
import { arrived, decide, elect, settle } from "../model/actions.ts";
import type { Run } from "../model/run.ts";
import { chooseTea, loseAccept, MULTI_PAXOS } from "./chain.ts";
import { ask, inOrder, type Lesson, once } from "./lesson.ts";

const chooseCoffee = (run: Run) => decide(run, "A", "coffee");

export const SKIP_PHASE_ONE: Lesson = {
  id: "skipping",
  title: "Skip phase 1",
  ...MULTI_PAXOS,
  visibility: { ...MULTI_PAXOS.visibility, lasting: true },
  steps: [{
    caption: "A has just had tea chosen. Count what its next decision costs.",
    start: { upTo: "Synchronization" },
    before: chooseTea,
    options: once("Tell A: coffee", chooseCoffee),
  }, {
    caption: "Two round trips again, though nobody competes with A. Which could it have done in advance?",
    options: ask(
      ["Prepare", "Yes: a prepare names no value, so one promise can cover all later instances."],
      ["Accept", "No: an accept needs the value. A prepare does not, so one promise can cover all later instances."],
    ),
  }, {
    caption: "Let A keep the promises that it got for tea, and tell it coffee again.",
    options: inOrder({
      label: "Switch on SingleRoundTrip",
      start: { upTo: "SingleRoundTrip" },
      before: chooseTea,
      play: chooseCoffee,
    }),
  }, {
    caption: "A starts with phase 2, and needs one round trip.",
    notes: ["This is safe: if a rival prepares a higher ID, the acceptors refuse A, and it must prepare again."],
  }],
};

/** Runs until B's lease is renewed. */
function renew(run: Run): void {
  run.until(arrived("B>A accept"));
  settle(run);
}

export const ONE_SPEAKS: Lesson = {
  id: "leases",
  title: "One machine speaks",
  ...MULTI_PAXOS,
  visibility: { ...MULTI_PAXOS.visibility, lasting: true, leases: true },
  steps: [{
    caption: "Skipping works for one proposer. What if clients take turns between C and A?",
    start: { upTo: "SingleRoundTrip" },
    before: chooseTea,
    options: inOrder(
      { label: "Tell C: coffee", play: (run) => decide(run, "C", "coffee") },
      { label: "Tell A: juice", clears: true, play: (run) => decide(run, "A", "juice") },
    ),
  }, {
    caption: "Each cancels the other’s promises, so every decision needs two round trips again.",
    options: inOrder({
      label: "Switch on MasterLease",
      start: { upTo: "MasterLease" },
      play: (run) => elect(run, "B"),
    }),
  }, {
    caption: "An ordinary instance has chosen B as *master*, for a limited time: its *lease*.",
    notes: ["Until it expires, the others vote only for B, and send clients there. Papers also say leader."],
  }, {
    caption: "The bar shows the time that is left. B renews its lease early, in another instance.",
    announces: true,
    clears: true,
    play: renew,
    options: inOrder({ label: "Tell B: tea", clears: true, play: (run) => decide(run, "B", "tea") }),
  }, {
    caption: "One round trip, for every client. Only B counts the votes, and it tells the others.",
    notes: ["A quorum still decides. But what if the master hangs?"],
    options: inOrder({
      label: "Pause B",
      clears: true,
      play: (run) => {
        run.act({ kind: "pause", node: "B" });
        elect(run, "A");
      },
    }),
  }, {
    caption: "The others had to wait until B’s lease expired. Then they elected A. Now B wakes up. Is it master?",
    options: ask(
      ["Yes", "No: its own clock tells it that the lease has expired."],
      ["No", "Right: its own clock tells it that the lease has expired."],
    ),
  }, {
    caption: "B catches up, and follows A. There were never two masters.",
    notes: ["Leases need clocks that run at nearly the same rate. The chain is safe even if they do not."],
    play: (run) => {
      run.act({ kind: "resume", node: "B" });
      settle(run);
    },
  }],
};

export const YOUR_TURN: Lesson = {
  id: "starter",
  title: "Write your own strategy",
  ...MULTI_PAXOS,
  steps: [{
    caption: "You have built Multi-Paxos, as in section 3 of “Paxos Made Simple”.",
    notes: [
      "*Chain:* one instance of Paxos after another. It alone keeps the values safe.",
      "*Resolution:* retransmission, backoff and takeover finish an instance.",
      "*Synchronization:* a snapshot brings back a machine that is behind.",
      "*Skipping phase 1:* a lone proposer needs one round trip.",
      "*Master leases:* there is only one proposer at a time.",
    ],
    start: { upTo: "MasterLease" },
    before: (run) => elect(run, "B"),
    play: (run) => decide(run, "B", "tea"),
  }, {
    caption: "Your turn. The starter file stalls like this. Give it a resolution strategy of your own.",
    notes: [
      "`paxos lab --starter > my_strategy.ts`",
      "`paxos sim --node my_strategy.ts`",
      "The simulator tells you where your nodes got stuck. Edit the file until it finds no bugs.",
      "You can also read and download the file below.",
    ],
    start: { upTo: "Chain" },
    play: loseAccept,
  }],
};
