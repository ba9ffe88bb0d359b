import type { PaxosClient } from "../../../src/client/client.ts";
import { openLocalClient } from "../../../src/embed/own_node.ts";
import { parseConfiguration } from "../../../src/system/config/configuration.ts";
import { CLUSTER, type Site } from "../../operator/site.ts";

/** Opens the client that `runNode` would give a program with this node. */
export function embeddedClient(site: Site, name: string): Promise<PaxosClient> {
  const configuration = parseConfiguration(JSON.stringify({ ...site.config, cluster: CLUSTER }), "paxos.json");
  return openLocalClient(site.node(name).server, { ...configuration, secretFile: site.secretFile! });
}
