// The path of `@paxos/paxos/server` in 0.1 and 0.2, for programs that import it from a checkout.
export * from "../embed/run_node.ts";
