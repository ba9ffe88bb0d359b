// A tunnel that drops large packets without an ICMP error.
import type { Finding } from "../../src/client/diagnosis/findings.ts";
import { assert, assertEquals, assertMatch } from "../assert.ts";
import { longTest } from "../permissions.ts";
import { Hosts, NAMESPACES } from "./hosts.ts";
import { CLIENT, MultiHostCluster, SERVERS } from "./multi_host_cluster.ts";

const ALL = [...SERVERS, CLIENT];

longTest("doctor finds a tunnel that drops large packets, and does not take loss for one", async (t) => {
  await using hosts = await Hosts.create(CLIENT);
  await using cluster = new MultiHostCluster(hosts);
  // Otherwise the rules see many TCP segments as one packet.
  for (const host of ALL) await hosts.shell(host, "ip link set eth0 gso_max_segs 1");
  for (const host of SERVERS) cluster.serve(host);
  await cluster.create();
  const putBehindTunnel = async (far: number, others: readonly number[]) => {
    for (const host of others) {
      await hosts.drop(host, `ip saddr 10.77.0.${far} ip length > 1300`);
      await hosts.drop(far, `ip saddr 10.77.0.${host} ip length > 1300`);
    }
  };
  const paths = async () => {
    const { findings, notices = [] } = JSON.parse((await cluster.paxos("doctor", "--json")).stdout);
    return [...findings, ...notices].filter(({ kind }: Finding) => kind === "large_packets_dropped")
      .map(({ text }: Finding) => /from (.*) reach node (.)/.exec(text)!.slice(1).join(" > "));
  };

  await t.step("doctor reports a tunnel between nodes", async () => {
    await putBehindTunnel(3, [1, 2]);
    assertEquals(await paths(), ["C > A", "C > B", "A and B > C"]);
  });
  for (const host of SERVERS) await hosts.heal(host);
  await t.step("doctor reports a tunnel between the client and the nodes", async () => {
    await putBehindTunnel(CLIENT, SERVERS);
    const { stdout } = await cluster.paxos("status");
    assertMatch(stdout, /node A answers small requests/);
    assert(!/no node answers|does not answer/.test(stdout), stdout);
    assertEquals(await paths(), ["this host > A", "this host > B", "this host > C"]);
  });
  await t.step("small calls work through the tunnel", async () => {
    for (
      const line of ["kv put flag on --ttl 60", "kv get flag", "kv list", "lease list", "quota", "elect a --key job"]
    ) {
      const job = line.startsWith("elect") ? ["--", "true"] : [];
      const { code, stderr } = await hosts.paxos(CLIENT, ...line.split(" "), "--config", cluster.config, ...job);
      assertEquals(code, 0, `${line}: ${stderr}`);
    }
  });
  await t.step("lowering the MTU, as advised, clears the report", async () => {
    for (const host of ALL) await hosts.shell(host, "ip link set eth0 mtu 1280");
    await cluster.healthy();
    assertEquals(await paths(), []);
  });
  await t.step("random packet loss is not reported as a tunnel", async () => {
    for (const percent of [5, 15, 30]) {
      for (const host of ALL) {
        await hosts.heal(host);
        await hosts.drop(host, `numgen random mod 100 < ${percent}`);
      }
      assertEquals(await paths(), []);
    }
  });
}, { needs: [NAMESPACES] });
