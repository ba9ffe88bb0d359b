// A machine for storms. From its first command on, a timer is always due: the belt reschedules itself at once, and
// parcels add a backlog. It notices a timer that runs twice.
import { collection, machine } from "@paxos/paxos/machine";

export default machine({
  name: "conveyor",
  // Under a limit this long, proposers reserve the machine.
  timeLimitMs: 5000,
  collections: { parcels: collection<string, true>(), totals: collection<"steps" | "faults", number>() },
  commands: {
    load({ parcels, totals }, count: number, { id, now, timers }) {
      for (let index = 0; index < count; index++) {
        parcels.set(`${id} ${index}`, true);
        timers.schedule(now, "deliver", `${id} ${index}`);
      }
      if (totals.get("steps") !== undefined) return;
      totals.set("steps", 0);
      timers.schedule(now, "advance", 0);
    },
    advance({ totals }, step: number, { now, timers }) {
      if (totals.get("steps") !== step) totals.set("faults", 1);
      totals.set("steps", step + 1);
      timers.schedule(now, "advance", step + 1);
    },
    deliver({ parcels, totals }, parcel: string) {
      if (!parcels.delete(parcel)) totals.set("faults", 1);
    },
  },
  sample: (random) => ["load", random() < 0.1 ? 10 : 0],
  check({ totals }) {
    if (totals.get("faults")) throw new Error("a timer has run twice");
  },
});
