// The passive chain, and the two strategies that keep it moving.
import { SYNC_PAUSE_MS } from "../../../paxos/strategies/synchronization.ts";
import {
  arrived,
  cut,
  decide,
  deliver,
  dropAll,
  handle,
  holds,
  knows,
  mend,
  settle,
  submit,
  switchOff,
  wait,
  wires,
} from "../model/actions.ts";
import type { Run } from "../model/run.ts";
import { finishAlone, overtake, proposeBoth } from "./backoff.ts";
import { ask, inOrder, type Lesson, once, right, wrong } from "./lesson.ts";
import { exerciseNote } from "./path.ts";

/** What the lessons about Multi-Paxos have in common. */
export const MULTI_PAXOS = { visibility: { numbers: true, promises: true, chain: true }, hasDiagram: true } as const;

export const chooseTea = (run: Run): void => decide(run, "A", "tea");

/** A proposes juice, and its accept to B is on its way. */
function proposeJuice(run: Run): void {
  submit(run, "A", "juice", true);
  run.until(holds("A", "juice"));
}

/** A proposes juice while C is down, and its accept to B is lost. */
function loseAccept(run: Run): void {
  switchOff(run, "C");
  proposeJuice(run);
  handle(run, "lose", "A>B accept");
}

export const ONE_AFTER_ANOTHER: Lesson = {
  id: "chain",
  title: "One value after another",
  ...MULTI_PAXOS,
  steps: [{
    caption: "Tea is chosen, for good. To change the drink, the nodes run Paxos again.",
    notes: [
      "Each run is an *instance*, and @1 is the first. They form the *chain*, or log. The table shows each node’s copy.",
    ],
    start: { upTo: "Chain" },
    before: chooseTea,
    options: once("Tell B: coffee", (run) => decide(run, "B", "coffee")),
  }, {
    caption: "This is *Multi-Paxos*. Instance @2 has chosen coffee. What is the value of @1 now?",
    notes: ["In “8.B @2”, 8.B is the proposal ID. It counts attempts, not instances, and this cluster began at 7."],
    options: ask(
      right("Tea", "It is tea forever. Every node applies tea first, then coffee."),
      wrong("Coffee", "It is tea forever. Every node applies tea first, then coffee."),
    ),
  }, {
    caption: "These nodes have only the passive chain: they answer messages, and try each instance once.",
    notes: ["Make it hard for them. Without C, a quorum is left. Then lose one message."],
    options: inOrder(
      { label: "Switch C off", clears: true, play: (run) => switchOff(run, "C") },
      { label: "Tell A: juice", play: proposeJuice, ring: ["A>B"] },
      { label: "Lose the accept to B", play: (run) => handle(run, "lose", "A>B accept") },
    ),
  }, {
    caption: "A’s accept for @3 never reached B. What happens next?",
    options: ask(
      wrong("A sends it again", "It would be safe, but the passive chain has no timer for that."),
      right("Nothing", "The passive chain has no timer."),
    ),
  }, {
    caption: "Much later, @3 is still open. Now a client tells B cocoa. Which instance does B try?",
    play: (run) => wait(run, 10_000),
    ring: ["yes A"],
    options: ask(
      right("@3", "A node starts an instance only when the one before has chosen."),
      wrong("@4", "Some designs allow that, but it leaves a gap. Here, @3 must choose first."),
    ),
  }, {
    caption:
      "B heard of juice and adopted it in @3, so cocoa went into @4. But only a new client got the chain moving.",
    notes: ["The passive chain is safe. *Strategies* make it finish, and fast. You will switch on the real ones."],
    clears: true,
    play: (run) => decide(run, "B", "cocoa"),
  }],
};

