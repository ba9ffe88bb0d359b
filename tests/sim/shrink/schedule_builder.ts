// A compact notation for schedules. It omits payloads, since a replay falls back to matching datagrams by type.
import type { Violation, WorldEvent } from "../../../src/sim/world/events.ts";
import type { Act, Schedule, ScheduledEvent } from "../../../src/sim/shrink/schedule.ts";

/**
 * `A>B prepare` delivers a datagram, and the suffix ` again` keeps a duplicate in flight. `A:election` fires a timer. A
 * number advances time by that many milliseconds. Other events are used unchanged.
 */
export type Step = string | number | Exclude<WorldEvent, { readonly datagram: number }>;

export function write(client: number, node: string, value: string): Step {
  return { kind: "call", client, node, operation: { type: "write", value } };
}

/** Builds a schedule for three bootstrapped nodes, with all shortcuts and `stepMs` between events. */
export function scheduleOf(
  steps: readonly Step[],
  judge: Violation["kind"] = "agreement",
  stepMs = 100,
): Schedule {
  const events: ScheduledEvent[] = [];
  let atMs = 0;
  for (const step of steps) {
    if (typeof step === "number") atMs += step;
    else {
      events.push({ id: events.length + 1, atMs, act: actOf(step) });
      atMs += stepMs;
    }
  }
  return {
    founded: true,
    maxSessions: 512,
    hosts: ["A", "B", "C"].map((name, at) => (
      { name, clock: { rate: 1, offsetMs: 0 }, seed: at, joins: false }
    )),
    clients: 3,
    shortcuts: ["saves", "joins", "clients"],
    judge,
    calmFromMs: 0,
    events,
  };
}

function actOf(step: Exclude<Step, number>): Act {
  if (typeof step !== "string") return step;
  const timer = /^(\w+):(\w+)$/.exec(step);
  if (timer !== null) return { kind: "timer", node: timer[1]!, name: timer[2]! };
  const [, from, to, type, again] = /^(\w+)>(\w+) (\w+)( again)?$/.exec(step)!;
  const letter = { from: from!, to: to!, type: type!, text: "", sentBy: -1 };
  return { kind: "deliver", letter, again: again !== undefined };
}
