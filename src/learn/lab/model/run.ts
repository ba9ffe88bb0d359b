import { stepCheckers } from "../../../sim/checkers/all.ts";
import type { TrueChain } from "../../../sim/checkers/true_chain.ts";
import { worldOf } from "../../../sim/world/cluster.ts";
import { letterOf, type Schedule } from "../../../sim/shrink/schedule.ts";
import type { Scheduler } from "../../../sim/world/events.ts";
import { World } from "../../../sim/world/world.ts";
import { formatProposalId } from "../../../paxos/instance/proposal_id.ts";
import { describeEntry } from "../../../store/entry_text.ts";
import { Flights } from "./flights.ts";
import { chainAfter, drinkOf, leaseIn, valueOf, viewOf } from "./node_views.ts";
import type { Decided, Flight, Moment, NodeView, RunAct, RunEvent, Tally } from "./moment.ts";
import { Network } from "./network.ts";
import { Orders } from "./orders.ts";
import { asTaught, scheduleOf, type Start, strategiesOf, subjectOf } from "./start.ts";
import { Votes } from "./votes.ts";

/** Limits the length of a run, because every moment stays in memory. */
const MAX_EVENTS = 20_000;

/** Timers that fire even if there is nothing to do. */
const IDLE_TIMERS = ["sync", "deadline"];

/**
 * A run of the real classes in the simulator. It grows by one event at a time, and continues after a violation so that
 * users can see the result.
 */
export class Run {
  /** The state after each event. Moment 0 is the start. */
  readonly moments: Moment[] = [];
  readonly world: World;
  /** Delivers messages automatically, unless the student does. */
  readonly network: Network;
  readonly events: RunEvent[] = [];
  #flights: Flights;
  #votes = new Votes();
  #chain: TrueChain;
  #orders: Orders;
  #decided: readonly Decided[] = [];
  #cuts: ReadonlySet<string> = new Set();
  #off = new Map<string, string>();
  #nextId = 1;

  /** The cluster configuration. */
  readonly schedule: Schedule;
  /** Whether the nodes come from a recording. */
  readonly isRecorded: boolean;

