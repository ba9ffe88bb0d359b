// Finds out whether an outage is really a cluster that was replaced, or that has another secret.
import type { PaxosClient } from "../../client/client.ts";
import type { OutageCause } from "../../client/outages.ts";
import { builtInConfiguration, type ClusterConfiguration, loadConfiguration } from "../../config/configuration.ts";

const ASK_MS = 1000;
/** Nodes of every version use this wording, and send no code of its own. */
const OTHER_NAME = /^node \S+ belongs to cluster /;

/**
 * Call it while no quorum answers. The client follows new addresses, a re-created cluster and the content of its secret file, but it keeps
 * the cluster's name and the path of that file.
 */
export async function outageCause(
  client: PaxosClient,
  configuration: ClusterConfiguration,
): Promise<OutageCause | null> {
  const { nodes } = client;
  // A named key keeps the answer small.
  const reads = await Promise.all(nodes.map((node) => client.get({ node, key: "-", local: true, timeoutMs: ASK_MS })));
  const refusals = reads.flatMap((read) =>
    read.outcome === "refused" && OTHER_NAME.test(read.reason) ? [read.reason] : []
  );
  const objection = nodes.map((node) => client.objectionOf(node)).find((found) => found?.kind === "wrong_secret");
  const { source, cluster, secretFile } = configuration;
  const current = reload(configuration);
  const restart = "start this command again to use it";
  if (current.cluster !== cluster) {
    const names = `${JSON.stringify(current.cluster)} instead of ${JSON.stringify(cluster)}`;
    return { text: `${source} now names the cluster ${names}: ${restart}`, isFinal: true };
  }
  // A minority may be left over from another cluster, while this one is only down.
  if (2 * refusals.length > nodes.length) return { text: refusals[0]!, isFinal: true };
  if (!objection) return null;
  // An objection is not authenticated, so it never ends a command by itself.
  if (current.secretFile === secretFile) return { text: objection.text, isFinal: false };
  return { text: `${objection.text}, and "secretFile" in ${source} has changed: ${restart}`, isFinal: true };
}

function reload(configuration: ClusterConfiguration): ClusterConfiguration {
  if (configuration.source === builtInConfiguration.source) return configuration;
  try {
    return loadConfiguration({ configFile: configuration.source });
  } catch {
    // The file may be half written.
    return configuration;
  }
}
