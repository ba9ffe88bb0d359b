import type { StandardSchema } from "@paxos/paxos/machine";

/** Stands in for `z.email()`, because the checkout has no Zod. */
export const Email: StandardSchema<string> = {
  "~standard": {
    version: 1,
    validate: (value) =>
      typeof value === "string" && value.includes("@") ? { value } : { issues: [{ message: "no address" }] },
  },
};
