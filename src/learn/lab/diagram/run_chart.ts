// Turns the moments of a run into a chart, with no more detail than the lesson has explained.
import { formatProposalId } from "../../../paxos/instance/proposal_id.ts";
import type { Flight, Moment, NodeView, RunAct } from "../model/moment.ts";
import { colourOf, inInstance, isCharted, isSeen, labelOf, seenFlights, type Visibility } from "../model/visibility.ts";
import { type Chart, type ChartEvent, type ChartMessage, decisionOf, type LaneState } from "./chart.ts";
import { expiries, holderAt, renewalsBetween } from "./lease_spans.ts";

/** A message, and what has become of it. */
interface Trip {
  readonly flight: Flight;
  readonly fate: ChartMessage["fate"];
  readonly isFaint: boolean;
}

/** What an event other than a message looks like. */
type Mark = Pick<ChartEvent, "kind" | "note">;

/** A silence of this length at the end of a run gets a row. */
const SILENCE_MS = 1000;

/**
 * Leaves out the moments that add nothing to a chart, such as the renewals of a lease. The first and the last remain.
 */
export function withoutIdle(moments: readonly Moment[], visibility: Visibility): Moment[] {
  // A message counts when it is sent and when it ends, but not in between, because one may be held back for ever.
  const hasOwnFlight = (one: Moment, other: Moment) =>
    one.flights.some((flight) => isCharted(flight, visibility) && !other.flights.includes(flight));
  return moments.filter((moment, at) => {
    if (at === 0 || at === moments.length - 1) return true;
    const before = moments[at - 1]!;
    const { flight, event, nodes } = moment;
    if (flight === null ? !["timer", "saved"].includes(event!.act.kind) : isCharted(flight, visibility)) return true;
    const isNewLease = (name: string) => holderAt(before, name) !== holderAt(moment, name);
    if (visibility.leases && [...nodes.keys()].some(isNewLease)) return true;
    const node = nodeOf(event!.act)!;
    const then = before.nodes.get(node);
    const now = nodes.get(node);
    return hasOwnFlight(before, moment) || hasOwnFlight(moment, before) || then?.drink?.id !== now?.drink?.id ||
      then?.drink?.chosenBy !== now?.drink?.chosenBy || then?.disk.writing !== now?.disk.writing;
  });
}

/**
 * Charts what has happened after the first of these moments of a run. The ID of an event is the index of its moment.
 * The nodes in `covers` are hidden from when they first hold a value.
 */
