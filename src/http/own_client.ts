import { PaxosClient } from "../client/client.ts";
import type { LocalNode } from "../client/local_node.ts";
import { type ClusterConfiguration, nodeAddress } from "../config/configuration.ts";
import { type NodeAddress, parseAddress, resolveAddress } from "../net/addresses.ts";
import { ConfigurationError } from "../platform/errors.ts";

const LOOPBACK: Readonly<Record<string, string>> = { "0.0.0.0": "127.0.0.1", "::": "::1" };

/**
 * Opens the client through which the HTTP service asks its node and the others. With `--listen`, a node may start before
 * DNS works. It is then reached at `listensOn`, and its peers as soon as their names resolve.
 */
export async function openOwnClient(
  configuration: ClusterConfiguration,
  localNode: LocalNode,
  listensOn: string | null,
): Promise<PaxosClient> {
  const { cluster, nodes, secretFile } = configuration;
  const { name } = localNode;
  const peers = Object.fromEntries([...nodes].filter(([peer]) => peer !== name));
  // Listing the local node first makes the client prefer it.
  const open = (own: NodeAddress) =>
    PaxosClient.open({ cluster, nodes: { [name]: own, ...peers }, secretFile, localNode });
  const configured = nodeAddress(configuration, name);
  try {
    await resolveAddress(configured);
    return await open(configured);
  } catch (error) {
    const bound = parseAddress(listensOn ?? "");
    if (!(error instanceof ConfigurationError) || bound === null) throw error;
    return await open({ host: LOOPBACK[bound.host] ?? bound.host, port: bound.port });
  }
}
