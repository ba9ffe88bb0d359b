import type { LocalNode } from "../../client/api/local_node.ts";
import { PaxosClient } from "../../client/client.ts";
import { type ClusterConfiguration, nodeAddress } from "../../system/config/configuration.ts";
import { literal } from "../../system/net/addresses.ts";

/**
 * Opens the client through which the HTTP service asks its node and the others. It never waits for DNS, which would
 * hold up the health checks and a shutdown. With host names, its socket is therefore of the kind that the node has at
 * `hostname`.
 */
export function openOwnClient(
  configuration: ClusterConfiguration,
  localNode: LocalNode,
  hostname: string,
): Promise<PaxosClient> {
  const { cluster, secretFile } = configuration;
  const { name } = localNode;
  // Listing the local node first makes the client prefer it.
  const nodes = { [name]: nodeAddress(configuration, name), ...Object.fromEntries(configuration.nodes) };
  const needsDns = Object.values(nodes).some(({ host }) => literal(host) === null);
  return PaxosClient.open({ cluster, nodes, secretFile, localNode: needsDns ? { ...localNode, hostname } : localNode });
}
