// The path of `@paxos/paxos` in 0.1 and 0.2, for programs that import it from a checkout.
export * from "./mod.ts";
