import { Servers } from "./servers.ts";

/** Starts A, B and C, and waits until they use protocol version 3. */
export async function startStore(cluster?: string, master = false): Promise<Servers> {
  const servers = new Servers(cluster);
  await Promise.all(["A", "B", "C"].map((name) => servers.start(name, { master })));
  await servers.admitted("A", "B", "C");
  await servers.until(
    "all use version 3",
    () => [...servers.running.values()].every(({ node }) => node.state.version >= 3),
  );
  Deno.writeTextFileSync(
    `${servers.directory}/paxos.json`,
    JSON.stringify({ cluster: servers.cluster, nodes: servers.nodes }),
  );
  return servers;
}
