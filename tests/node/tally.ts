// A state machine for tests in which it only matters that there is one.
import { collection, machine } from "../../src/machine/machine.ts";

export const Tally = machine({
  name: "tally",
  collections: { totals: collection<string, number>() },
  commands: {
    add({ totals }, amount: number) {
      totals.set("all", (totals.get("all") ?? 0) + amount);
    },
  },
});

export const ADD_ONE = JSON.stringify(["add", 1]);
