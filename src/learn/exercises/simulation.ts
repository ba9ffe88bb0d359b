// Runs standalone chains through a plan, in virtual time. The server's simulator needs the server's chain.
import { Random } from "../../machine/define/random.ts";
import { EventQueue } from "../../sim/world/event_queue.ts";
import { Miscount } from "./counter.ts";
import type { Response } from "./exercise_chain.ts";
import { Host, type HostEnvironment } from "./host.ts";
import type { NodeClass } from "./parts.ts";
import { canOverlap, MASTER, type MessageStep, type OutageStep, type Plan, type RequestStep } from "./plan.ts";
import { Referee } from "./referee.ts";
import type { Message, Occurrence, Problem, Request, Run, RunEvent, Sending } from "./run.ts";
import { describeEntry, describeTime, MARKS, noteOf } from "./wording.ts";
import { InvariantViolation } from "../../paxos/chain/invariant.ts";

/**
 * The most events, or messages, in one run: about ten times what the longest plan takes with the shipped strategies.
 */
const MAX_EVENTS = 20_000;
/** The limit on the `work` of one run, with a similar margin. */
const MAX_WORK = 500_000;
/** How often a client looks for a master. */
const CLIENT_RETRY_MS = 100;
/** The clocks differ by hours, so that an answer cannot compare the readings of two of them. */
const CLOCK_OFFSETS_MS = [7_200_000, 0, 3_600_000, 14_400_000, 10_800_000];

export interface Candidate {
  readonly Node: NodeClass;
  /** Returns what the answer has printed since the last call. */
  readonly takeOutput: () => readonly string[];
}

export class Simulation implements Run {
  nowMs = 0;
  readonly events: RunEvent[] = [];
  readonly sendings: Sending[] = [];
  readonly requests: Request[] = [];
  readonly outages: OutageStep[] = [];
  readonly masters: { node: string | null; event: RunEvent }[] = [];
  thrown: { error: unknown } | null = null;
  readonly #referee = new Referee();
  readonly #queue = new EventQueue<() => void>();
  readonly #hosts: ReadonlyMap<string, Host>;
  readonly #messageFaults = new Map<string, MessageStep>();
  readonly #sentCounts = new Map<string, number>();
  /** When each node's latest outage of each kind ends. */
  readonly #outageEndsMs = new Map<string, Partial<Record<OutageStep["kind"], number>>>();
  readonly #awaitingMessage = new Set<RequestStep | OutageStep>();
  /** The first instance after all those that a client has been told about. */
  #answeredInstances = 0;

