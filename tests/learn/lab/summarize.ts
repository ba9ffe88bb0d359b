import type { Moment } from "../../../src/learn/lab/model/moment.ts";

/** Summarizes the nodes: "A tea!" has learned tea, "A tea" has only accepted it, and "A master" holds the lease. */
export function summarize({ nodes }: Moment): string {
  return [...nodes.values()].map(({ name, trouble, drink, lease }) => {
    if (lease !== null) return `${name} master`;
    return `${name} ${trouble ?? drink?.value ?? "-"}${
      trouble === null && drink && drink.chosenBy !== null ? "!" : ""
    }`;
  }).join(", ");
}
