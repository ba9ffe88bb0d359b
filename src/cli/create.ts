import { escapeForTerminal } from "../system/platform/escape.ts";
import { timeoutMs } from "./shared/arguments.ts";
import { TIMEOUT, withClient } from "./shared/cluster.ts";
import { type Command, command, CONFIG, EXIT, JSON_OUTPUT, QUIET } from "./shared/command.ts";
import { withProgramName } from "./shared/self.ts";

export const create: Command = command({
  name: "create",
  summary: "create a new cluster from its running, empty nodes",
  parameters: [],
  options: { ...TIMEOUT, ...JSON_OUTPUT, ...QUIET, ...CONFIG },
  help: [
    "A node without a state file cannot tell whether it is new or has lost its disk, so it never votes by itself. Start " +
    "all nodes of the configuration, and then run this once, on any host. It returns when the cluster has a quorum.",
    "If the cluster exists, nothing changes, so it is safe to repeat an interrupted command. Keep it out of start " +
    "scripts: after the loss of all disks, it would replace your data with an empty cluster.",
    "Nodes that all run on one host, and those with waitForAll, do not need it.",
    "Exit codes: 0 the cluster serves, 1 the nodes belong to several clusters, 3 it does not serve yet.",
  ],
  examples: {
    "paxos create": "after paxos serve on every host",
    "paxos create --timeout 2m": "while the nodes are still starting",
  },
}, ({ timeout, config, json }, terminal) => {
  const waitMs = timeoutMs(timeout);
  return withClient(terminal, config, async (client) => {
    const result = await client.create({ timeoutMs: waitMs });
    const { outcome } = result;
    if ("clusterId" in result) {
      const { clusterId } = result;
      const text = outcome === "created"
        ? `created the cluster with ID ${clusterId}`
        : `the cluster exists already, with ID ${clusterId}: nothing was changed`;
      terminal.print(json ? JSON.stringify({ outcome, cluster_id: clusterId, reason: null }) : text);
      return EXIT.done;
    }
    const { reason } = result;
    if (json) terminal.print(JSON.stringify({ outcome, cluster_id: null, reason }));
    else {terminal.note(
        escapeForTerminal(withProgramName(`error: the cluster does not serve: ${reason}; see \`paxos doctor\``)),
      );}
    return outcome === "refused" ? EXIT.no : EXIT.unknown;
  });
});
