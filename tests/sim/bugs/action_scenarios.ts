// A lapsed claim takes more events than a story may have.
import { CLAIM_MS } from "../../../src/machine/actions/worker_protocol.ts";
import type { World } from "../../../src/sim/world/world.ts";
import type { Scenario, Step } from "./scenario.ts";
import { drives, isAnswered, writes } from "./steps.ts";

const IS_CHOSEN = drives("A", "BC", isAnswered(0));
const CLAIMS = [writes(0, "A", '[".actions.claim",{"name":"mail"}]'), IS_CHOSEN];

function finishesFirstClaim({ options: { chain } }: World): Step {
  const operations = chain!.decisions.values().flatMap(({ entry }) => entry.operations ?? []);
  const written = operations.flatMap((operation) => operation.kind === "commit" ? operation.writes : []);
  const [key, value] = written.find(([key]) => key.includes(".claims/"))!;
  const claim = `${value!.split(" ")[1]}.${key.split("/").at(-1)}.1`;
  return writes(0, "A", JSON.stringify([".actions.finish", { name: "mail", results: [{ claim }] }]));
}

export const ACTION_SCENARIOS: Readonly<Record<string, Scenario>> = {
  "late-finish": {
    steps: [
      drives("A", "BC", ({ hosts }) => !hosts.get("A")!.node!.state.dataVersion!.isEmpty),
      writes(0, "A", "order"),
      IS_CHOSEN,
      ...CLAIMS,
      CLAIM_MS,
      ...CLAIMS,
      finishesFirstClaim,
      IS_CHOSEN,
    ],
  },
};