  /** Starts the cluster described by `start`, or the recorded one in `machines`. */
  constructor(readonly start: Start, machines?: Schedule) {
    this.isRecorded = machines !== undefined;
    const schedule = this.schedule = machines ?? scheduleOf(start);
    const scheduler: Scheduler = {
      datagram: () => {},
      timer: () => {},
      saving: (name) => this.network?.saving(name),
    };
    const subject = subjectOf(start);
    const options = worldOf(schedule, this.isRecorded ? subject : asTaught(subject));
    this.#chain = options.chain!;
    const { clients, shortcuts } = schedule;
    // A student may write the same value twice. Only a recorded failure needs the checkers of its storm, and so does
    // a storm that may have several clusters.
    const needsOwn = this.isRecorded && (start.rule !== null || schedule.creation !== undefined);
    const checkers = needsOwn ? options.checkers! : stepCheckers(this.#chain, true);
    this.#orders = new Orders(this.#chain);
    const hostClass = this.#orders.observing(options.hostClass);
    const overrides = { hostClass, checkers, clients, scheduler, shortcuts: new Set(shortcuts), goesOn: true };
    this.world = new World({ ...options, ...overrides });
    this.#flights = new Flights(this.world, this.#chain);
    this.network = new Network(this.world, this.#flights, start.seed);
    this.world.start();
    this.#record(null, null, false);
  }

  get last(): Moment {
    return this.moments.at(-1)!;
  }

  /** Applies an event now; returns `null` if it is not possible. */
  act(act: RunAct, atMs: number = this.world.nowMs, id: number = this.#nextId, isAutomatic = false): Moment | null {
    if (this.isFull) return null;
    const { world } = this;
    const flight = "letter" in act ? this.#flights.find(act.letter) : null;
    if ("letter" in act && flight === null) return null;
    const isLost = flight !== null &&
      (act.kind === "lose" || world.isCut(flight.from, flight.to) || !world.hosts.get(flight.to)?.up);
    if (!this.#apply(act, flight, atMs)) return null;
    this.#trackFaults(act);
    this.#nextId = Math.max(this.#nextId, id + 1);
    const happened = "letter" in act ? { ...act, letter: letterOf(flight!, flight!.sentBy) } : act;
    const event = { id, atMs: world.nowMs, act: happened, ...(isAutomatic && { isAutomatic }) };
    this.events.push(event);
    return this.#record(event, act.kind === "deliver" || act.kind === "lose" ? flight : null, isLost);
  }

  /** Returns whether nothing more will happen automatically. */
  get isIdle(): boolean {
    const { flights, nodes } = this.last;
    const up = [...nodes.values()].filter(({ isDown }) => !isDown);
    const catchesUp = strategiesOf(this.start)?.includes("Synchronization") ?? true;
    return flights.every(({ isRelevant }) => !isRelevant) &&
      (!catchesUp || up.every(({ instanceNumber }) => instanceNumber === up[0]!.instanceNumber)) &&
      up.every(({ name, hasVote }) =>
        hasVote && !this.world.hosts.get(name)!.isWriting &&
        [...this.world.timers(name).keys()].every((timer) => IDLE_TIMERS.includes(timer))
      );
  }

  get isFull(): boolean {
    return this.events.length >= MAX_EVENTS;
  }

  /** Applies the next automatic event; returns `null` if there is none. */
  next(): Moment | null {
    for (;;) {
      const next = this.network.next();
      if (next === null || this.isFull) return null;
      const moment = this.act(next.act, next.atMs, undefined, true);
      if (moment !== null) return moment;
    }
  }

  /**
   * Runs until the condition holds. Throws after `limit` events, so that a lesson cannot describe something that did
   * not happen.
   */
  until(test: (moment: Moment) => boolean, limit = 400): void {
    for (let count = 0; !test(this.last); count++) {
      if (count === limit || this.next() === null) {
        throw new Error(`the condition still does not hold after ${count} events`);
      }
    }
  }

  /** Plays the events of another run. Events that are not possible are skipped. */
  replay(events: readonly RunEvent[]): this {
    for (const { act, atMs, id, isAutomatic } of events) this.act(act, atMs, id, isAutomatic);
    return this;
  }

  upTo(index: number): Run {
    return new Run(this.start, this.isRecorded ? this.schedule : undefined).replay(this.events.slice(0, index));
  }

  #apply(act: RunAct, flight: Flight | null, atMs: number): boolean {
    const { world } = this;
    if ("letter" in act) {
      const { id, sentBy } = flight!;
      this.network.held.delete(id);
      if (act.kind === "hold") this.network.held.add(id);
      if (act.kind === "hold" || act.kind === "release") return true;
      if (act.kind === "deliver" && act.again) {
        world.step({ kind: "duplicate", datagram: id }, atMs);
        this.#flights.update(sentBy);
      }
      return world.step({ kind: act.kind === "lose" ? "drop" : act.kind, datagram: id }, atMs);
    }
    if ("node" in act && !world.hosts.has(act.node)) return false;
    if (act.kind === "call" && act.operation.type === "write" && !this.isRecorded) {
      const client = world.clients[act.client];
      if (client?.busy === false) this.#orders.add(act.operation.value, act.node, client);
    }
    // Advance the time to the timer's deadline, so that no timer fires early.
    const dueMs = act.kind === "timer" ? world.timers(act.node).get(act.name)?.dueMs ?? 0 : 0;
    return world.step(act, Math.max(atMs, dueMs));
  }

  #trackFaults(act: RunAct): void {
    if (act.kind === "cut" || act.kind === "mend") {
      const cuts = new Set(this.#cuts);
      if (act.kind === "cut") cuts.add(`${act.from}>${act.to}`);
      else cuts.delete(`${act.from}>${act.to}`);
      this.#cuts = cuts;
    }
    if (act.kind === "crash") this.#off.set(act.node, act.saved === false ? "no power" : "crashed");
    if (act.kind === "wipe") this.#off.set(act.node, "disk lost");
  }

  #record(event: RunEvent | null, flight: Flight | null, isLost: boolean): Moment {
    const { world } = this;
    const before = this.moments.at(-1);
    this.#flights.update(event?.id ?? 0);
    this.#noteDecisions();
    this.#orders.update(world, this.#flights.all);
    const nodes = new Map<string, NodeView>();
    for (const [name, host] of world.hosts) {
      const view = viewOf(host, world.timers(name), this.#off.get(name) ?? "off");
      const last = before?.nodes.get(name);
      nodes.set(name, {
        ...view,
        ...chainAfter(last, view, flight?.message?.type === "snapshot" ? this.#decided : []),
        was: formerDrink(last, view, this.#decided),
        tally: view.tally ?? keptTally(last, view, flight),
      });
    }
    this.#votes.update(nodes, this.#flights.all);
    const moment: Moment = {
      index: this.moments.length,
      history: this.moments,
      atMs: world.nowMs,
      event,
      flight,
      isLost,
      nodes,
      flights: this.#flights.all,
      held: new Set(this.network.held),
      cuts: this.#cuts,
      decided: this.#decided,
      orders: this.#orders.all,
      majorities: this.#votes.majorities,
      violation: world.violation?.message ?? null,
    };
    this.moments.push(moment);
    return moment;
  }

  #noteDecisions(): void {
    const { decisions } = this.#chain;
    if (decisions.size === this.#decided.length) return;
    const fresh = [...decisions].slice(this.#decided.length);
    for (const [instanceNumber, { entry }] of fresh) this.#orders.decided(instanceNumber, entry);
    // Build a new list, because earlier moments keep the old one. The lists share their items.
    const added = fresh.map(([instanceNumber, { entry, acceptors }]) => {
      const before = this.#chain.before(instanceNumber);
      const drink = drinkOf(entry, before === undefined ? null : valueOf({ snapshot: before }));
      return { instanceNumber, text: describeEntry(entry), drink, lease: leaseIn(entry), majority: acceptors };
    });
    this.#decided = [...this.#decided, ...added];
  }
}

/** Returns the value that the node had accepted before another one, unless it was chosen. */
function formerDrink(before: NodeView | undefined, { drink }: NodeView, decided: Moment["decided"]): string | null {
  const last = before?.drink ?? null;
  if (last === null || last.value === drink?.value) return before?.was === drink?.value ? null : before?.was ?? null;
  // A follower can learn its value and accept the next one in one step.
  const isChosen = last.chosenBy !== null ||
    decided.some(({ instanceNumber, drink }) => instanceNumber === before!.instanceNumber && drink === last.value);
  return isChosen ? null : last.value;
}

/** After a decision, the proposer still shows its votes until the next proposal. */
function keptTally(before: NodeView | undefined, now: NodeView, flight: Flight | null): Tally | null {
  const tally = before?.tally ?? null;
  if (tally === null || now.isDown || before!.instanceNumber === now.instanceNumber) return now.isDown ? null : tally;
  if (flight?.message?.type !== "accepted" || flight.to !== now.name) return null;
  if (formatProposalId(flight.message.proposalId) !== tally.id) return null;
  return { ...tally, asksFor: "votes", yes: [...new Set([...tally.yes, flight.from])].sort() };
}
