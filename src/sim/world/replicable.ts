export type { Replicable } from "../../node/machine/replicated/program.ts";
