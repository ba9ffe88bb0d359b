import { descriptionOf } from "../../protocol/diagnostic.ts";
import { PaxosClient } from "../../client/client.ts";
import { parseAddress, resolveAddress } from "../../system/net/addresses.ts";
import type { ClusterConfiguration } from "../../system/config/configuration.ts";
import { inspectNode, leftoversOf } from "./inspection.ts";
import { parseSessionNote } from "../../system/security/lease_owner.ts";
import { counted } from "../../system/platform/counted.ts";
import { tcpFindings, tcpNotices } from "./tcp.ts";
import { ignoreErrors, osReason } from "../../system/platform/errors.ts";
import { statePath } from "../../system/storage/state_store.ts";
import { withClient } from "../shared/cluster.ts";
import { STATUS_TIMEOUT, statusTimeoutMs } from "../status.ts";
import { splitOf } from "../../client/diagnosis/clusters.ts";
import { stateDirectory } from "../shared/state_directory.ts";
import { type Command, command, CONFIG, EXIT, QUIET } from "../shared/command.ts";
import { colours, escapeForTerminal } from "../../system/platform/escape.ts";
import {
  absentMembers,
  codeOf,
  commandLine,
  type Finding,
  findingsOf,
  type Notice,
  noticesOf,
  recoverySteps,
  unresponsiveMembers,
} from "../../client/diagnosis/findings.ts";
import { askNodes, membersOf, type NodeReport } from "../../client/diagnosis/reports.ts";
import { withProgramName } from "../shared/self.ts";
import { diagnoseUnresponsive, directoryFindings, type NodeProbe } from "./diagnosis.ts";
import { adviceOf, missingConfiguration, missingMachineFile, summaryOf } from "../../client/diagnosis/summary.ts";
import { secretWarnings } from "../../system/security/secret.ts";
import { routerOf } from "../../client/routing/router.ts";
import { EVEN_IF_CLOSED } from "../../protocol/requests.ts";

/** The page that explains every code, relative to the root of the repository. */
export const FINDINGS_PAGE = "src/docs/reference/findings.md";

/** The timeout of follow-up requests to an unresponsive node. */
const RETRY_MS = 300;

export const doctor: Command = command({
  name: "doctor",
  summary: "diagnose a cluster and suggest fixes",
  options: {
    json:
      'print one JSON object: {"healthy", "findings": [{"kind", "node", "text", "next"}]}, and "notices" if there are any; ' +
      'a finding may also have a "code"',
    ...QUIET,
    ...STATUS_TIMEOUT,
    ...CONFIG,
    "state-dir DIR": "the state directory of local nodes, if they were started with this option",
  },
  help: [
    "Asks all nodes for their status and which peers they reach. If a local node does not respond, it checks that " +
    "node's port, process, state " +
    "files and disk. It changes nothing, and takes at most three seconds with the default timeout. Each problem " +
    "comes with a command to run next.",
    "Exit codes: 0 healthy, 1 problems were found. Notices do not affect the exit code.",
  ],
  examples: {
    "paxos doctor": "check the cluster and the nodes on this host",
    "paxos doctor --config /etc/paxos/paxos.json": "use this configuration file",
  },
}, (given, terminal) =>
  withClient(terminal, given.config, async (client, { configuration }) => {
    const stateDir = stateDirectory(given["state-dir"], configuration, terminal);
    // A slow name must not pass for a slow node.
    await routerOf(client).nodes.book.settled();
    const reports = await askNodes(client, { timeoutMs: statusTimeoutMs(given.timeout), reach: true });
    const { secretFile, join } = configuration;
    const [blocked, blockedHere, sessions, ...attempts] = await Promise.all([
      tcpFindings(client, reports),
      tcpNotices(configuration.nodes, reports),
      sessionNotices(client, reports.filter(({ status }) => status === null).map(({ name }) => name)),
      ...unresponsiveMembers(reports).map((name) => probeNode(name, client, configuration, stateDir, reports)),
    ]);
    const probes = attempts.filter((attempt) => "read" in attempt);
    const unresolved = attempts.filter((attempt) => "kind" in attempt);
    // The suggested command may run in another shell or on another host, where PAXOS_CONFIG is not set.
    const options = {
      config: given.config ?? (terminal.env("PAXOS_CONFIG") || undefined),
      "state-dir": given["state-dir"],
    };
    const evidence = { reports, stateDir, options, secretFile, join };
    // Probe the disk only if local nodes may use it. Skip it if one hangs: a stuck disk would block the probe too.
    const mayWrite = probes.every(({ isLocked }) => !isLocked) &&
      (probes.length === 0
        ? ignoreErrors(() => Deno.statSync(`${stateDir}/${configuration.cluster}`))
        : probes.some(({ port }) => port !== "elsewhere"));
    const diagnose = (name: string) =>
      [...unresolved, ...blockedHere].find(({ node }) => node === name) ??
        diagnoseUnresponsive(probes.find((probe) => probe.name === name)!, evidence);
    const findings = [
      ...mayWrite ? directoryFindings(stateDir) : [],
      ...findingsOf(reports, options, diagnose),
      ...blocked,
    ];
    const notices = [
      ...blockedHere.filter(({ node }) => !probes.some(({ name }) => name === node)),
      ...noticesOf(reports),
      ...sessions,
      ...reports.flatMap(({ name, status }) => {
        const isLocked = probes.some((probe) => probe.name === name && probe.isLocked);
        // Skip a node that holds its lock but does not answer: its disk may be stuck, which would block this command
        // too.
        return isLocked ? [] : leftoversOf(name, statePath(stateDir, configuration.cluster, name), status !== null);
      }),
    ];
    for (const warning of secretWarnings(secretFile)) {
      terminal.note(escapeForTerminal(withProgramName(`warning: ${warning}`)));
    }
    const isHealthy = findings.length === 0;
    if (given.json) {
      const typed = (all: readonly Notice[]) => all.map((one) => ({ ...one, next: withProgramName(one.next) }));
      const more = notices.length > 0 && { notices: typed(notices) };
      terminal.print(JSON.stringify({ healthy: isHealthy, findings: typed(findings), ...more }));
      return isHealthy ? EXIT.done : EXIT.no;
    }
    const colour = colours(terminal.isInteractive, terminal.env("NO_COLOR"));
    const print = (text: string, paint = (text: string) => text) => terminal.print(paint(escapeForTerminal(text)));
    for (const sentence of summaryOf(reports)) print(sentence);
    // Without this warning, a report on the default cluster could be mistaken for one on the user's cluster.
    const missing = missingConfiguration(reports, configuration);
    if (missing !== null) print(missing, colour.red);
    for (const one of [...findings, ...notices]) {
      const isNotice = notices.includes(one);
      const [heading, ...details] = findingLines(one, isNotice);
      print(heading, isNotice ? undefined : colour.red);
      for (const line of details) print(line);
    }
    const reminder = missingMachineFile(reports, findings, configuration);
    if (reminder !== null) print(withProgramName(reminder));
    const absent = absentMembers(reports, diagnose);
    const members = membersOf(reports);
    const isOneCluster = members.some(({ memory }) => memory !== null) && splitOf(reports) === null;
    if (isOneCluster && 2 * absent.length >= members.length) {
      print(
        withProgramName(
          `only if the disks of ${absent.join(" and ")} are lost for good: ${recoverySteps(reports, options)}`,
        ),
      );
    }
    for (const advice of adviceOf(reports, configuration)) print(withProgramName(advice));
    if (isHealthy && members.length === 2) {
      const add = withProgramName(commandLine("serve NODE --join", options));
      print(`two members tolerate no failure: add a third to the configuration, and start it with: ${add}`);
    }
    const needsAttention = blockedHere.length + sessions.length > 0 ||
      notices.some(({ kind }) => kind === "credentials");
    if (isHealthy && !needsAttention) print("nothing is wrong, as far as can be seen from here", colour.green);
    return isHealthy ? EXIT.done : EXIT.no;
  }));

