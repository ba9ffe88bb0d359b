// The path of `@paxos/paxos/server` in 0.3 and 0.4, for programs that import it from a checkout.
export * from "../embed/run_node.ts";
