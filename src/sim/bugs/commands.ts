// Planted bugs in how a proposer runs commands.
import { collection, machine } from "../../machine/machine.ts";
import { FollowingNode, type NodeOptions } from "../../mod.ts";
import { CommandRunner } from "../../machine/run/commands/command_runner.ts";
import type { Call } from "../../machine/run/call.ts";
import { Scheduler } from "../../machine/run/scheduler.ts";
import { SLOW_MS } from "../../machine/run/time_limit.ts";
import { TURNS_RULE } from "../drills/turns.ts";
import type { Subject } from "../storms/subject.ts";
import { type BugDefinition, PLAIN, withBuggyParts } from "./bug.ts";

const Tickets = machine({
  name: "tickets",
  collections: { tickets: collection<number, number>() },
  commands: { draw: ({ tickets }, guest: number) => tickets.set(guest, tickets.get(guest) ?? tickets.scan().length) },
  check({ tickets }) {
    const numbers = tickets.scan().map(([, number]) => number);
    if (new Set(numbers).size < numbers.length) throw new Error("two tickets have the same number");
  },
});

/** Treats every command as slow, so that two commands are enough to show the bug. */
class SlowNode extends FollowingNode {
  constructor(options: NodeOptions) {
    super({ ...options, runWithin: (_, run) => (run(() => 0), SLOW_MS) });
  }
}

const DRAWING: Subject = {
  ...PLAIN,
  nodeClass: SlowNode,
  createMachine: () => new Tickets(),
  sample: (random) => JSON.stringify(["draw", Math.floor(2 ** 32 * random())]),
  check: (collections) => Tickets.definition.check!(collections as never),
};

class ReusesStaleWrites extends CommandRunner {
  protected override isUnchangedSince(): boolean {
    return true;
  }
}

const Ticker = machine({
  name: "ticker",
  collections: { first: collection<"timer", string>() },
  commands: {
    start: ({ first }, _: void, { now, timers }) =>
      first.set("timer", first.get("timer") ?? timers.schedule(now, "tick")),
    tick: (_, __: void, { now, timers }) => timers.schedule(now + 100, "tick"),
  },
});

const TICKING: Subject = {
  ...PLAIN,
  nodeClass: FollowingNode,
  createMachine: () => new Ticker(),
  sample: () => "start",
};

class RunsTimersLast extends Scheduler {
  override rankOf(call: Call): number {
    return call.kind === "timer" ? Number.MAX_SAFE_INTEGER : super.rankOf(call);
  }
}

export const COMMAND_BUGS: readonly BugDefinition[] = [
  {
    // A's command is slow, and B's is chosen meanwhile. A still proposes the writes that it computed earlier, which
    // ignore B's.
    name: "stale-writes",
    rule: "the writes of a command are proposed only for the state on which it ran",
    ruleRef: "C11",
    ...withBuggyParts({ CommandRunner: ReusesStaleWrites }, DRAWING),
    kinds: ["error"],
  },
  {
    // Clients keep the proposer busy, so each entry is full before it reaches a timer.
    name: "starved-timers",
    rule: TURNS_RULE,
    ruleRef: "A8",
    ...withBuggyParts({ Scheduler: RunsTimersLast }, TICKING),
    kinds: ["liveness"],
  },
];
