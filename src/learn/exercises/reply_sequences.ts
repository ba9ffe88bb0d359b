// Tries every short sequence of replies on a counter, without a network. Storms rarely bring votes for three IDs to one
// node.
import type { PaxosInstance } from "../../paxos/instance/instance.ts";
import { formatProposalId, type ProposalId } from "../../paxos/instance/proposal_id.ts";
import { Miscount } from "./counter.ts";
import { type Entry, NODES, SETTINGS } from "./exercise_chain.ts";
import type { Failure } from "./goal.ts";
import { FIVE_NODES, planOf } from "./plan.ts";
import type { Message, RunEvent } from "./run.ts";
import { type Candidate, Simulation } from "./simulation.ts";

/** A reply to node A. A's own promise also implies its prepare, because in a real run nothing comes between the two. */
interface Reply {
  readonly from: string;
  readonly message: Message & { readonly type: "promise" | "accepted" };
}

/** Enough for a quorum of three, and one reply that confuses the counter. */
const MAX_REPLIES = 4;
/** These differ in the number, in the node, and in both. */
const VOTED_IDS: readonly ProposalId[] = [{ number: 1, node: "B" }, { number: 1, node: "C" }, { number: 2, node: "B" }];

/** Returns a shortest sequence after which the counter claims a quorum too early, or throws. */
export function findMiscount(candidate: Candidate): Failure | null {
  for (const nodes of [NODES, FIVE_NODES]) {
    const env = { now: () => 0, random: () => 0 };
    const node = new candidate.Node({ name: "A", env, settings: SETTINGS, voters: nodes });
    const sequences: (readonly Reply[])[] = [[]];
    for (const replies of sequences) {
      const printed: (readonly string[])[] = [];
      try {
        const instance = node.createInstance();
        for (const reply of replies) {
          deliver(instance, reply);
          printed.push(candidate.takeOutput());
        }
        if (replies.length === MAX_REPLIES || instance.learner.chosenId !== null) continue;
      } catch (error) {
        const run = new Simulation(planOf(0, [], { nodes }), candidate);
        return failureOf(run, replies, [...printed, candidate.takeOutput()], error);
      }
      for (const next of repliesAfter(replies, nodes.slice(1, 1 + node.quorumSize))) sequences.push([...replies, next]);
    }
  }
  return null;
}

/**
 * Returns what can arrive next: the promise for a new prepare, a peer's promise for an earlier one, or a peer's vote.
 */
function repliesAfter(replies: readonly Reply[], peers: readonly string[]): Reply[] {
  const number = 1 + Math.max(1, ...replies.map(({ message }) => message.proposalId.number));
  const promise = { type: "promise", instanceNumber: 0, acceptedId: null, acceptedValue: null } as const;
  const messages = [
    ...replies.filter(({ from }) => from === "A").map(({ message }) => message),
    ...VOTED_IDS.map((proposalId) => ({ type: "accepted", instanceNumber: 0, proposalId } as const)),
  ];
  const own = { from: "A", message: { ...promise, proposalId: { number, node: "A" } } };
  return [own, ...peers.flatMap((from) => messages.map((message) => ({ from, message })))];
}

function deliver({ proposer, learner }: PaxosInstance<Entry>, { from, message }: Reply): void {
  if (from === "A") {
    proposer.highestNumber = message.proposalId.number - 1;
    proposer.prepare();
  }
  // Copy the ID, because equal IDs are different objects when they have crossed a network.
  const copy = { ...message, proposalId: { ...message.proposalId } };
  if (copy.type === "promise") proposer.receivePromise(from, copy);
  else learner.receiveAccepted(from, copy);
}

/** Writes the replies into a run that has not begun, so that they are told like any other failure. */
function failureOf(
  run: Simulation,
  replies: readonly Reply[],
  printed: (readonly string[])[],
  error: unknown,
): Failure {
  run.events.push(...replies.map(({ from, message }, index): RunEvent => {
    const notes = printed[index]?.map((line) => ({ text: `prints: ${line}` })) ?? [];
    const place = { index, atMs: index, node: "A", sent: [], notes };
    return from === "A"
      ? { ...place, kind: "note", label: `prepares and promises ${formatProposalId(message.proposalId)}` }
      : { ...place, kind: "message", from, message, sentBy: -1, sentMs: index, isLost: false, fault: null };
  }));
  if (!(error instanceof Miscount)) run.thrown = { error };
  const outcome = error instanceof Miscount ? error.message : "A stopped with an error";
  const text = `These replies went straight to A's counter. ${outcome}.`;
  return { run, problem: { text, causes: replies.map((_, index) => index) } };
}
