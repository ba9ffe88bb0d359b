// One complete round, in the terms of Paxos Made Simple.
import { deliver, submit } from "../model/actions.ts";
import { ask, type Lesson, right, wrong } from "./lesson.ts";
import { exerciseNote } from "./path.ts";

const WHEN_CHOSEN =
  "A value is chosen once a quorum has accepted one proposal for it, even if nobody has learned that.";

export const WHOLE_ROUND: Lesson = {
  id: "round",
  title: "One complete round",
  visibility: { numbers: true, promises: true, late: true },
  hasDiagram: true,
  steps: [{
    caption: "You know all the rules. Here they work together, and nothing is lost. A client asks A for tea.",
    notes: ["A is the proposer, and all three are acceptors. A’s messages to itself are not drawn."],
    start: { byHand: true },
    play: (run) => submit(run, "A", "tea"),
  }, {
    caption: "*Phase 1.* A sends prepare with a new proposal ID. Each acceptor saves its promise, then answers.",
    notes: ["In the diagram, each arrow leads from the sending of a message to its arrival."],
    announces: true,
    play: (run) => deliver(run, "A>B prepare", "A>C prepare"),
  }, {
    caption: "*Phase 2.* A quorum has promised, and reports no value to adopt. So A sends “accept tea”.",
    notes: ["A’s own promise and B’s are enough. C’s changes nothing."],
    play: (run) => deliver(run, "B>A promise", "C>A promise"),
  }, {
    caption: "A and B have accepted tea, but neither has heard the other’s vote. Is tea chosen?",
    visibility: { hidesChosen: true },
    play: (run) => deliver(run, "A>B accept"),
    options: ask(right("Yes", WHEN_CHOSEN), wrong("Not yet", WHEN_CHOSEN)),
  }, {
    caption: "Each acceptor sends its vote to every *learner*. A learner that counts a quorum has *learned* the value.",
    notes: [
      "Every node is a learner too. Faint arrows are messages that the stage leaves out.",
      exerciseNote(6, "the counting"),
    ],
    visibility: { hidesChosen: false },
    announces: true,
    play: (run) => {
      deliver(run, "A>C accept", "B>A accepted", "C>A accepted");
      deliver(run, "A>B accepted", "A>C accepted", "B>C accepted", "C>B accepted");
    },
  }, {
    caption: "That is Paxos: after two round trips, the proposer has learned the chosen value.",
    notes: [
      "*Phase 1:* a proposer collects promises from a quorum of acceptors.",
      "*Phase 2:* it proposes the reported value with the highest ID, or else its own.",
      "*Safety:* quorums overlap, so a newer proposer hears of a chosen value, and adopts it. Promises stop the older ones.",
      "*Liveness:* it finishes if a quorum answers and one proposer is left alone for long enough.",
      "You can now read section 2 of Lamport’s “Paxos Made Simple”. It calls a proposal ID a proposal number.",
      exerciseNote(1),
    ],
  }],
};
