import type { Entry } from "../../src/store/entry.ts";
import type { Commit } from "../../src/store/operations.ts";

export function commitsIn({ operations = [] }: Entry): Commit[] {
  return operations.filter((operation) => operation.kind === "commit");
}