export function chartOfRun(moments: readonly Moment[], visibility: Visibility, covers: readonly string[] = []): Chart {
  const first = moments[0]!;
  const last = moments.at(-1)!;
  const hiddenFrom = moments.find(({ nodes }) => covers.some((name) => nodes.get(name)?.drink))?.index ?? Infinity;
  const isHidden = (name: string, { index }: Moment) => index >= hiddenFrom && covers.includes(name);
  const trips = tripsOf(moments, visibility);
  const open = seenFlights(last, visibility).filter(({ from, to }) => !isHidden(from, last) && !isHidden(to, last));
  const flights = [...[...trips.values()].map(({ flight }) => flight), ...open];
  const senders = new Map(flights.map(({ sentBy, from }) => [sentBy, from]));
  /** The position in the chart of each event of the run. */
  const positions = new Map<number, number>();
  const messageOf = ({ flight, fate, isFaint }: Trip): ChartMessage => ({
    from: flight.from,
    sentBy: positions.get(flight.sentBy) ?? -1,
    fate,
    label: isFaint ? "" : textOf(flight, visibility),
    value: colourOf(flight),
  });
  /** Each node as of its last save. A vote that is still being written counts for nothing. */
  const saved = new Map(first.nodes);
  const leaseAt = (moment: Moment, name: string) => visibility.leases ? holderAt(moment, name) : null;
  /**
   * Descriptions of renewed and expired leases. Their rows cannot be selected, so screen readers get them with the next
   * event's description.
   */
  const untold: string[] = [];

  const events: ChartEvent[] = [];
  const addLeaseRows = (rows: readonly ChartEvent[]) => {
    events.push(...rows);
    untold.push(...rows.map(({ description }) => description));
  };
  /** The moment up to which renewals have been summed up. */
  let summed = first;
  const sumUpRenewals = (moment: Moment) => {
    const { leases, renewals, housekeeping } = visibility;
    if (leases && !renewals && !housekeeping) addLeaseRows(renewalsBetween(summed, moment));
    summed = moment;
  };
  for (const moment of moments.slice(1)) {
    const { index: id, atMs, event } = moment;
    const before = previous(moment);
    const trip = trips.get(moment);
    const sender = senders.get(event!.id);
    const ended = visibility.leases ? expiries(before, moment) : [];
    if (ended.length > 0) sumUpRenewals(before);
    addLeaseRows(ended);
    const node = trip?.flight.to ?? sender ?? nodeOf(event!.act);
    if (node === null || !saved.has(node) || (trip && isHidden(trip.flight.from, moment))) continue;
    if (isHidden(node, moment)) {
      const hidden = { kind: "step", note: "?", state: { kind: "hidden" }, description: `${node} is hidden` } as const;
      const message = trip && { message: messageOf({ ...trip, fate: "in flight" }) };
      if (id === hiddenFrom) events.push({ id, atMs, node, ...hidden, ...message });
      continue;
    }
    const then = saved.get(node)!;
    const view = moment.nodes.get(node)!;
    const now = view.disk.writing === null || view.trouble !== null || then.trouble !== null ? view : then;
    saved.set(node, now);
    const mark = markOf(moment, before, sender !== undefined);
    const isSaving = view.disk.writing !== null && before.nodes.get(node)!.disk.writing === null;
    const lease = leaseAt(moment, node);
    const isNewLease = lease !== (ended.some((end) => end.node === node) ? null : leaseAt(before, node));
    const news = isNewLease && lease !== null && (lease === node ? "is master" : `learns lease ${lease}`);
    const note = [mark?.note, isSaving ? "saving" : changeOf(then, now, visibility), news].filter(Boolean).join(", ");
    const chosen = id >= hiddenFrom || visibility.hidesChosen ? null : chosenAt(moment, before, visibility);
    const state = stateOf(now);
    const hasChanged = JSON.stringify(state) !== JSON.stringify(stateOf(then));
    if (!trip && !sender && !note && !chosen && !hasChanged && !isNewLease) continue;
    const words = [trip && describe(trip, visibility), note && `${node}: ${note}`, chosen && decisionOf(chosen)];
    const text = words.filter(Boolean).join(". ") || `${node} ${sender ? "sends a message" : "takes a step"}`;
    sumUpRenewals(before);
    summed = moment;
    positions.set(event!.id, events.length);
    events.push({
      id,
      atMs,
      node,
      kind: trip ? "message" : mark?.kind ?? "step",
      note,
      description: [...trip?.isFaint && !note ? [] : untold.splice(0), text].join(". "),
      ...(trip && { message: messageOf(trip) }),
      ...(hasChanged && { state }),
      ...(isNewLease && { lease }),
      ...chosen,
    });
  }
  sumUpRenewals(last);
  const end = { id: null, atMs: last.atMs, note: "" };
  const latest = events.at(-1);
  for (const flight of open) {
    const trip = { flight, fate: "in flight", isFaint: false } as const;
    const message = messageOf(trip);
    events.push({ ...end, node: flight.to, kind: "message", message, description: describe(trip, visibility) });
  }
  if (open.length === 0 && latest !== undefined && last.atMs - latest.atMs >= SILENCE_MS) {
    events.push({ ...end, node: latest.node, kind: "wait", description: "Nothing happens" });
  }
  const lanes = [...first.nodes].map(([node, view]) => ({ node, state: stateOf(view), lease: leaseAt(first, node) }));
  return { lanes, events };
}

/** Returns the messages that have arrived or got lost, by the moment at which they did. */
function tripsOf(moments: readonly Moment[], visibility: Visibility): Map<Moment, Trip> {
  const trips = new Map<Moment, Trip>();
  const cutsAt = new Map(moments.map(({ event, cuts }) => [event?.id, cuts]));
  const said = new Set<string>();
  for (const moment of moments.slice(1)) {
    const before = previous(moment);
    // Judge by the links that were cut when the message was sent. The stage instead hides whatever is on a link that is
    // cut now.
    const isShown = (flight: Flight) =>
      isSeen(flight, { ...before, cuts: cutsAt.get(flight.sentBy) ?? before.cuts }, visibility);
    const trip = tripOf(moment, before, visibility, isShown);
    if (trip === null) continue;
    const key = `${trip.flight.sentBy} ${trip.flight.to} ${textOf(trip.flight, visibility)}`;
    trips.set(moment, { ...trip, isFaint: trip.isFaint || said.has(key) });
    said.add(key);
  }
  return trips;
}

