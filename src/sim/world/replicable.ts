// An instance of a class from `machine()`.
export type { StateMachine as Replicable } from "../../node/state/state_machine.ts";
