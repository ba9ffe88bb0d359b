import { PaxosClient } from "../../client/client.ts";
import { parseAddress, resolveAddress } from "../../net/addresses.ts";
import type { ClusterConfiguration } from "../../config/configuration.ts";
import { examine } from "./examination.ts";
import { withClient } from "../shared/cluster.ts";
import { stateDirectory } from "../shared/state_directory.ts";
import { type Command, command, CONFIG, EXIT } from "../shared/command.ts";
import { colours, escapeForTerminal } from "../shared/escape.ts";
import { findingsOf, silentMembers } from "../shared/findings.ts";
import { askNodes, membersOf, type NodeReport } from "../shared/reports.ts";
import { asTyped } from "../shared/self.ts";
import { directoryFindings, explainSilence, type Sighting } from "./silence.ts";
import { adviceOf, missingConfiguration, summaryOf } from "../shared/summary.ts";

/** How long a node may take to answer, and how long a silent node gets for other questions, in milliseconds. */
const [STATUS_MS, RETRY_MS] = [1000, 300];

export const doctor: Command = command({
  name: "doctor",
  summary: "find out what is wrong with a cluster, and what to do next",
  options: {
    json: 'print one JSON object: {"healthy", "findings": [{"kind", "node", "text", "next"}]}',
    ...CONFIG,
    "state-dir DIR": "where the nodes of this machine keep their state, if they were started with this option",
  },
  help: [
    "Asks all nodes for their state and which peers they reach. If a node of this machine is silent, it looks at its port, process and state, " +
    "and tries to write to the disk. It changes nothing, and takes three seconds at most. Each problem comes with the next command.",
    "Exit codes: 0 nothing is wrong, 1 something is.",
  ],
  examples: {
    "paxos doctor": "examine the cluster, and the nodes of this machine",
    "paxos doctor --config /etc/paxos/paxos.json": "the cluster of this file",
  },
}, (given, terminal) =>
  withClient(terminal, given.config, async (client, configuration) => {
    const stateDir = stateDirectory(given["state-dir"], configuration, terminal);
    const reports = await askNodes(client, { timeoutMs: STATUS_MS, reach: true });
    const { secretFile } = configuration;
    const seen = await Promise.all(
      silentMembers(reports).map((name) => lookAt(name, client, configuration, stateDir, reports)),
    );
    // The next command may be for another shell or machine, which lacks the variable.
    const options = {
      config: given.config ?? (terminal.env("PAXOS_CONFIG") || undefined),
      "state-dir": given["state-dir"],
    };
    const evidence = { reports, stateDir, options, secretFile };
    // Only nodes on this machine need its disk. If one of them hangs, the disk may be the reason, and writing to it would hang too.
    const mayWrite = seen.every(({ isLocked }) => !isLocked) &&
      (seen.length === 0 || seen.some(({ port }) => port !== "elsewhere"));
    const findings = [
      ...mayWrite ? directoryFindings(stateDir) : [],
      ...findingsOf(reports, options, (name) => explainSilence(seen.find((one) => one.name === name)!, evidence)),
    ].map((finding) => ({ ...finding, next: asTyped(finding.next) }));
    const isHealthy = findings.length === 0;
    if (given.json) {
      terminal.print(JSON.stringify({ healthy: isHealthy, findings }));
      return isHealthy ? EXIT.done : EXIT.no;
    }
    const colour = colours(terminal.isInteractive, terminal.env("NO_COLOR"));
    const say = (text: string, paint = (text: string) => text) => terminal.print(paint(escapeForTerminal(text)));
    for (const sentence of summaryOf(reports)) say(sentence);
    // Somebody whose cluster is down must not take this for the state of that cluster.
    const missing = missingConfiguration(reports, configuration);
    if (missing !== null) say(missing, colour.red);
    for (const { kind, text, next } of findings) {
      say(`${kind.replaceAll("_", " ")}: ${text}`, colour.red);
      say(`  next: ${next}`);
    }
    for (const advice of adviceOf(reports, configuration)) say(advice);
    if (isHealthy) say("nothing is wrong, as far as can be seen from here", colour.green);
    return isHealthy ? EXIT.done : EXIT.no;
  }));

/** Examines a silent node: asks it in other ways, and looks at its files on this machine. */
async function lookAt(
  name: string,
  client: PaxosClient,
  { cluster, nodes, secretFile }: ClusterConfiguration,
  stateDir: string,
  reports: readonly NodeReport[],
): Promise<Sighting> {
  const written = parseAddress(membersOf(reports).find((member) => member.name === name)?.address ?? "");
  const address = await resolveAddress(written ?? nodes.get(name)!);
  const [read, answersUnsealed, examination] = await Promise.all([
    client.get({ node: name, local: true, timeoutMs: RETRY_MS }),
    secretFile !== undefined && answersWithoutSecret(name, cluster, address),
    examine({ name, cluster, address, stateDir }),
  ]);
  return { ...examination, name, address, refusal: read.outcome === "refused" ? read.reason : null, answersUnsealed };
}

async function answersWithoutSecret(name: string, cluster: string, address: Deno.NetAddr): Promise<boolean> {
  const client = await PaxosClient.open({ cluster, nodes: { [name]: { host: address.hostname, port: address.port } } });
  const status = await client.status(name, { timeoutMs: RETRY_MS });
  client.close();
  return status !== null;
}
