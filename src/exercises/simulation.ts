// Runs three standalone chains through a plan, in virtual time. The server's simulator needs the server's chain.
import { Random } from "../machine/random.ts";
import { EventQueue } from "../sim/world/event_queue.ts";
import { NODES, type Response } from "./exercise_chain.ts";
import { Host, type HostEnvironment } from "./host.ts";
import type { NodeClass } from "./parts.ts";
import { MASTER, type MessageStep, type OutageStep, type Plan, type RequestStep } from "./plan.ts";
import { Referee } from "./referee.ts";
import type { Message, Occurrence, Problem, Request, Run, RunEvent, Sending } from "./run.ts";
import { describeEffect, describeTime } from "./wording.ts";

/** About ten times what the longest plan takes with the shipped strategies. */
const MAX_EVENTS = 20_000;
/** How often a client looks for a master. */
const CLIENT_RETRY_MS = 100;
/** The clocks differ by hours, so that an answer cannot compare the readings of two of them. */
const CLOCK_OFFSETS_MS = [7_200_000, 0, 3_600_000];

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
  readonly masters: { node: string | null; event: RunEvent }[] = [];
  thrown: { error: unknown } | null = null;
  readonly #referee = new Referee();
  readonly #queue = new EventQueue<() => void>();
  readonly #hosts: ReadonlyMap<string, Host>;
  readonly #messageFaults = new Map<string, MessageStep>();
  readonly #sentCounts = new Map<string, number>();
  readonly #isolatedUntilMs = new Map<string, number>();
  readonly #stalledUntilMs = new Map<string, number>();
  readonly #awaitingAccept: OutageStep[] = [];
  /** The first instance after all those that a client has been told about. */
  #answeredInstances = 0;

  constructor(readonly plan: Plan, readonly candidate: Candidate) {
    this.#hosts = new Map(NODES.map((name, index) => {
      const [random, rate] = [new Random(plan.seed, index + 1), plan.clockRates?.[index] ?? 1];
      const env = { now: () => CLOCK_OFFSETS_MS[index]! + this.nowMs * rate, random: () => random.unit() };
      return [name, new Host(name, env, this.#hostEnvironment(name, rate), plan.lastNumber)];
    }));
    for (const name of NODES) this.#after(0, () => this.#start(name, { kind: "note", label: "start" }));
    for (const step of plan.steps) {
      if ("nth" in step) this.#messageFaults.set(`${step.from} ${step.to} ${step.type} ${step.nth}`, step);
      else if (step.kind === "request") this.#after(step.atMs, () => this.#request(step));
      else if (step.afterAcceptMs === undefined) this.#after(step.atMs, () => this.#beginOutage(step));
      else this.#after(step.atMs, () => this.#awaitingAccept.push(step));
    }
  }

  get violation(): Problem | null {
    return this.#referee.violation;
  }

  get wrongStep(): Problem | null {
    return this.#referee.wrongStep;
  }

  get chosenCount(): number {
    return this.#referee.chosen.size;
  }

  get lagging(): string[] {
    return NODES.filter((name) => (this.#hosts.get(name)!.node?.instanceNumber ?? Infinity) < this.chosenCount);
  }

  /** Runs to the end of the plan, a violation or an error, or until `isOver` holds. */
  run(isOver?: (run: Run) => boolean): this {
    while ((this.#queue.nextMs ?? Infinity) <= this.plan.untilMs) {
      this.nowMs = this.#queue.nextMs!;
      this.#queue.take()!();
      if (this.violation !== null || this.thrown !== null || isOver?.(this)) return this;
    }
    this.nowMs = this.plan.untilMs;
    this.#dispatch(NODES[0]!, { kind: "note", label: "end" }, () => {});
    return this;
  }

  #after(delayMs: number, action: () => void): void {
    this.#queue.add(this.nowMs + delayMs, action);
  }

  get #event(): RunEvent {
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
      // The chain's own checks catch some wrong votes before the referee sees them.
      const [, rule] = error instanceof Error && /^invariant violated: (.*?)\. /.exec(error.message) || [];
      if (rule === undefined) this.thrown = { error };
      else this.#referee.violate(`The chain stopped ${name}, which broke this rule: ${rule}.`, event);
    }
    for (const line of this.candidate.takeOutput()) event.notes.push(`prints: ${line}`);
    if (this.events.length < MAX_EVENTS && this.sendings.length < MAX_EVENTS) return;
    const text = `The nodes never come to rest: ${MAX_EVENTS} messages or timers in ${describeTime(this.nowMs)}.`;
    this.#referee.violate(text, event, { causes: [] });
  }

  // Steps of the plan.

  #start(name: string, occurrence: Occurrence): void {
    this.#dispatch(name, occurrence, (host) => host.start(this.candidate.Node));
  }

  #find(name: string): string | undefined {
    return name === MASTER ? NODES.find((one) => this.#hosts.get(one)!.node?.isMaster) : name;
  }

  #request(step: RequestStep): void {
    const [name, { value }] = [this.#find(step.node), step];
    if (name === undefined || this.#hosts.get(name)!.node === null) {
      return this.#after(CLIENT_RETRY_MS, () => this.#request(step));
    }
    const from = String(this.requests.length);
    this.requests.push({ value, node: name, atMs: this.nowMs, tookMs: null, isAbandoned: false });
    const occurrence = { kind: "request", label: `client: ${value}` } as const;
    this.#dispatch(name, occurrence, (host) => host.push({ kind: "request", from, request: value }));
  }

  #beginOutage({ kind, node, forMs }: OutageStep): void {
    const name = this.#find(node);
    if (name === undefined || this.#hosts.get(name)!.node === null || this.#isIsolated(name)) return;
    if (kind === "stall") return void this.#stalledUntilMs.set(name, this.nowMs + forMs);
    if (kind === "isolate") {
      this.#isolatedUntilMs.set(name, this.nowMs + forMs);
      this.#dispatch(name, { kind: "note", label: "cut off" }, () => {});
      return this.#after(forMs, () => this.#dispatch(name, { kind: "note", label: "reconnected" }, () => {}));
    }
    this.#dispatch(name, { kind: "crash", label: "crash" }, (host) => host.crash(this.plan.seed % 2 === 1));
    for (const request of this.requests) request.isAbandoned ||= request.node === name && request.tookMs === null;
    this.#after(forMs, () => this.#start(name, { kind: "restart", label: "restart" }));
  }

  #isIsolated(name: string): boolean {
    return this.nowMs < (this.#isolatedUntilMs.get(name) ?? 0);
  }

  // What the nodes do.

  #hostEnvironment(name: string, clockRate: number): HostEnvironment {
    /** The event loop ignores an outdated timer too, but it must not count as an event. */
    const timers = new Map<string, () => void>();
    return {
      observe: (node, message) => {
        if (this.#event.sent.at(-1) === message) return;
        this.#event.sent.push(message);
        this.#referee.sent(node, message, this.#event);
      },
      send: (to, message) => this.#send(name, to, message as Message),
      respond: (client, given) => {
        const [request, response] = [this.requests[Number(client)]!, given as Response];
        if (response.result !== "chosen") return void (request.isAbandoned = true);
        request.tookMs = this.nowMs - request.atMs;
        this.#answeredInstances = Math.max(this.#answeredInstances, response.instanceNumber + 1);
        this.#event.notes.push("answers its client");
      },
      setTimer: (timer, delayMs, fire) => {
        timers.set(timer, fire);
        // Like a real timer, it takes at least a millisecond.
        this.#after(Math.max(delayMs / clockRate, 1), () => {
          if (timers.get(timer) !== fire) return;
          this.#dispatch(name, { kind: "timer", label: `timer "${timer}"` }, (host) => host.handle(fire));
        });
      },
      cancelTimer: (timer) => void timers.delete(timer),
      announce: (effect) => void this.#event.notes.push(describeEffect(effect)),
      stopped() {},
    };
  }

  #send(from: string, to: string, sent: Message): void {
    const link = `${from} ${to} ${sent.type}`;
    const nth = this.#sentCounts.get(link) ?? 0;
    this.#sentCounts.set(link, nth + 1);
    const origin = { from, sentBy: this.#event.index, sentMs: this.nowMs };
    this.sendings.push({ atMs: this.nowMs, from, type: sent.type, sentBy: origin.sentBy });
    for (const step of sent.type === "accept" ? this.#awaitingAccept.splice(0) : []) {
      this.#after(step.afterAcceptMs!, () => this.#beginOutage(step));
    }
    const { kind: fate, byMs = 0 } = this.#messageFaults.get(`${link} ${nth}`) ?? {};
    const isCut = this.#isIsolated(from) || this.#isIsolated(to);
    const text = JSON.stringify(sent);
    const deliver = (delayMs: number) =>
      this.#after(this.plan.latencyMs + delayMs, () => {
        const message: Message = JSON.parse(text);
        const isLost = fate === "lose" || isCut || this.#hosts.get(to)!.node === null;
        const fault = fate === "lose" ? "lost" : delayMs > 0 && !isLost ? "late" : null;
        this.#dispatch(to, { kind: "message", ...origin, message, isLost, fault }, (host) => {
          if (!isLost) host.push({ kind: "message", from, message });
        });
      });
    if (fate !== "delay") deliver(Math.max((this.#stalledUntilMs.get(to) ?? 0) - this.nowMs, 0));
    if (fate === "delay" || fate === "duplicate") deliver(byMs);
  }

  /** A lease can end between events, but it begins only in one. So checking before and after each event misses no overlap. */
  #checkMasters(): void {
    const [event, last] = [this.#event, this.masters.at(-1)];
    const masters = NODES.filter((name) => this.#hosts.get(name)!.node?.isMaster);
    const node = masters.find((name) => name !== last?.node) ?? masters[0] ?? null;
    if (node !== (last?.node ?? null)) {
      this.masters.push({ node, event });
      const [name, verb] = node === null ? [last!.node, "is no longer master"] : [node, "is master"];
      if (event.kind !== "crash") event.notes.push(name === event.node ? verb : `${name} ${verb}`);
    }
    if (masters.length > 1) {
      return this.#referee.violate(`${masters.join(" and ")} are both master at ${Math.round(this.nowMs)} ms.`, event);
    }
    if (node === null || this.#hosts.get(node)!.node!.instanceNumber >= this.#answeredInstances) return;
    const text = `A client was told that its value is chosen, but the master, ${node}, would still read the old one.`;
    this.#referee.violate(text, event);
  }
}
