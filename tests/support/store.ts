import { Servers } from "./servers.ts";

/** Starts a cluster, and waits until all members are admitted. */
export async function startStore(cluster?: string, master = false, size: 2 | 3 = 3): Promise<Servers> {
  const servers = new Servers(cluster, undefined, size);
  const names = Object.keys(servers.nodes);
  await Promise.all(names.map((name) => servers.start(name, { master })));
  await servers.admitted(...names);
  Deno.writeTextFileSync(
    `${servers.directory}/paxos.json`,
    JSON.stringify({ cluster: servers.cluster, nodes: servers.nodes }),
  );
  return servers;
}