  constructor(readonly plan: Plan, readonly candidate: Candidate) {
    this.#hosts = new Map(plan.nodes.map((name, index) => {
      const random = new Random(plan.seed, index + 1);
      const rate = plan.clockRates?.[index] ?? 1;
      const env = { now: () => CLOCK_OFFSETS_MS[index]! + this.nowMs * rate, random: () => random.unit() };
      return [name, new Host(name, env, this.#hostEnvironment(name, rate), plan)];
    }));
    for (const name of plan.nodes) this.#scheduleAfter(0, () => this.#start(name, { kind: "note", label: "start" }));
    for (const step of plan.steps) {
      if ("nth" in step) this.#messageFaults.set(`${step.from} ${step.to} ${step.type} ${step.nth}`, step);
      else if (step.after === undefined) this.#scheduleAfter(step.atMs, () => this.#begin(step));
      else this.#scheduleAfter(step.atMs, () => this.#awaitingMessage.add(step));
    }
  }

  get violation(): Problem | null {
    return this.#referee.violation;
  }

  get wrongStep(): Problem | null {
    return this.#referee.wrongStep;
  }

  get work(): number {
    let work = this.events.length;
    for (const host of this.#hosts.values()) work += host.work;
    return work;
  }

  get chosenCount(): number {
    return this.#referee.chosen.size;
  }

  get lagging(): string[] {
    return this.plan.nodes.filter((name) =>
      (this.#hosts.get(name)!.node?.instanceNumber ?? Infinity) < this.chosenCount
    );
  }

  /** Runs to the end of the plan, a violation or an error, or until `isOver` holds. */
  run(isOver?: (run: Run) => boolean): this {
    while ((this.#queue.nextMs ?? Infinity) <= this.plan.untilMs) {
      this.nowMs = this.#queue.nextMs!;
      this.#queue.take()!();
      if (this.violation !== null || this.thrown !== null || isOver?.(this)) return this;
    }
    this.nowMs = this.plan.untilMs;
    this.#dispatch(this.plan.nodes[0]!, { kind: "note", label: "end" }, () => {});
    return this;
  }

  #scheduleAfter(delayMs: number, action: () => void): void {
    this.#queue.add(this.nowMs + delayMs, action);
  }

  get #currentEvent(): RunEvent {
    return this.events.at(-1)!;
  }

  /** Records an event, lets the node handle it, and checks the result. */
  #dispatch(name: string, occurrence: Occurrence, handle: (host: Host) => void): void {
    const host = this.#hosts.get(name)!;
    const before = host.node?.instanceNumber;
    const place = {
      index: this.events.length,
      atMs: this.nowMs,
      node: name,
      instanceNumber: before,
      sent: [],
      notes: [],
    };
    const event: RunEvent = Object.assign(place, occurrence);
    this.events.push(event);
    try {
      this.#checkMasters();
      handle(host);
      if (before !== undefined && host.node !== null && host.node.instanceNumber !== before) {
        this.#referee.advanced(host.node, event);
      }
      this.#checkMasters();
    } catch (error) {
      if (error instanceof Miscount) this.#referee.miscounted(error, this.events);
      else if (error instanceof InvariantViolation) {
        // The chain's own checks catch some wrong votes before the referee sees them.
        this.#referee.violate(`The chain stopped ${name}, which broke this rule: ${error.rule}.`, event);
      } else this.thrown = { error };
    }
    for (const line of this.candidate.takeOutput()) event.notes.push({ text: `prints: ${line}` });
    if (this.events.length < MAX_EVENTS && this.sendings.length < MAX_EVENTS && this.work < MAX_WORK) return;
    const activity = `${this.events.length} events and ${this.sendings.length} messages`;
    const text = `The nodes never come to rest: ${activity} in ${describeTime(this.nowMs)}.`;
    this.#referee.violate(text, event, { causes: [] });
  }

  // Steps of the plan.

  #start(name: string, occurrence: Occurrence): void {
    this.#dispatch(name, occurrence, (host) => host.start(this.candidate.Node));
  }

  #resolveNodeName(name: string): string | undefined {
    return name === MASTER ? this.plan.nodes.find((one) => this.#hosts.get(one)!.isMaster) : name;
  }

  #begin(step: RequestStep | OutageStep): void {
    if (step.kind === "request") this.#request(step);
    else this.#beginOutage(step);
  }

  #request(step: RequestStep): void {
    const name = this.#resolveNodeName(step.node);
    const { value } = step;
    if (name === undefined || this.#hosts.get(name)!.node === null || this.#remainingMs(name, "pause") > 0) {
      return this.#scheduleAfter(CLIENT_RETRY_MS, () => this.#request(step));
    }
    const from = String(this.requests.length);
    this.requests.push({ value, node: name, atMs: this.nowMs, tookMs: null, isAbandoned: false });
    const occurrence = { kind: "request", label: `client: ${describeEntry(value)}` } as const;
    this.#dispatch(name, occurrence, (host) => host.push({ kind: "request", from, request: value }));
  }

  #beginOutage({ kind, node, forMs }: OutageStep): void {
    const name = this.#resolveNodeName(node);
    if (name === undefined) return;
    const isDown = this.#hosts.get(name)!.node === null;
    const excludes = (other: OutageStep["kind"]) =>
      this.plan.hasOverlaps ? !canOverlap(other, kind) : [kind, "crash", "isolate", "pause"].includes(other);
    if (isDown && excludes("crash")) return;
    if (this.#remainingMs(name, ...([kind, "isolate", "pause"] as const).filter(excludes)) > 0) return;
    this.outages.push({ kind, node: name, atMs: this.nowMs, forMs });
    if (kind !== "crash") {
      this.#outageEndsMs.set(name, { ...this.#outageEndsMs.get(name), [kind]: this.nowMs + forMs });
      if (kind === "stall") return;
      const mark = (label: string) => this.#dispatch(name, { kind: "note", label }, () => {});
      mark(MARKS[kind][0]);
      return this.#scheduleAfter(forMs, () => mark(MARKS[kind][1]));
    }
    this.#dispatch(name, { kind: "crash", label: "crash" }, (host) => host.crash(this.plan.seed % 2 === 1));
    for (const request of this.requests) request.isAbandoned ||= request.node === name && request.tookMs === null;
    this.#scheduleAfter(forMs, () => this.#start(name, { kind: "restart", label: "restart" }));
  }

  /** Returns how much longer the node suffers an outage of one of these kinds. */
  #remainingMs(name: string, ...kinds: OutageStep["kind"][]): number {
    const endsMs = this.#outageEndsMs.get(name);
    return kinds.reduce((longest, kind) => Math.max(longest, (endsMs?.[kind] ?? 0) - this.nowMs), 0);
  }

  /** Schedules an input of a node. Outages of these kinds hold it back. */
  #input(name: string, delayMs: number, kinds: OutageStep["kind"][], action: () => void): void {
    this.#scheduleAfter(delayMs, () => {
      const heldMs = this.#remainingMs(name, ...kinds);
      if (heldMs > 0) this.#input(name, heldMs, kinds, action);
      else action();
    });
  }

  // What the nodes do.

  #hostEnvironment(name: string, clockRate: number): HostEnvironment {
    /**
     * The latest callback of each timer. The event loop would ignore an outdated timer too, but it would still be
     * recorded as an event.
     */
    const timers = new Map<string, () => void>();
    return {
      observe: (node, message) => {
        if (this.#currentEvent.sent.at(-1) === message) return;
        this.#currentEvent.sent.push(message);
        this.#referee.sent(node, message, this.#currentEvent);
      },
      send: (to, message) => this.#send(name, to, message as Message),
      respond: (client, given) => {
        const request = this.requests[Number(client)]!;
        const response = given as Response;
        if (response.result !== "chosen") return void (request.isAbandoned = true);
        request.tookMs = this.nowMs - request.atMs;
        this.#answeredInstances = Math.max(this.#answeredInstances, response.instanceNumber + 1);
        this.#currentEvent.notes.push({ kind: "answer", text: "answers its client" });
      },
      setTimer: (timer, delayMs, fire) => {
        timers.set(timer, fire);
        // Like a real timer, it takes at least a millisecond.
        this.#input(name, Math.max(delayMs / clockRate, 1), ["pause", "late timers"], () => {
          if (timers.get(timer) !== fire) return;
          this.#dispatch(name, { kind: "timer", label: `timer "${timer}"` }, (host) => host.handle(fire));
        });
      },
      cancelTimer: (timer) => void timers.delete(timer),
      announce: (effect) => void this.#currentEvent.notes.push(noteOf(effect)),
      stopped() {},
    };
  }

  #send(from: string, to: string, sent: Message): void {
    const sentBy = this.#currentEvent.index;
    const sentMs = this.nowMs;
    this.sendings.push({ atMs: sentMs, type: sent.type, sentBy });
    for (const step of this.#awaitingMessage) {
      if (step.after?.type !== sent.type) continue;
      this.#awaitingMessage.delete(step);
      this.#scheduleAfter(step.after.delayMs, () => this.#begin(step));
    }
    const { kind: fate, byMs = 0 } = this.#nextFault(from, to, sent.type) ?? {};
    const isCut = this.#remainingMs(from, "isolate") + this.#remainingMs(to, "isolate") > 0;
    const text = JSON.stringify(sent);
    const deliver = (delayMs: number, lateness: "late" | "duplicate" = "late") =>
      this.#input(to, this.plan.latencyMs + delayMs, ["pause"], () => {
        const message: Message = JSON.parse(text);
        const isLost = fate === "lose" || isCut || this.#hosts.get(to)!.node === null;
        const isLate = delayMs > 0 || (this.nowMs > sentMs + this.plan.latencyMs && sent.type !== "sync");
        const fault = fate === "lose" ? "lost" : isLate && !isLost ? lateness : null;
        this.#dispatch(to, { kind: "message", from, sentBy, sentMs, message, isLost, fault }, (host) => {
          if (!isLost) host.push({ kind: "message", from, message });
        });
      });
    deliver(fate === "delay" ? byMs : this.#remainingMs(to, "stall"));
    if (fate === "duplicate") deliver(byMs, fate);
  }

  /** Counts a message, and returns what the plan does to it. */
  #nextFault(from: string, to: string, type: string): MessageStep | undefined {
    if (this.#messageFaults.size === 0) return undefined;
    const link = `${from} ${to} ${type}`;
    const nth = this.#sentCounts.get(link) ?? 0;
    this.#sentCounts.set(link, nth + 1);
    return this.#messageFaults.get(`${link} ${nth}`) ?? this.#messageFaults.get(`${link} all`);
  }

  /**
   * A lease can end between events, but it begins only in one. So checking before and after each event misses no
   * overlap. A paused node is asked too: it could resume at any moment, and serve a read before its timers fire.
   */
  #checkMasters(): void {
    const event = this.#currentEvent;
    const last = this.masters.at(-1);
    const masters = this.plan.nodes.filter((name) => this.#hosts.get(name)!.isMaster);
    const node = masters.find((name) => name !== last?.node) ?? masters[0] ?? null;
    if (node !== (last?.node ?? null)) {
      this.masters.push({ node, event });
      const [name, verb] = node === null ? [last!.node, "is no longer master"] : [node, "is master"];
      if (event.kind !== "crash") event.notes.push({ text: name === event.node ? verb : `${name} ${verb}` });
    }
    if (masters.length > 1) {
      return this.#referee.violate(`${masters.join(" and ")} are both master at ${Math.round(this.nowMs)} ms.`, event);
    }
    if (node === null || this.#hosts.get(node)!.node!.instanceNumber >= this.#answeredInstances) return;
    const text = `A client was told that its value is chosen, but the master, ${node}, would still read the old one.`;
    this.#referee.violate(text, event, { hint: "Who proposed that value, and was it master then?" });
  }
}
