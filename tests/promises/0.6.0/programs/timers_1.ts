// Opens the files that 0.6.0 wrote for a machine with a waiting timer, after one `hold` of seat 7C.
import { deepStrictEqual } from "node:assert";
import { cpSync } from "node:fs";
import { collection, defineMachine, withSchema } from "@paxos/paxos/machine";
import { runNode } from "@paxos/paxos/server";

const IN_2100 = Date.UTC(2100, 0);

const Seat = {
  "~standard": {
    version: 1,
    vendor: "test",
    validate: (value: unknown) => typeof value === "string" ? { value } : { issues: [{ message: "not a seat" }] },
    types: undefined as { input: string; output: string } | undefined,
  },
} as const;

const Seats = defineMachine({
  name: "seats",
  timeLimitMs: 1000,
  everyNode: false,
  collections: { holds: collection<string, string>() },
  commands: {
    hold({ holds }, seat: string, _, timers) {
      holds.set(seat, timers.schedule(IN_2100, "release", seat));
    },
    buy({ holds }, seat: string, _, timers) {
      return timers.cancel(holds.get(seat));
    },
    release({ holds }, seat: string) {
      holds.delete(seat);
    },
  },
  queries: { isHeld: withSchema(Seat, ({ holds }, seat) => holds.get(seat) !== undefined) },
});

const stateDir = Deno.makeTempDirSync();
try {
  cpSync(new URL("../timers", import.meta.url), stateDir, { recursive: true });
  await using node = await runNode({ machine: Seats, stateDir });
  const seats = node.client.machine<typeof Seats>();
  const held = await seats.ask("isHeld", "7C");
  deepStrictEqual(held.outcome === "value" && held.answer, true);
  for (const wasWaiting of [true, false]) {
    const bought = await seats.do("buy", "7C");
    deepStrictEqual(bought.outcome === "chosen" && bought.answer, wasWaiting);
  }
} finally {
  Deno.removeSync(stateDir, { recursive: true });
}