/** Returns the message that ends at this moment, if the diagram shows it. */
function tripOf(
  moment: Moment,
  before: Moment,
  visibility: Visibility,
  isShown: (flight: Flight) => boolean,
): Trip | null {
  if (moment.event?.act.kind === "drop") {
    // Scripts drop messages to tidy up. Only those that the student could have seen count as lost.
    const flight = before.flights.find(({ id }) => !moment.flights.some((other) => other.id === id));
    return flight && isShown(flight) ? { flight, fate: "lost", isFaint: false } : null;
  }
  const { flight, isLost } = moment;
  if (flight === null || !isCharted(flight, visibility)) return null;
  if (!moment.nodes.has(flight.from) || !moment.nodes.has(flight.to)) return null;
  const isFaint = !isShown(flight);
  const teaches = moment.nodes.get(flight.to)!.known !== before.nodes.get(flight.to)?.known;
  if (isFaint && !visibility.promises && !teaches) return null;
  return { flight, fate: isLost ? "lost" : "arrived", isFaint };
}

function previous({ history, index }: Moment): Moment {
  return history![index - 1]!;
}

function nodeOf(act: RunAct): string | null {
  if ("letter" in act) return act.letter.to;
  return "node" in act ? act.node : "from" in act ? act.from : null;
}

/**
 * Returns how to draw an event other than a message. Timers fire all the time, so only those that send something are
 * marked.
 */
function markOf({ event, nodes, history, index }: Moment, before: Moment, sends: boolean): Mark | null {
  const { act } = event!;
  switch (act.kind) {
    case "call": {
      const { operation } = act;
      return { kind: "request", note: "value" in operation ? `client: ${operation.value}` : "client" };
    }
    case "timer":
      return sends ? { kind: "timer", note: "timer" } : null;
    case "crash":
    case "wipe":
      return { kind: "crash", note: nodes.get(act.node)?.trouble ?? "crashed" };
    case "restart":
      return { kind: "restart", note: "restarts" };
    case "pause":
    case "suspend":
      return { kind: "step", note: "paused" };
    case "resume":
      return { kind: "restart", note: "resumes" };
    case "cut":
    case "mend": {
      // A link is usually cut or repaired in both directions, one right after the other.
      const isReverse = (other?: RunAct) => other?.kind === act.kind && other.from === act.to && other.to === act.from;
      if (isReverse(before.event?.act)) return null;
      const link = `${act.from}${isReverse(history?.[index + 1]?.event?.act) ? "–" : "→"}${act.to}`;
      return { kind: "step", note: `${link} ${act.kind === "cut" ? "cut" : "repaired"}` };
    }
    default:
      return null;
  }
}

/** Says what a running node has newly accepted or learned. */
function changeOf(then: NodeView, now: NodeView, visibility: Visibility): string {
  if (then.isDown || now.isDown) return "";
  const old = then.drink;
  const drink = now.drink;
  const learned = now.known.at(-1);
  const isNew = drink?.id !== old?.id || drink?.value !== old?.value || now.instanceNumber !== then.instanceNumber;
  // An accept can carry the previous decision, so both may happen at once.
  return [
    learned && now.known !== then.known && inInstance(`learns ${learned.value}`, learned.instanceNumber, visibility),
    drink?.id != null && isNew && inInstance(`accepts ${drink.value}`, now.instanceNumber, visibility),
  ].filter(Boolean).join(", ");
}

function chosenAt(
  { majorities }: Moment,
  before: Moment,
  { chain }: Visibility,
): Pick<ChartEvent, "chosen" | "chosenIn"> | null {
  const fresh = majorities.find(({ instanceNumber, drink }) =>
    !before.majorities.some((old) => old.instanceNumber === instanceNumber && old.drink === drink)
  );
  return fresh ? { chosen: fresh.drink, ...(chain && { chosenIn: fresh.instanceNumber }) } : null;
}

function stateOf({ isDown, trouble, drink }: NodeView): LaneState {
  if (isDown || trouble === "paused") return { kind: isDown ? "down" : "paused" };
  return drink === null
    ? { kind: "idle" }
    : { kind: drink.chosenBy === null ? "accepted" : "learned", value: drink.value };
}

function textOf(flight: Flight, visibility: Visibility): string {
  const { message } = flight;
  // Leave the value out of a vote's label, because votes crowd the diagram and their colour already shows the value.
  if (message?.type === "accepted" && visibility.numbers) {
    return inInstance(`accepted ${formatProposalId(message.proposalId)}`, message.instanceNumber, visibility);
  }
  return labelOf(flight, visibility).join(" ").trim();
}

function describe({ flight, fate }: Trip, visibility: Visibility): string {
  const end = { arrived: "arrives", lost: "is lost", "in flight": "is on its way" }[fate];
  return `“${textOf(flight, visibility)}” from ${flight.from} to ${flight.to} ${end}`;
}
