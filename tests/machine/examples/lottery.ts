// A machine for storms: it uses real randomness, the host's clock and timers, and notices a timer that runs twice,
// early or never.
import { collection, machine } from "@paxos/paxos/machine";
import { randomInt } from "node:crypto";

interface Draw {
  at: number;
  stake: number;
  timer: string;
  enteredAt: number;
}

export default machine({
  name: "lottery",
  collections: { draws: collection<string, Draw>(), totals: collection<"staked" | "paid" | "faults", number>() },
  commands: {
    enter({ draws, totals }, inMs: number, { now, timers }) {
      const id = crypto.randomUUID();
      const stake = randomInt(1, 100);
      const at = now + inMs;
      draws.set(id, { at, stake, timer: timers.schedule(at, "draw", id), enteredAt: Date.now() });
      totals.set("staked", (totals.get("staked") ?? 0) + stake);
      return id;
    },
    withdraw({ draws, totals }, id: string, { timers }) {
      const draw = draws.get(id);
      if (draw === undefined) throw new Error("it has been drawn");
      if (!timers.cancel(draw.timer)) totals.set("faults", 1);
      draws.delete(id);
      totals.set("staked", totals.get("staked")! - draw.stake);
    },
    draw({ draws, totals }, id: string, { now, timers }) {
      const draw = draws.get(id);
      if (draw === undefined || now < draw.at) return totals.set("faults", 1);
      const at = now + Math.floor(100 * Math.random());
      if (Math.random() < 0.3) return draws.set(id, { ...draw, at, timer: timers.schedule(at, "draw", id) });
      draws.delete(id);
      totals.set("paid", (totals.get("paid") ?? 0) + draw.stake);
    },
  },
  sample(random, { draws }) {
    const [id] = draws.scan({ limit: 1 })[0] ?? [];
    return random() < 0.25 && id !== undefined ? ["withdraw", id] : ["enter", Math.floor(500 * random())];
  },
  check({ draws, totals }) {
    if (totals.get("faults")) throw new Error("a timer has run twice or early, or was lost");
    const open = draws.scan().reduce((sum, [, { stake }]) => sum + stake, 0);
    if (open + (totals.get("paid") ?? 0) !== (totals.get("staked") ?? 0)) throw new Error("the stakes do not add up");
  },
});
