// Finds out whether an apparent outage is caused by a changed cluster name or secret.
import { PaxosClient } from "../../client/client.ts";
import type { OutageCause } from "../../client/calls/outages.ts";
import { type ClusterConfiguration, fileOf, loadConfiguration } from "../../system/config/configuration.ts";
import { ignoreErrors } from "../../system/platform/errors.ts";
import { EVEN_IF_CLOSED } from "../../protocol/requests.ts";

const REQUEST_TIMEOUT_MS = 1000;

/**
 * Returns the cause of an outage, or `null` if none is found. Call it while no quorum answers. A running client adapts
 * to new addresses, a re-created cluster and new content in its secret file, but not to a new cluster name or a new
 * path of that file.
 */
export async function outageCause(
  client: PaxosClient,
  configuration: ClusterConfiguration,
  answering: typeof nodesAnswering = nodesAnswering,
): Promise<OutageCause | null> {
  const { nodes } = client;
  if (configuration.http) {
    const failure = client.objectionOf(client.preferredNode);
    return failure && { text: failure.text, isFinal: false };
  }
  // Read an arbitrary key, because the default key may have a large value.
  const reads = await Promise.all(
    nodes.map((node) => client.get({ ...EVEN_IF_CLOSED, node, key: "-", local: true, timeoutMs: REQUEST_TIMEOUT_MS })),
  );
  const refusals = reads.flatMap((read) =>
    read.outcome === "refused" && read.code === "other_cluster_name" ? [read.reason] : []
  );
  const nodesWithOtherSecret = nodes.filter((node) => client.objectionOf(node)?.kind === "wrong_secret");
  const authFailure = nodesWithOtherSecret.length > 0 ? client.objectionOf(nodesWithOtherSecret[0]!) : null;
  const { source, cluster, secretFile } = configuration;
  const current = reloadConfiguration(configuration);
  const restart = "start this command again to use it";
  // The edit of the configuration may be a mistake, so it ends the command only if a node answers under the new name.
  const names = `${JSON.stringify(current.cluster)} instead of ${JSON.stringify(cluster)}`;
  const renaming = current.cluster === cluster ? null : `${source} now names the cluster ${names}`;
  if (renaming && (await answering(current)).length > 0) return { text: `${renaming}: ${restart}`, isFinal: true };
  // Require a majority of refusals: a minority may be left over from another cluster, while this one is merely down.
  if (2 * refusals.length > nodes.length) return { text: refusals[0]!, isFinal: true };
  if (renaming) return { text: `${renaming}, but no node answers under that name: check the file`, isFinal: false };
  if (!authFailure) return null;
  // A report of a wrong secret is not authenticated, so it never ends a command by itself.
  if (current.secretFile === secretFile) return { text: authFailure.text, isFinal: false };
  const change = `${authFailure.text}, and "secretFile" in ${source} has changed`;
  return (await answering(current)).some((node) => nodesWithOtherSecret.includes(node))
    ? { text: `${change}: ${restart}`, isFinal: true }
    : { text: `${change}, but that does not help: check the file`, isFinal: false };
}

async function nodesAnswering({ cluster, nodes, secretFile }: ClusterConfiguration): Promise<string[]> {
  try {
    using client = await PaxosClient.open({ cluster, nodes: Object.fromEntries(nodes), secretFile });
    const names = client.nodes;
    const statuses = await Promise.all(names.map((node) => client.status(node, { timeoutMs: REQUEST_TIMEOUT_MS })));
    return names.filter((_, index) => statuses[index] !== null);
  } catch {
    // The secret file may not exist.
    return [];
  }
}

function reloadConfiguration(configuration: ClusterConfiguration): ClusterConfiguration {
  if (fileOf(configuration) === undefined) return configuration;
  // The file may be half written.
  return ignoreErrors(() => loadConfiguration({ configFile: configuration.source })) ?? configuration;
}
