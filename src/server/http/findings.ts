// All that one node knows to be wrong, for `/status`, `/ui` and the metrics.
import {
  type Diagnostic,
  type DiagnosticCode,
  type FindingReport,
  timeAheadNotice,
  withoutItems,
} from "../../protocol/diagnostic.ts";
import type { StatusResult } from "../../protocol/requests.ts";
import { statusFindings } from "./node_view.ts";

export interface NodeFinding extends FindingReport {
  /** A `problem` concerns the nodes, a `warning` is a shortage, and a `notice` harms no request yet. */
  readonly level: "problem" | "warning" | "notice";
  /** If `code` is `other`, the code of the diagnostic. */
  readonly detail?: DiagnosticCode;
}

/** The findings that a node's HTTP service adds to the diagnostics and shortages. */
export type ServiceCode = "no_quorum" | "unreachable" | "credentials";

/** These problems have the code `other` in findings and metrics, and their own in `detail`. */
const REPORTED_AS_OTHER: readonly DiagnosticCode[] = [
  "duplicate_node",
  "lookup_failed",
  "other_machine",
  "proposals_exhausted",
  "unusable_secret",
];

const RUN_DOCTOR = "paxos doctor";
const SEE_STATUS = "see paxos status, with the right to read every key";

export function hasQuorum({ members, voters = [] }: StatusResult): boolean {
  return voters.length > members.length / 2;
}

/** Returns the findings of a status for which the node has probed its peers, the most serious first. */
export function nodeFindings(name: string, status: StatusResult): NodeFinding[] {
  const problem = (code: ServiceCode, text: string): NodeFinding => ({
    code,
    level: "problem",
    text,
    next: RUN_DOCTOR,
  });
  const silent = status.peers.filter(({ answers }) => answers === false);
  return [
    ...hasQuorum(status) ? [] : [
      problem("no_quorum", `node ${name} cannot write until a majority of the members is running and connected`),
    ],
    ...silent.map((peer) => problem("unreachable", `node ${peer.name} does not answer node ${name}`)),
    ...status.troubles.map(problemOf),
    ...statusFindings(name, status).map(({ source: _, ...finding }) => finding),
    ...status.timeAheadMs ? [{ ...timeAheadNotice(status.timeAheadMs), level: "notice" as const }] : [],
    ...(status.credentials?.warnings ?? []).map((one): NodeFinding => ({
      code: "credentials" satisfies ServiceCode,
      level: "notice",
      ...one,
    })),
  ];
}

function problemOf({ kind, code, text, next = RUN_DOCTOR }: Diagnostic): NodeFinding {
  const codes = code && REPORTED_AS_OTHER.includes(code) ? { code: "other", detail: code } : { code: code ?? kind };
  return { ...codes, level: "problem", text, next };
}

/** The problems whose text has the keys of items in parentheses. */
const NAMES_ITEMS: readonly Diagnostic["code"][] = [
  "closed_keys",
  "index_failed",
  "index_halted",
  "misfit_items",
  "unfit_file",
];

/**
 * Removes the value from a status, and the error of a failed migration or index, which can quote the machine's state.
 */
export function publicStatus<T extends StatusResult>(status: T): T {
  const troubles = status.troubles.map((trouble) => {
    // `next` can stay, because a node never puts the error there.
    if (trouble.code === "switch_failed" || trouble.code === "migration_halted") {
      // A timer's ID has its time.
      const next = trouble.next?.replace(/"id":".*"/, '"id":"ID"').replace(/(machine cancel) [^`]+/, "$1 ID");
      return {
        ...trouble,
        ...(next && { next }),
        text: `a migration of the state machine cannot go on: ${SEE_STATUS}`,
      };
    }
    return NAMES_ITEMS.includes(trouble.code) ? { ...trouble, text: withoutItems(trouble.text) } : trouble;
  });
  return { ...status, value: null, troubles };
}
