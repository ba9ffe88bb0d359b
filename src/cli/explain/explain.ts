import type { Decision, PaxosClient } from "../../client/client.ts";
import { formatProposalId, sameProposalId } from "../../paxos/instance/proposal_id.ts";
import { ConfigurationError } from "../../system/platform/errors.ts";
import { instanceOf } from "../../store/steps.ts";
import { integerInRange, refuseSeveral } from "../shared/arguments.ts";
import { readInput, STANDARD_INPUT, withClient } from "../shared/cluster.ts";
import { STATUS_TIMEOUT, statusTimeoutMs } from "../status.ts";
import { type Command, command, CONFIG, EXIT, JSON_OUTPUT } from "../shared/command.ts";
import { escapeForTerminal } from "../../system/platform/escape.ts";
import { type Explanation, explanationJson, explanationLines } from "./explanation.ts";
import { askNodes, membersOf } from "../../client/diagnosis/reports.ts";
import type { Terminal } from "../shared/terminal.ts";
import { decodeText, readText } from "../../system/config/text_file.ts";
import { isFile } from "../shared/hints.ts";

const MAX_TRACE_BYTES = 100_000_000;

export const explain: Command = command({
  name: "explain",
  summary: "show why an instance chose its value",
  parameters: ["INSTANCE"],
  options: {
    "trace FILE": "explain a simulated run, which `paxos sim --trace FILE` has written; `-` is standard input",
    ...JSON_OUTPUT,
    ...STATUS_TIMEOUT,
    ...CONFIG,
  },
  help: [
    "Each change of a value is chosen by an instance of Paxos, whose number `paxos propose` prints. This command shows which nodes promised " +
    "and accepted it, why no other value could win, and whether an update had no effect. For a revision, which `paxos kv put` prints, it names the instance.",
    "Nodes remember the last 1,024 instances since they started. Only the node that made the proposal knows the promises.",
    "Exit codes: 0 explained, 1 the instance is not decided or no node remembers it, 3 no node answers.",
  ],
  examples: {
    "paxos explain 2": "why instance 2 chose its value",
    "paxos explain 2 --trace run.jsonl": "the same for a simulated run",
  },
}, async (given, terminal) => {
  const number = integerInRange("INSTANCE", given.INSTANCE.replace(/^@/, ""), 0, 2 ** 52);
  const { trace, config } = given;
  refuseSeveral({ "--trace": trace, "--config": config });
  const found = trace === undefined
    ? await withClient(terminal, config, (client) => askAll(client, number, statusTimeoutMs(given.timeout)))
    : await readTrace(trace, number, terminal);
  return printResult(found, given.json, terminal);
});

/** The explanation, or the reason why there is none. */
type Found = Explanation | { readonly reason: string; readonly code: number };

/** Returns what `paxos explain` prints about a running cluster. The caller must escape the lines. */
export async function explainInstance(client: PaxosClient, number: number): Promise<string[]> {
  const found = await askAll(client, number, statusTimeoutMs());
  return "reason" in found ? [found.reason] : explanationLines(found);
}

async function askAll(client: PaxosClient, number: number, timeoutMs: number): Promise<Found> {
  const reports = await askNodes(client, { timeoutMs, reach: false });
  const up = reports.filter(({ status }) => status !== null).map(({ name }) => name);
  const answers = await Promise.all(up.map((node) => client.explain(number, { node, timeoutMs })));
  const replies = answers.filter((answer) => answer !== null);
  if (replies.length === 0) return { reason: "no node answers", code: EXIT.unknown };
  const decisions = replies.map(({ decision }) => decision).filter((decision) => decision !== null);
  const best = decisions.find(({ promises }) => promises !== null) ?? decisions[0];
  if (best === undefined) {
    const reached = Math.max(...replies.map(({ nodeInstanceNumber }) => nodeInstanceNumber));
    const reason = unexplainedReason(number, reached, "no reachable node has a record of the decision");
    return { reason, code: EXIT.no };
  }
  const { node } = best.proposalId;
  const why = up.includes(node) ? "does not remember it" : "does not answer";
  const proposal = formatProposalId(best.proposalId);
  const withoutPromises = `Only node ${node} knows on which promises ${proposal} rests, and it ${why}.`;
  const members = replies.find(({ members }) => members !== undefined)?.members ??
    membersOf(reports).map(({ name }) => name);
  return { decision: mergeAcceptors(best, decisions), members, withoutPromises };
}

/** Merges the acceptors that the nodes report for the chosen proposal. */
function mergeAcceptors(best: Decision, decisions: readonly Decision[]): Decision {
  const same = decisions.filter(({ proposalId }) => sameProposalId(proposalId, best.proposalId));
  const acceptedBy = [...new Set(same.flatMap(({ acceptedBy }) => acceptedBy))].sort();
  return { ...best, acceptedBy };
}

async function readTrace(path: string, number: number, terminal: Terminal): Promise<Found> {
  const advice = "Name a file that `paxos sim --trace` wrote";
  // `-` means standard input unless a file has that name, as it does after `sim --trace -`.
  const isInput = STANDARD_INPUT.includes(path) && !(path === "-" && isFile(path));
  const text = isInput
    ? decodeText(await readInput(terminal, "the trace", MAX_TRACE_BYTES), "standard input")
    : readText(path, "the trace", advice, MAX_TRACE_BYTES);
  const { explainTrace } = await import("../../sim/report/explain.ts");
  const traced = explainTrace(text.split("\n").map((line) => line.trim()), number);
  switch (traced.kind) {
    case "damaged":
      throw new ConfigurationError(`Cannot read the trace ${path}: line ${traced.line}: ${traced.reason}. ${advice}.`);
    case "undecided":
      return { reason: unexplainedReason(number, traced.reached, "the trace does not show how"), code: EXIT.no };
    case "decided": {
      const proposal = formatProposalId(traced.decision.proposalId);
      const withoutPromises = `The promises for ${proposal} were given in an earlier instance.`;
      return { ...traced, withoutPromises, caveat: "A trace does not record whether an update took effect." };
    }
  }
}

function unexplainedReason(number: number, reached: number, otherwise: string): string {
  if (number === 0 && reached > 0) return "instance 0 created the cluster, and needed no vote";
  if (number < reached) return `instance ${number} is decided, but ${otherwise}`;
  const reason = `instance ${number} is not decided yet: the nodes are at instance ${reached}`;
  // The number may be a revision. Only suggest its instance: a script may be waiting for this one, and must not get
  // another's explanation.
  const instance = instanceOf(number);
  if (instance < 0 || instance >= reached) return reason;
  return `if ${number} is a revision, instance ${instance} chose it: try \`explain ${instance}\`. Otherwise, ${reason}`;
}

function printResult(found: Found, asJson: boolean, terminal: Terminal): number {
  if ("reason" in found) {
    terminal.note(escapeForTerminal(found.reason));
    return found.code;
  }
  const lines = asJson ? [explanationJson(found)] : explanationLines(found).map(escapeForTerminal);
  return lines.every((line) => terminal.print(line)) ? EXIT.done : EXIT.unknown;
}
