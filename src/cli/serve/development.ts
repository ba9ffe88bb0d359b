import { type ClusterConfiguration, nodeAddress } from "../../config/configuration.ts";
import { isLoopback, literal } from "../../net/addresses.ts";
import { openSocket } from "../../net/datagram_socket.ts";
import { ConfigurationError, NetworkError, osCode } from "../../platform/errors.ts";

/**
 * Reduces a configuration to one node for `serve --dev`. The node keeps its name and address, so that clients find it
 * without flags. It must therefore never stand in for a member of a real cluster.
 */
export function singleNode(configuration: ClusterConfiguration, name: string): ClusterConfiguration {
  const address = nodeAddress(configuration, name);
  for (const [other, { host, port }] of configuration.nodes) {
    const refuse = (why: string): never => {
      throw new ConfigurationError(
        `--dev would answer the clients of the cluster in ${configuration.source}, whose node ${other} ${why}.`,
      );
    };
    const [hostname] = host === "localhost" ? ["127.0.0.1"] : literal(host) ?? [];
    if (hostname === undefined || !isLoopback(hostname)) {
      return refuse("has no loopback address: run it without that configuration");
    }
    try {
      openSocket({ hostname, port }).close();
    } catch (error) {
      if (!(error instanceof NetworkError) || osCode(error.cause) !== "EADDRINUSE") throw error;
      refuse(`seems to be running on port ${port}: stop it first`);
    }
  }
  return { ...configuration, join: false, nodes: new Map([[name, address]]) };
}
