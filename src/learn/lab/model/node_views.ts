// Derives the displayed state of a node from its simulated host.
import { wholeStateOf } from "../../../sim/world/logging.ts";
import { itemsOf } from "../../../store/entry_text.ts";
import type { Entry } from "../../../store/entry.ts";
import type { NodeState } from "../../../node/node_state.ts";
import type { Row } from "../../../store/steps.ts";
import { formatProposalId } from "../../../paxos/instance/proposal_id.ts";
import type { Host } from "../../../sim/world/host.ts";
import { leaseOf } from "../../../sim/faults/targeted_faults.ts";
import type { Decided, DiskView, Drink, NodeView, Tally } from "./moment.ts";

/** Returns the new value of an entry, given the state `before`; `null` if it writes nothing. */
export function drinkOf(entry: Entry | null, before: string | null): string | null {
  let written: string | null = null;
  for (const item of itemsOf(entry ?? {})) {
    if (item.kind === "put" && (item.expect === undefined || item.expect === (written ?? before))) written = item.value;
  }
  return written;
}

/** Returns a text such as "lease B"; `null` unless the entry only grants or renews a lease. */
export function leaseIn(entry: Entry): string | null {
  const { lease, members = [] } = entry;
  return lease !== undefined && itemsOf(entry).length === 0 && members.length === 0 ? `lease ${lease.node}` : null;
}

/** Returns the most recently written value in a snapshot of the key-value store. */
export function valueOf(state: Pick<NodeState, "snapshot">): string | null {
  return latestWrite(state)?.[1] ?? null;
}

function latestWrite({ snapshot: { machine } }: Pick<NodeState, "snapshot">): Row | undefined {
  // Pick the key that was written last, because storms write several keys and a card has room for only one value.
  return Array.isArray(machine) ? (machine as readonly Row[]).toSorted((a, b) => b[2] - a[2])[0] : undefined;
}

/** Returns the value accepted in the current instance, or else the last learned value. */
export function drinkIn(state: Pick<NodeState, "snapshot" | "acceptor">): Drink | null {
  const chosen = latestWrite(state);
  const { acceptedId, acceptedValue } = state.acceptor;
  const accepted = drinkOf(acceptedValue, chosen?.[1] ?? null);
  if (accepted !== null) return { value: accepted, chosenBy: null, id: acceptedId && formatProposalId(acceptedId) };
  return chosen === undefined ? null : { value: chosen[1], chosenBy: chosen[2], id: null };
}

/** Returns the current state of a node. `off` says why it is down. */
export function viewOf(host: Host, timers: ReadonlyMap<string, unknown>, off: string): NodeView {
  const { name, node, paused, refusal, retired } = host;
  const state = node && wholeStateOf(node);
  const whyDown = retired ? "has left" : refusal !== null ? "refuses to start" : off;
  const trouble = node === null ? whyDown : paused ? "paused" : null;
  return {
    name,
    trouble,
    isDown: node === null,
    drink: state && drinkIn(state),
    was: null,
    promised: state && idIn(state),
    disk: diskOf(host),
    tally: tallyOf(host),
    retry: timers.has("backoff") ? "backoff" : timers.has("retransmit") ? "retransmit" : null,
    ...leasesOf(host),
    instanceNumber: state?.instanceNumber ?? 0,
    reached: state?.instanceNumber ?? null,
    known: [],
    state,
    hasVote: node?.membership.voter.hasVote ?? false,
  };
}

/**
 * Continues the chain that a node had before an event. `skippable` are the decisions so far, if the event is a
 * snapshot's arrival.
 */
export function chainAfter(
  before: NodeView | undefined,
  { state, trouble, instanceNumber: reached }: NodeView,
  skippable: readonly Decided[],
): Pick<NodeView, "reached" | "known"> {
  if (trouble === "disk lost") return { reached: 0, known: [] };
  const known = before?.known ?? [];
  if (state === null) return { reached: before?.reached ?? null, known };
  const [, value, chosenBy] = latestWrite(state) ?? [];
  if (chosenBy === undefined || known.some((old) => old.instanceNumber === chosenBy && old.value === value)) {
    return { reached, known };
  }
  const skipped = skippable
    .filter(({ instanceNumber: at, drink }) => drink !== null && at >= (before?.reached ?? 0) && at < chosenBy)
    // A restart can take a node back to an instance that it had learned, because it saves that only with its next vote.
    .filter(({ instanceNumber }) => !known.some((old) => old.instanceNumber === instanceNumber))
    .map(({ instanceNumber }) => ({ instanceNumber, value: null }));
  return { reached, known: [...known, ...skipped, { instanceNumber: chosenBy, value: value! }] };
}

function idIn({ acceptor: { promisedId } }: NodeState): string | null {
  return promisedId === null ? null : formatProposalId(promisedId);
}

function diskOf(host: Host): DiskView {
  const { disk, node, options } = host;
  const durable = disk.rotten
    ? { text: "damaged" }
    : disk.durable === null
    ? { text: "empty" }
    : contentOf(host.copyOfDisk!);
  // A node takes no step while it saves, so its current state is the one being written.
  const writing = disk.writing &&
    contentOf(options.logsChanges ? JSON.stringify(wholeStateOf(node!)) : disk.writing.text).text;
  return { ...durable, writing: writing === durable.text ? null : writing };
}

type DiskContent = Omit<DiskView, "writing">;

const contents = new Map<string, DiskContent>();

/** Describes a state file. The result is cached. */
function contentOf(file: string): DiskContent {
  const cached = contents.get(file);
  if (cached !== undefined) return cached;
  const state = JSON.parse(file) as NodeState;
  const drink = drinkIn(state);
  const promised = idIn(state);
  const value = drink && (drink.id === null ? drink.value : `${drink.value} ${drink.id}`);
  // Omit the promise beside a learned value, and beside a value that was accepted under the same ID.
  const isPromised = promised !== null && drink?.id !== promised && (drink === null || drink.chosenBy === null);
  const text = [isPromised && `promised ${promised}`, value].filter(Boolean).join(", ") || "nothing yet";
  const content = drink?.id ? { text, vote: drink.value } : { text };
  if (contents.size > 2000) contents.clear();
  contents.set(file, content);
  return content;
}

function tallyOf({ node }: Host): Tally | null {
  if (node === null) return null;
  const { proposer, acceptor, learner } = node.paxos;
  const { proposalId, accept, promises } = proposer;
  const wanted = accept?.value ?? proposer.proposedValue ?? acceptor.acceptedValue;
  if (proposalId === null || drinkOf(wanted, valueOf({ snapshot: node.state.save() })) === null) return null;
  // Strip what follows a comma, because one planted bug records promises under names with such a suffix.
  const yes = accept === null
    ? [...promises.keys()].map((name) => name.split(",")[0]!)
    : learner.acceptedBy(proposalId);
  const asksFor = accept === null ? "promises" : "votes";
  return { id: formatProposalId(proposalId), asksFor, yes: [...new Set(yes)].sort() };
}

function leasesOf({ name, node }: Host): Pick<NodeView, "lease" | "knownLease"> {
  const lease = leaseOf(node);
  if (node === null || lease === null) return { lease: null, knownLease: null };
  const holder = lease.holder(node.env.now())?.node ?? name;
  const leftMs = lease.remainingMs(node.env.now());
  // A master's own lease ends when it steps down, which is earlier than for the others.
  if (!node.isMaster) return { lease: null, knownLease: holder === name ? null : { holder, leftMs } };
  return { lease: { left: Math.min(leftMs / lease.masterWindowMs, 1) }, knownLease: { holder: name, leftMs } };
}