export const KEEP_TRYING: Lesson = {
  id: "resolution",
  title: "Keep trying",
  ...MULTI_PAXOS,
  steps: [{
    caption:
      "The passive chain stalls on a lost accept. Start again with the first strategy, and lose the same message.",
    notes: ["*Resolution* drives an instance until a value is chosen and learned. It has three jobs."],
    start: { upTo: "Chain" },
    play: loseAccept,
    options: inOrder({ label: "Switch on Resolution", start: { upTo: "Resolution" }, play: loseAccept }),
  }, {
    caption: "The accept for @1 is lost again, but now A has a timer. What should A send when it fires?",
    ring: ["yes A"],
    options: ask(
      right("The same accept", "Its promises still hold, and a duplicate does no harm."),
      wrong("A new prepare", "That is safe, but wastes a round trip: its promises still hold."),
    ),
  }, {
    caption: "The first job is *retransmission*. The loss cost one timeout. Now give A a rival, in a new cluster.",
    notes: ["As in lesson 6, A and C can reach only B."],
    play: (run) => {
      run.until(knows("A", "juice"));
      settle(run);
    },
    options: inOrder({
      label: "Tell A: tea, and C: coffee",
      start: { upTo: "Resolution", byHand: true },
      before: proposeBoth,
      play: overtake,
    }),
  }, {
    caption: "C has overtaken A in @1, so B has answered A’s accept with a nack. When should A prepare again?",
    ring: ["C>B"],
    options: ask(
      wrong("At once", "Then its prepare could overtake C’s accept in turn, and the duel would go on."),
      right("After a random wait", "That gives C time to finish."),
    ),
  }, {
    caption: "The second job is backoff: A waits, and C finishes. Now crash a proposer halfway, in a new cluster.",
    notes: ["The window for the random wait doubles with every refused attempt, up to a limit."],
    play: finishAlone,
    options: inOrder({
      label: "Tell A: tea",
      start: { upTo: "Resolution" },
      play: (run) => {
        submit(run, "A", "tea");
        deliver(run, "A>B prepare", "B>A promise", "A>B accept");
      },
    }, {
      label: "Crash A, and lose all messages",
      play: (run) => {
        switchOff(run, "A");
        dropAll(run);
      },
    }),
  }, {
    caption:
      "Tea @1 is chosen, but nobody has learned it. B has accepted it, and hears nothing more. What should B do?",
    ring: ["B"],
    options: ask(
      wrong("Learn tea", "It must not: it knows only its own vote, and one vote is no quorum."),
      wrong("Wait for A", "That is safe, but A may never return."),
      right("Propose it again", "B and C are a quorum, and can finish without A."),
    ),
  }, {
    caption: "The third job is *takeover*. After a silence, B runs both phases, and B and C learn tea @1.",
    notes: [exerciseNote(2)],
    play: (run) => run.until((moment) => knows("B", "tea")(moment) && knows("C", "tea")(moment)),
  }],
};

function cutOffC(run: Run): void {
  // Let some time pass before the cut, because syncs are rate-limited and C sent one when it started.
  run.act({ kind: "cut", from: "A", to: "C" }, run.last.atMs + 2 * SYNC_PAUSE_MS);
  wires(run, "C", cut);
}

function chooseTwo(run: Run): void {
  decide(run, "A", "coffee");
  decide(run, "A", "juice");
}

function swapAForC(run: Run): void {
  switchOff(run, "A");
  wires(run, "C", mend);
}

export const CATCH_UP: Lesson = {
  id: "synchronization",
  title: "Catch up",
  ...MULTI_PAXOS,
  steps: [{
    caption: "All have learned tea @1. Let C miss @2 and @3. Then make the cluster depend on C.",
    start: { upTo: "Resolution" },
    before: chooseTea,
    options: inOrder(
      { label: "Cut C’s wires", play: cutOffC },
      { label: "Tell A: coffee, then juice", play: chooseTwo },
      { label: "Switch A off, and repair C’s wires", play: swapAForC },
    ),
  }, {
    caption: "B and C are a quorum, and their messages arrive. A client tells B cocoa. Will @4 choose it?",
    options: ask(
      wrong("Yes", "A node votes only in its current instance, and C is two behind."),
      right("No", "A node votes only in its current instance, and C is two behind."),
    ),
  }, {
    caption: "B asks again and again about @4, but C is still at @2. Try the same with a second strategy.",
    clears: true,
    play: (run) => {
      submit(run, "B", "cocoa", true);
      let count = 0;
      run.until((moment) => arrived("B>C prepare")(moment) && ++count === 3);
    },
    ring: ["C"],
    options: inOrder({
      label: "Switch on Synchronization",
      start: { upTo: "Synchronization" },
      before: (run) => [chooseTea, cutOffC, chooseTwo, swapAForC].forEach((step) => step(run)),
      play: (run) => {
        submit(run, "B", "cocoa", true);
        run.until(arrived("B>C prepare"));
      },
    }),
  }, {
    caption: "C sees that B is ahead, and says in a *sync* that it is at @2. What is the least that B must send?",
    ring: ["C>B"],
    options: ask(
      right("Its current state", "It includes the effect of every instance that C has missed."),
      wrong("Coffee, then juice", "That works too, but B would have to keep old values. Their result is enough."),
    ),
  }, {
    caption: "C has skipped coffee @2, and voted for cocoa @4. Suppose that a late accept for @2 arrives. May C vote?",
    notes: ["*Synchronization* sends a *snapshot*. A “snapshot of @4” is the state at the start of @4."],
    play: (run) => {
      run.until(knows("B", "cocoa"));
      settle(run);
    },
    options: ask(
      wrong("Yes", "C has discarded its votes of that instance, like a node that lost its disk."),
      right("No", "C has discarded its votes of that instance. It can only help the sender to catch up."),
    ),
  }, {
    caption: "A chosen value never changes, so a node that is behind needs only the result.",
    notes: [
      "Idle nodes also send a sync to a random peer now and then. This is Multi-Paxos, complete but slow.",
      exerciseNote(3),
    ],
  }],
};
