import type { PaxosClient } from "../client/client.ts";
import { timeoutMs } from "./shared/arguments.ts";
import { failureText, TIMEOUT, withClient, WRITE_EXIT } from "./shared/cluster.ts";
import { type Command, command, CONFIG, EXIT, JSON_OUTPUT, QUIET } from "./shared/command.ts";
import { escapeForTerminal } from "../system/platform/escape.ts";
import { answersOf, askNodes, membersOf } from "../client/diagnosis/reports.ts";
import { pollUntil } from "./shared/poll.ts";

const POLL_MS = 50;
const STATUS_TIMEOUT_MS = 500;

export const remove: Command = command({
  name: "remove",
  summary: "permanently remove a node from the cluster",
  parameters: ["NODE"],
  options: {
    force: "remove it even if the remaining members would have no live quorum",
    ...TIMEOUT,
    ...JSON_OUTPUT,
    ...QUIET,
    ...CONFIG,
  },
  help: [
    "Use it to retire a host. The other nodes keep working, and no longer count its vote. When the command returns, " +
    "the host may be switched off. If the node is still running, it exits.",
    "It is refused, with exit code 1, if too few of the remaining members are running to form a quorum.",
    "To let a removed node return, start it with: `paxos serve NODE --join`",
  ],
  examples: { "paxos remove C": "continue without C" },
}, async ({ NODE: name, force, timeout, config, json }, terminal) => {
  const waitMs = timeoutMs(timeout);
  const untilMs = performance.now() + waitMs;
  terminal.note(
    escapeForTerminal(`note: disable the service of ${name} on its host first, or it will be started again`),
  );
  return await withClient(terminal, config, async (client, { explainIfSlow }) => {
    const outcome = await explainIfSlow(client.remove(name, { timeoutMs: waitMs, force }));
    const report = (code: number, text: string): number => {
      const [instance_number, reason] = outcome.outcome === "chosen"
        ? [outcome.instanceNumber, null]
        : [null, outcome.reason];
      const fields = { outcome: outcome.outcome, instance_number, reason, complete: code === EXIT.done };
      terminal.print(json ? JSON.stringify(fields) : escapeForTerminal(text));
      return code;
    };
    if (outcome.outcome !== "chosen") return report(WRITE_EXIT[outcome.outcome], failureText(outcome));
    const removed = `removed ${name} by instance ${outcome.instanceNumber}`;
    const isKnown = () => majorityHasLearned(client, name, outcome.instanceNumber);
    return await pollUntil(isKnown, untilMs - performance.now(), POLL_MS)
      ? report(EXIT.done, `${removed}: its host may be switched off`)
      : report(EXIT.unknown, `${removed}, but too few members know it: keep it running`);
  });
});

/** Returns whether a majority of the remaining members has passed the instance. */
async function majorityHasLearned(client: PaxosClient, removed: string, instanceNumber: number): Promise<boolean> {
  const names = client.nodes.filter((name) => name !== removed);
  const reports = await askNodes(client, { timeoutMs: STATUS_TIMEOUT_MS, reach: false }, names);
  const members = membersOf(reports).map(({ name }) => name);
  const past = answersOf(reports).filter((answer) =>
    members.includes(answer.name) && answer.nodeInstanceNumber > instanceNumber
  );
  return past.length > members.length / 2;
}
