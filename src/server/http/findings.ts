// All that one node knows to be wrong, for `/status`, `/ui` and the metrics.
import type { ShortageReport } from "../../node/protocol/diagnostic.ts";
import type { StatusResult } from "../../node/protocol/requests.ts";
import { shortageFindings } from "./node_view.ts";

export interface NodeFinding extends ShortageReport {
  /** A `problem` concerns the nodes, a `warning` is a shortage, and a `notice` harms no request yet. */
  readonly level: "problem" | "warning" | "notice";
}

export function hasQuorum({ members, voters = [] }: StatusResult): boolean {
  return voters.length > members.length / 2;
}

/** Returns the findings of a status for which the node has probed its peers, the most serious first. */
export function nodeFindings(name: string, status: StatusResult): NodeFinding[] {
  const problem = (code: string, text: string): NodeFinding => ({ code, level: "problem", text, next: "paxos doctor" });
  const silent = status.peers.filter(({ answers }) => answers === false);
  return [
    ...hasQuorum(status) ? [] : [
      problem("no_quorum", `node ${name} cannot write until a majority of the members is running and connected`),
    ],
    ...silent.map((peer) => problem("unreachable", `node ${peer.name} does not answer node ${name}`)),
    ...status.troubles.map(({ kind, code, text }) => problem(code ?? kind, text)),
    ...shortageFindings(name, status).map(({ source: _, ...finding }) => finding),
    ...(status.credentials?.warnings ?? []).map((one): NodeFinding => ({
      code: "credentials",
      level: "notice",
      ...one,
    })),
  ];
}
