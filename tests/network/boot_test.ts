// Nodes that start before their host's network is ready.
import { assertEquals, assertMatch } from "../assert.ts";
import { until } from "../server/consul/programs.ts";
import { longTest } from "../permissions.ts";
import { TOKEN, writeTokenFile } from "../support/tokens.ts";
import { Hosts, NAMESPACES } from "./hosts.ts";
import { CLIENT, MultiHostCluster, SERVERS } from "./multi_host_cluster.ts";

longTest("nodes with --listen and --http start before DNS works, and serve once it does", async () => {
  await using hosts = await Hosts.create(CLIENT);
  await using cluster = new MultiHostCluster(hosts, "db");
  const curl = async (host: number, path: string, ...flags: string[]) =>
    (await hosts.run(
      host,
      "curl",
      "-s",
      "-m",
      "20",
      "--noproxy",
      "*",
      "--oauth2-bearer",
      TOKEN,
      ...flags,
      `127.0.0.1:8080${path}`,
    )).stdout;
  const serve = (host: number, listen: string) =>
    cluster.serve(host, "--listen", listen, "--http", "8080", "--http-tokens", writeTokenFile(cluster.directory))
      .waitForLine(/serves HTTP/);
  await Promise.all([serve(1, "0.0.0.0"), serve(2, "10.77.0.2"), serve(3, "::")]);
  for (const host of SERVERS) {
    await until("the node is live", async () => await curl(host, "/livez") === "ok\n");
    assertMatch(await curl(host, "/readyz"), /^not_created: /);
  }
  const names = SERVERS.map((at) => `10.77.0.${at} db${at}\n`).join("");
  for (const host of [...SERVERS, CLIENT]) hosts.writeHostsFile(host, names);
  await cluster.create();
  for (const host of SERVERS) {
    const put = () => curl(host, "/values/k", "-X", "PUT", "-d", `${host}`);
    await until("a write is chosen", async () => (await put()).includes('"chosen"'));
  }
  // The first node now needs its peers' addresses for its own requests too.
  await hosts.drop(1, 'iifname "lo" meta l4proto { tcp, udp } th dport 1234');
  await until("a peer answers", async () => await curl(1, "/values/k") === "3");
}, { needs: [NAMESPACES, "curl"] });

longTest("nodes with waitForAll create their cluster without a command, and go on with join", async () => {
  await using hosts = await Hosts.create(CLIENT);
  await using cluster = new MultiHostCluster(hosts);
  const startWith = async (settings: object) => {
    const configuration = JSON.parse(Deno.readTextFileSync(cluster.config));
    Deno.writeTextFileSync(cluster.config, JSON.stringify({ ...configuration, ...settings }));
    for (const host of SERVERS) cluster.serve(host);
    await cluster.healthy();
  };
  await startWith({ waitForAll: true });
  await cluster.propose("A", "kept");
  for (const node of cluster.running.values()) await node.kill();
  Deno.removeSync(`${cluster.directory}/3`, { recursive: true });
  await startWith({ join: true });
  assertEquals(await cluster.get("C"), "kept");
}, { needs: [NAMESPACES] });

longTest("a node whose address is not assigned yet exits with a code that its service restarts", async () => {
  await using hosts = await Hosts.create(1);
  await using cluster = new MultiHostCluster(hosts);
  const cases = [["--listen", "10.77.0.9"], ["--http", "10.77.0.9:8080"], ["--http", "db1:8080"], []];
  for (const flags of cases) {
    if (flags.length === 0) await hosts.setAddress(1, "10.77.0.8");
    const node = cluster.serve(1, ...flags);
    await node.waitForLine(/Cannot (listen|serve HTTP) on/);
    assertEquals((await node.child.status).code, 1, flags.join(" "));
  }
}, { needs: [NAMESPACES] });
