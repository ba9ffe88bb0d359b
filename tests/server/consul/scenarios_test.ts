// The scenarios that need no other program. clients_test.ts runs the rest, in the soak.
import { longTest } from "../../permissions.ts";
import { inBothModes, SCENARIOS } from "./clients.ts";

for (const { name, needs, run } of SCENARIOS) {
  if (needs.length === 0) longTest(`${name}, with and without a master`, () => inBothModes(run));
}
