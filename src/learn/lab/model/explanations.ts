// Explains the state of nodes, and the effect of messages.
import { compareProposalIds, formatProposalId, sameProposalId } from "../../../paxos/instance/proposal_id.ts";
import type { Flight, Moment, NodeView } from "./moment.ts";
import { listOf } from "./verdict.ts";

/** Returns what the message would do to its receiver now. */
export function explainFlight({ from, to, message, drink }: Flight, { nodes, cuts }: Moment): string {
  const receiver = nodes.get(to);
  if (receiver === undefined || message === null) return `${from} answers its client.`;
  if (cuts.has(`${from}>${to}`)) return `The wire from ${from} to ${to} is cut, so it will be lost.`;
  if (receiver.state === null) return `${to} is down, so it will be lost.`;
  if (receiver.trouble === "paused") return `${to} is paused: the message waits there.`;
  if (message.type === "hello") return `With a hello, ${from} tells that it is running, and how far it has come.`;
  if (message.type === "forward") return `${from} asks ${to}, its leader, to propose for it.`;
  if (message.type === "fetch" || message.type === "slice") {
    return "A node that is far behind copies the store in slices.";
  }
  if (message.type === "sync") {
    if (message.decidedId) {
      return `With this sync, ${from} tells ${to} what @${message.instanceNumber - 1} has chosen.`;
    }
    return `With a sync, ${from} says that it is at @${message.instanceNumber}, and asks whether it has missed anything.`;
  }
  if (message.type === "snapshot") {
    return `This is ${from}’s state at the start of @${message.instanceNumber}. ${to} will take it over, if it is behind.`;
  }
  if (message.type === "join") return `A node without a disk needs a snapshot, and admission before it may vote.`;
  if (!("proposalId" in message)) return "A poll asks a node which instance it is at. It changes no value.";
  const instance = `@${message.instanceNumber}`;
  if (message.instanceNumber < receiver.instanceNumber) {
    return `${to} has learned the value of ${instance}, and votes in it no more.`;
  }
  if (message.instanceNumber > receiver.instanceNumber) {
    return `${to} is still at @${receiver.instanceNumber}, so it cannot vote in ${instance}.`;
  }
  const { promisedId, acceptedId } = receiver.state.acceptor;
  const id = formatProposalId(message.proposalId);
  const isOld = compareProposalIds(message.proposalId, promisedId) < 0;
  switch (message.type) {
    case "prepare":
    case "accept":
      if (isOld) {
        const promised = formatProposalId(promisedId);
        return `${to} has promised ${promised}, which is newer than ${id}: it will refuse with a nack.`;
      }
      if (message.type === "accept") {
        return `${to} has promised nothing newer than ${id}: it will accept ${drink ?? "it"} in ${instance}.`;
      }
      return `${to} will promise to refuse anything older than ${id}` +
        (acceptedId === null ? "." : `, and report the ${receiver.drink?.value ?? "value"} that it has accepted.`);
    case "promise":
      return receiver.tally?.id === id
        ? `${to} will count it: it needs a majority of promises.`
        : `${to} no longer tries ${id}: it will ignore this.`;
    case "nack":
      return `A nack is a refusal: ${to} will hear that ${id} is too old. Its next attempt needs a higher number.`;
    case "accepted":
      return `${to} will count it. It learns ${drink ?? "the value"} ${instance} ` +
        `when it has counted a majority for ${id}.`;
  }
}

/** Returns a sentence for each cut link. */
export function describeCuts(cuts: ReadonlySet<string>): string {
  return [...cuts].flatMap((cut) => {
    const [from, to] = cut.split(">") as [string, string];
    if (!cuts.has(`${to}>${from}`)) return `The wire from ${from} to ${to} is cut.`;
    return from < to ? `The wire between ${from} and ${to} is cut.` : [];
  }).join(" ");
}

/** Returns a link that loses messages in one direction only, such as "A→B", or else `null`. */
export function oneWayCut(a: string, b: string, { cuts, history, index }: Moment): string | null {
  // Cutting or repairing a whole link takes two events.
  const isOneWay = (cuts: ReadonlySet<string>) => cuts.has(`${a}>${b}`) !== cuts.has(`${b}>${a}`);
  if (!isOneWay(cuts) || !isOneWay(history?.[index + 1]?.cuts ?? cuts)) return null;
  return cuts.has(`${a}>${b}`) ? `${a}→${b}` : `${b}→${a}`;
}

export function explainNode(node: NodeView, moment: Moment): string {
  const { name, state, drink, trouble, hasVote, tally, retry, instanceNumber } = node;
  const { decided, majorities } = moment;
  if (trouble === "disk lost") return `${name} has lost its disk, and with it every promise and vote.`;
  if (state === null) return `${name}: ${trouble}. Only what was on its disk is left.`;
  if (!hasVote) {
    return `${name} has lost its disk, so it may not vote until a majority has admitted it again.`;
  }
  const forgotten = node.known.find((old) => old.instanceNumber === instanceNumber && old.value !== null);
  if (forgotten !== undefined) {
    return `${name} had learned ${forgotten.value} @${instanceNumber}, but had not saved that before its restart. ` +
      "It can learn it again from the others.";
  }
  if (retry === "backoff") {
    return `${name} got a nack in @${instanceNumber}. It waits for a random time, so that others can finish.`;
  }
  const decision = decided.find(({ instanceNumber }) => instanceNumber === drink?.chosenBy);
  if (drink !== null && decision !== undefined) {
    const isChosenTwice = new Set(majorities.map(({ drink }) => drink)).size > 1 &&
      majorities[0]!.instanceNumber === drink.chosenBy;
    const learned = `${name} has learned ${drink.value} @${drink.chosenBy}`;
    if (isChosenTwice) return `${learned}, but this instance has chosen another value too.`;
    // Several majorities may have accepted it. This names the one that the stage joins with a band.
    const band = majorities.findLast(({ instanceNumber }) => instanceNumber === decision.instanceNumber);
    const voters = listOf((band?.members ?? decision.majority).toSorted());
    return `${learned}. The votes of ${voters} were enough to choose it.`;
  }
  const { acceptedId, promisedId } = state.acceptor;
  if (drink !== null && drink.chosenBy === null) {
    const newer = sameProposalId(acceptedId, promisedId)
      ? ""
      : ` Since then it has promised ${formatProposalId(promisedId)}.`;
    return `${name} has accepted ${drink.value} @${instanceNumber} under ${formatProposalId(acceptedId)}, ` +
      `but has not learned what @${instanceNumber} chooses.${newer}`;
  }
  if (tally !== null) {
    return `${name} proposes in @${instanceNumber} under ${tally.id}, and waits for a majority of ${tally.asksFor}.`;
  }
  return drink === null ? `${name} has accepted no drink.` : `${name} has learned ${drink.value} @${drink.chosenBy}.`;
}
