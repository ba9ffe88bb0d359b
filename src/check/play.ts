// Converts a path of the search into a schedule of the simulator. The simulator then checks the same steps independently, and tells them as
// a story.
import type { Violation } from "../sim/world/events.ts";
import { Replay } from "../sim/shrink/replay.ts";
import type { Act, Letter, Schedule, ScheduledEvent } from "../sim/shrink/schedule.ts";
import type { Shortcut } from "../sim/world/world_options.ts";
import type { Model } from "./model.ts";
import type { Envelope, Step } from "./moves.ts";
import { memoryOf } from "./names.ts";
import type { Broken } from "./search.ts";

/** The time between two events, in milliseconds. It is longer than any delay of a strategy. */
const STEP_MS = 1000;

/** Returns the schedule of a path. Its last event breaks the rule. */
export function scheduleOf({ path, violation }: Broken, model: Model): Schedule {
  // Saves need no events unless a crash interrupts one.
  const shortcuts: readonly Shortcut[] = path.some((step) => step.crashedAfterSaves !== null) ? [] : ["saves"];
  const empty = emptySchedule(model, shortcuts, violation.kind);
  return { ...empty, events: new Player(empty, model).play(path) };
}

/** Returns the machines of the model in their first state. */
export function emptySchedule(
  { cluster }: Model,
  shortcuts: readonly Shortcut[],
  judge: Violation["kind"],
): Schedule {
  return { ...cluster, clients: 0, shortcuts, judge, calmFromMs: 0, events: [] };
}

/** Plays a path to find out which saves begin, and records the events. */
class Player {
  #run: Replay;
  #events: ScheduledEvent[] = [];
  #tickedMs = 0;
  #memories = new Map<string, string>();

  constructor(schedule: Schedule, readonly model: Model) {
    this.#run = new Replay(schedule, model.subject);
    for (const node of model.nodes) {
      this.#begins(node, memoryOf(node, 0));
      this.#save(node, Infinity);
    }
  }

  /** After a violation the simulator stops. */
  get #isOver(): boolean {
    return this.#run.world.violation !== null;
  }

  play(path: readonly Step[]): ScheduledEvent[] {
    for (const [index, { move, crashedAfterSaves }] of path.entries()) {
      if (this.#isOver) break;
      const { node } = move;
      if (move.kind === "wipe") this.#lose(node, move.memory);
      if (move.kind === "tick") this.#tickedMs += move.forMs;
      if (move.kind === "timer") this.#happen({ kind: "timer", node, name: move.name });
      if (move.kind === "deliver") {
        const again = path.slice(index + 1).some((later) => later.move === move);
        this.#happen({ kind: "deliver", letter: this.#letter(move.envelope), again });
      }
      this.#save(node, crashedAfterSaves ?? Infinity);
      if (this.#isOver) break;
      if (move.kind === "restart" || crashedAfterSaves !== null) this.#restart(node);
    }
    return this.#events;
  }

  #lose(node: string, memory: string): void {
    this.#happen({ kind: "wipe", node });
    this.#happen({ kind: "restart", node });
    this.#begins(node, memory);
  }

  /** In the simulator the names of memories are random. */
  #begins(node: string, memory: string): void {
    this.#memories.set(memory, this.#run.world.hosts.get(node)!.node!.seat.memory);
  }

  /** Translates a datagram for the simulator. */
  #letter({ from, to, text: written, message }: Envelope): Letter {
    let text = written;
    for (const [memory, drawn] of this.#memories) {
      text = text.replaceAll(new RegExp(`"${memory}(?=["@])`, "g"), `"${drawn}`);
    }
    const sent = this.#run.world.inFlight.values().find((one) => one.to === to && one.text === text);
    return { from, to, type: sent?.type ?? message.type, text, sentBy: 0 };
  }

  #restart(node: string): void {
    this.#happen({ kind: "crash", node, saved: false });
    this.#happen({ kind: "restart", node });
    this.#save(node, Infinity);
  }

  #save(node: string, most: number): void {
    const { disk } = this.#run.world.hosts.get(node)!;
    for (let saves = 0; disk.writing !== null && saves < most && !this.#isOver; saves++) {
      this.#happen({ kind: "saved", node });
    }
  }

  #happen(act: Act): void {
    const id = this.#events.length + 1;
    const event = { id, atMs: this.#tickedMs + id * STEP_MS, act };
    this.#run.step(event);
    this.#events.push(event);
  }
}
