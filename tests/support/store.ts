import { Servers } from "./servers.ts";

/** Starts a cluster, and waits until it uses protocol version 3. */
export async function startStore(cluster?: string, master = false, size: 2 | 3 = 3): Promise<Servers> {
  const servers = new Servers(cluster, undefined, size);
  const names = Object.keys(servers.nodes);
  await Promise.all(names.map((name) => servers.start(name, { master })));
  await servers.admitted(...names);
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
