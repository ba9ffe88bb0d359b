// Tests TCP to each member, from its peers and from this host. Small messages use UDP, so a firewall would otherwise go
// unnoticed.
import type { PaxosClient, StatusResult } from "../../client/client.ts";
import { within } from "../../system/platform/within.ts";
import { AddressBook } from "../../system/net/address_book.ts";
import { formatAddress, type NodeAddress } from "../../system/net/addresses.ts";
import { platform } from "../../system/platform/platform.ts";
import { TCP_TIMEOUT_MS, TcpCheck } from "../../server/host/tcp_check.ts";
import type { Finding, Notice } from "../../client/diagnosis/findings.ts";
import { answersOf, membersOf, type NodeReport, reachedBy } from "../../client/diagnosis/reports.ts";

const POLL_MS = 20;
const LOOKUP_MS = 300;
const WAIT_MS = TCP_TIMEOUT_MS + 450;

type Client = Pick<PaxosClient, "status">;

/** Returns a finding for each member that answers its peers, but not their connections or large packets. */
export async function tcpFindings(client: Client, reports: readonly NodeReport[]): Promise<Finding[]> {
  const members = membersOf(reports).filter(({ name }) => answersOf(reports).some((it) => it.name === name));
  const results = await Promise.all(members.map(async ({ name: from }) => {
    const peers = members.map(({ name }) => name).filter((to) => reachedBy(reports, to).includes(from));
    const status = await awaitTest(client, from, peers);
    return { from, peers, status };
  }));
  return members.flatMap(({ name: node, address }): Finding[] => {
    const { status } = results.find(({ from }) => from === node)!;
    // The node may have stopped since it answered the first status request.
    if (status === null) return [];
    if (status.tcp?.listens === false) {
      const text = `node ${node} does not listen for TCP at ${address}, so large values are slow or do not arrive`;
      const find = `ss -ltnp sport = :${portOf(address)}`;
      const next = `move --http or the other program off that port, on the host of ${node}: ${find}`;
      return [{ kind: "blocked_tcp", node, text, next }];
    }
    const links = results.filter(({ peers }) => peers.includes(node)).flatMap(({ from, status }) => {
      return status?.tcp?.links.filter(({ name }) => name === node).map((link) => ({ ...link, from })) ?? [];
    });
    const tunnelled = links.filter(({ dropsLargePackets }) => dropsLargePackets).map(({ from }) => from);
    const dropped = tunnelled.length === 0 ? [] : [largePacketsDropped(tunnelled.join(" and "), node)];
    const failed = links.filter(({ connects }) => connects === false);
    const [first] = failed;
    if (first === undefined) return dropped;
    const senders = failed.map(({ from }) => from).join(" and ");
    const reasons = [...new Set(failed.map(({ reason }) => reason))].join("; ");
    const text =
      `node ${node} answers ${senders}, but not over TCP at ${first.address} (${reasons}), so large values are slow or do not arrive`;
    return [{ kind: "blocked_tcp", node, text, next: allowTcp(senders, node, first.address) }, ...dropped];
  });
}

/**
 * Returns a notice for each node that answers this host, but not its connections or large packets. The cluster itself
 * is not affected.
 */
export async function tcpNotices(
  nodes: ReadonlyMap<string, NodeAddress>,
  reports: readonly NodeReport[],
): Promise<(Finding & Notice)[]> {
  const known = [
    ...membersOf(reports),
    ...[...nodes].map(([name, { host, port }]) => ({ name, address: formatAddress({ hostname: host, port }) })),
  ];
  const book = new AddressBook((node) => known.filter(({ name }) => name === node).map(({ address }) => address));
  const names = answersOf(reports).filter(({ tcp }) => tcp?.listens !== false).map(({ name }) => name);
  for (const { name } of reports) book.allAddressesOf(name);
  names.push(...reports.filter(({ answersPing }) => answersPing).map(({ name }) => name));
  await within(LOOKUP_MS, book.settled());
  const links = await new TcpCheck((name) => book.allAddressesOf(name)).testAll(names);
  const blocked = links.filter(({ connects }) => connects === false).map((
    { name: node, address, reason },
  ): Finding => ({
    kind: "blocked_tcp",
    node,
    text:
      `node ${node} answers this host, but not over TCP at ${address} (${reason}), so large values and backups fail here`,
    next: allowTcp("this host", node, address),
  }));
  const tunnelled = links.filter(({ dropsLargePackets }) => dropsLargePackets);
  return [...blocked, ...tunnelled.map(({ name }) => largePacketsDropped("this host", name))];
}

function largePacketsDropped(from: string, node: string): Finding {
  const text = `small packets from ${from} reach node ${node}, but large ones are silently dropped, ` +
    "as by a tunnel with a smaller MTU, so large values are slow or do not arrive, and even small kv commands can fail on that path";
  const next = "clamp the TCP MSS at the tunnel, allow ICMP for path MTU discovery, or lower the MTU at both ends: " +
    "ip link set DEVICE mtu 1280, or less if the path's limit is lower (IPv4 only)";
  return { kind: "large_packets_dropped", node, text, next };
}

function allowTcp(from: string, node: string, address: string): string {
  const port = portOf(address);
  return `allow TCP from ${from} to port ${port} of ${node}, in every firewall and port mapping between them`;
}

/** Returns the node's status once it has tried these peers, or the time is up. */
async function awaitTest(client: Client, node: string, peers: readonly string[]): Promise<StatusResult | null> {
  const untilMs = performance.now() + WAIT_MS;
  let status: StatusResult | null = null;
  for (let timeoutMs = WAIT_MS; timeoutMs > 0; timeoutMs = untilMs - performance.now()) {
    status = await client.status(node, { tcp: true, timeoutMs }) ?? status;
    if (!status?.tcp?.links.some(({ name, connects }) => connects === null && peers.includes(name))) break;
    await new Promise<void>((resolve) => platform.startTimer(POLL_MS, resolve));
  }
  return status;
}

function portOf(address: string): string {
  return address.split(":").at(-1)!;
}