/** Returns what is wrong, what to do, and where to look it up. */
export function findingLines(finding: Notice, isNotice: boolean): [heading: string, ...details: string[]] {
  // A kind may group unrelated findings, because programs that read the JSON rely on it.
  const label = isNotice ? "notice" : codeOf(finding);
  return [
    `${label.replaceAll("_", " ")}: ${descriptionOf(finding)}`,
    `  next: ${withProgramName(finding.next)}`,
    `  code: ${codeOf(finding)} (see ${FINDINGS_PAGE})`,
  ];
}

/** Probes an unresponsive node with other requests, and inspects its local files. Without an address, says why. */
async function probeNode(
  name: string,
  client: PaxosClient,
  { cluster, nodes, secretFile }: ClusterConfiguration,
  stateDir: string,
  reports: readonly NodeReport[],
): Promise<NodeProbe | Finding> {
  const written = parseAddress(membersOf(reports).find((member) => member.name === name)?.address ?? "");
  const address = await resolveAddress(written ?? nodes.get(name)!).catch((error: Error) => error);
  if (address instanceof Error) {
    const text = `this host cannot resolve the name of node ${name}: ${osReason(address.cause)}`;
    return { kind: "unreachable", node: name, text, next: "check the name, its DNS record and the name server" };
  }
  const [read, answersUnauthenticated, inspection] = await Promise.all([
    client.get({ ...EVEN_IF_CLOSED, node: name, local: true, timeoutMs: RETRY_MS }),
    secretFile !== undefined && answersWithoutSecret(name, cluster, address),
    inspectNode({ name, cluster, address, stateDir }),
  ]);
  return { ...inspection, name, address, read, answersUnauthenticated };
}

async function answersWithoutSecret(name: string, cluster: string, address: Deno.NetAddr): Promise<boolean> {
  using client = await PaxosClient.open({ cluster, nodes: { [name]: { host: address.hostname, port: address.port } } });
  return await client.status(name, { timeoutMs: RETRY_MS }) !== null;
}

/** Reports the Consul sessions of absent nodes that never expire. Their clients may have died with the host. */
async function sessionNotices({ kv }: PaxosClient, absent: readonly string[]): Promise<Notice[]> {
  const found = absent.length === 0 ? null : await kv.leases({ timeoutMs: 1000 });
  const lasting = found?.outcome === "value" ? found.leases.filter(({ ttlMs }) => ttlMs === undefined) : [];
  return absent.flatMap((node): Notice[] => {
    const own = lasting.filter(({ note }) => parseSessionNote(note)?.node === node);
    const text = `node ${node} has ${counted(own.length, "Consul session")} without a TTL, whose locks stay held`;
    return own.slice(0, 1).map(({ id }) => ({
      kind: "lasting_locks",
      node,
      text,
      next: `end each one whose client is dead, as in: paxos lease revoke ${id}`,
    }));
  });
}
