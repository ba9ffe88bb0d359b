// Plays a scripted scenario on a cluster. Steps say who may talk until what holds, so they survive changes of timing.
import { Replay } from "../../../src/sim/shrink/replay.ts";
import type { Act, Letter, Schedule, ScheduledEvent } from "../../../src/sim/shrink/schedule.ts";
import type { Subject } from "../../../src/sim/storms/subject.ts";
import type { Violation } from "../../../src/sim/world/events.ts";
import type { Logging } from "../../../src/sim/world/logging.ts";
import type { World } from "../../../src/sim/world/world.ts";

export type Condition = (world: World) => boolean;

/** Names datagrams: `A>B accept`, or `A>B` for all types. */
export type Pattern = `${string}>${string}`;

/** Only the driver's timers fire, and only datagrams between it and its peers arrive, until the condition holds. */
export interface Phase {
  readonly driver: string;
  readonly peers: readonly string[];
  readonly until: Condition;
  /** Datagrams to hold back even between these nodes. */
  readonly except: readonly Pattern[];
}

/**
 * A pattern delivers the matching datagrams that have not arrived yet, oldest first, and holds back the replies. Only a
 * pattern delivers what was held back. A number lets that many milliseconds pass, during which no timer fires. A
 * function returns a step that depends on an earlier answer.
 */
export type Step = Phase | Pattern | number | Exclude<Act, { kind: "deliver" }> | ((world: World) => Step);

/** Runs on A, B and C, and on D if the subject has a joining node. Saves and client traffic take no time. */
export interface Scenario {
  readonly steps: readonly Step[];
  /** The speed of each host's clock. The default is 1. */
  readonly rates?: readonly number[];
  readonly maxSessions?: number;
  /** By default, hosts keep no change log. */
  readonly logging?: Logging;
  /** Whether heartbeats and join requests wait like other datagrams. By default they arrive at once. */
  readonly holdsJoins?: boolean;
}

export interface Played {
  readonly violation: Violation | null;
  readonly world: World;
  /** A line for each step, with the first events that it caused. */
  readonly log: string;
}

/** A phase gives up after this long, because a correct node may rightly never meet its condition. */
const MAX_PHASE_MS = 10_000;
const EVENT_MS = 1;
const CLIENTS = 3;
const LOGGED_EVENTS = 25;

/** `seed` determines the nodes' random numbers. `judge` selects the final check, as in a `Schedule`. */
export function play(scenario: Scenario, subject: Subject, judge: Violation["kind"], seed: number): Played {
  const { steps, rates = [], maxSessions = 512, holdsJoins = false, logging } = scenario;
  const start: Schedule = {
    hosts: ["A", "B", "C", ...(subject.joining ? ["D"] : [])].map((name, index) => (
      { name, clock: { rate: rates[index] ?? 1, offsetMs: 0 }, seed: seed * 8 + index, joins: name === "D" }
    )),
    founded: subject.founded ?? true,
    maxSessions,
    ...(logging && { logging }),
    clients: CLIENTS,
    shortcuts: holdsJoins ? ["saves", "clients"] : ["saves", "joins", "clients"],
    judge,
    calmFromMs: 0,
    events: [],
  };
  const player = new Player(new Replay(start, subject));
  const lines = steps.map((step, index) => {
    const before = player.events.length;
    const isMet = player.take(step);
    const events = player.events.slice(before, before + LOGGED_EVENTS).map(describe);
    return `step ${index + 1}${isMet ? "" : " (not met)"}: ${events.join(", ")}`;
  });
  return { violation: player.replay.finish(), world: player.replay.world, log: lines.join("\n") };
}

class Player {
  readonly events: ScheduledEvent[] = [];
  #inFlight: Letter[];
  readonly #heldBack = new Set<Letter>();
  #nextMs = 0;

  constructor(readonly replay: Replay) {
    this.#inFlight = [...replay.sent];
  }

  /** Returns whether the step did what it says. */
  take(step: Step): boolean {
    if (typeof step === "function") return this.take(step(this.replay.world));
    if (typeof step === "number") {
      this.#nextMs += step;
      return true;
    }
    if (typeof step !== "string") return "kind" in step ? this.#apply(step) : this.#run(step);
    const letters = this.#inFlight.filter((letter) => matches(step, letter));
    for (const letter of letters) {
      this.#deliver(letter);
      for (const reply of this.replay.sent) this.#heldBack.add(reply);
    }
    return letters.length > 0;
  }

  #run({ driver, peers, until, except }: Phase): boolean {
    const { world } = this.replay;
    const links = peers.flatMap((peer): Pattern[] => [`${driver}>${peer}`, `${peer}>${driver}`]);
    const passes = (letter: Letter) =>
      links.some((link) => matches(link, letter)) && !except.some((pattern) => matches(pattern, letter));
    const endMs = this.#nextMs + MAX_PHASE_MS;
    for (;;) {
      // After a slow command, the driver's messages would wait for an input that no peer has a reason to send.
      if (world.hosts.get(driver)!.isBusy) {
        for (const kind of ["pause", "resume"] as const) this.#apply({ kind, node: driver });
      }
      for (const letter of this.#inFlight) {
        if (!this.#heldBack.has(letter) && !passes(letter)) this.#heldBack.add(letter);
      }
      if (world.violation !== null || until(world)) return true;
      if (this.#nextMs > endMs) return false;
      const letter = this.#inFlight.find((letter) => !this.#heldBack.has(letter));
      const [timer] = [...world.timers(driver)].sort(([, a], [, b]) => a.dueMs - b.dueMs);
      if (letter !== undefined) this.#deliver(letter);
      else if (timer === undefined || !this.#apply({ kind: "timer", node: driver, name: timer[0] })) return false;
    }
  }

  #deliver(letter: Letter): void {
    this.#inFlight = this.#inFlight.filter((other) => other !== letter);
    this.#apply({ kind: "deliver", letter, again: false });
  }

  #apply(act: Act): boolean {
    if (this.replay.world.violation !== null) return true;
    const event = this.replay.step({ id: this.events.length + 1, atMs: this.#nextMs, act });
    if (event === null) return false;
    this.events.push(event);
    this.#inFlight.push(...this.replay.sent);
    this.#nextMs = event.atMs + EVENT_MS;
    return true;
  }
}

function describe({ act }: ScheduledEvent): string {
  if (act.kind === "deliver") return `${act.letter.from}>${act.letter.to} ${act.letter.type}`;
  return act.kind === "timer" ? `${act.node}'s timer ${act.name}` : act.kind;
}

function matches(pattern: Pattern, { from, to, type }: Letter): boolean {
  return pattern === `${from}>${to}` || pattern === `${from}>${to} ${type}`;
}
