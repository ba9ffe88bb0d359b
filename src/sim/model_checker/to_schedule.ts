// Converts a counterexample into a simulator schedule, which the simulator can verify independently and explain.
import { Replay } from "../shrink/replay.ts";
import type { Act, Letter, Schedule, ScheduledEvent } from "../shrink/schedule.ts";
import type { Shortcut } from "../world/world_options.ts";
import type { Model } from "./model.ts";
import type { Envelope, Step } from "./moves.ts";
import type { Counterexample } from "./search.ts";

/** The time between two events, in milliseconds. It is longer than any delay of a strategy. */
const STEP_MS = 1000;

/** Returns a schedule whose last event causes the violation. */
export function scheduleOf({ path, violation }: Counterexample, model: Model): Schedule {
  // Saves need no events unless a crash interrupts one.
  const shortcuts: readonly Shortcut[] = path.some((step) => step.crashedAfterSaves !== null) ? [] : ["saves"];
  const empty: Schedule = { ...model.cluster, clients: 0, shortcuts, judge: violation.kind, calmFromMs: 0, events: [] };
  return { ...empty, events: new ScheduleRecorder(empty, model).play(path) };
}

/** Plays a path to find out which saves begin, and records the events. */
class ScheduleRecorder {
  #run: Replay;
  #events: ScheduledEvent[] = [];
  #tickedMs = 0;

  constructor(schedule: Schedule, readonly model: Model) {
    this.#run = new Replay(schedule, model.subject);
    for (const node of model.nodes) this.#save(node, Infinity);
  }

  /** After a violation the simulator stops. */
  get #isOver(): boolean {
    return this.#run.world.violation !== null;
  }

  play(path: readonly Step[]): ScheduledEvent[] {
    for (const [index, { move, crashedAfterSaves }] of path.entries()) {
      if (this.#isOver) break;
      const { node } = move;
      if (move.kind === "wipe") this.#wipe(node);
      if (move.kind === "tick") this.#tickedMs += move.forMs;
      if (move.kind === "timer") this.#record({ kind: "timer", node, name: move.name });
      if (move.kind === "deliver") {
        const again = path.slice(index + 1).some((later) => later.move === move);
        this.#record({ kind: "deliver", letter: this.#letterOf(move.envelope), again });
      }
      this.#save(node, crashedAfterSaves ?? Infinity);
      if (this.#isOver) break;
      if (move.kind === "restart" || crashedAfterSaves !== null) this.#restart(node);
    }
    return this.#events;
  }

  #wipe(node: string): void {
    this.#record({ kind: "wipe", node });
    this.#record({ kind: "restart", node });
  }

  #letterOf({ from, to, text, message }: Envelope): Letter {
    const sent = this.#run.world.inFlight.values().find((one) => one.to === to && one.text === text);
    return { from, to, type: sent?.type ?? message.type, text, sentBy: 0 };
  }

  #restart(node: string): void {
    this.#record({ kind: "crash", node, saved: false });
    this.#record({ kind: "restart", node });
    this.#save(node, Infinity);
  }

  #save(node: string, limit: number): void {
    const { disk } = this.#run.world.hosts.get(node)!;
    for (let saves = 0; disk.writing !== null && saves < limit && !this.#isOver; saves++) {
      this.#record({ kind: "saved", node });
    }
  }

  #record(act: Act): void {
    const id = this.#events.length + 1;
    const event = { id, atMs: this.#tickedMs + id * STEP_MS, act };
    this.#run.step(event);
    this.#events.push(event);
  }
}
