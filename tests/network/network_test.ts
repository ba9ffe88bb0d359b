// A cluster on separate hosts, under realistic network faults.
import { longTest } from "../permissions.ts";
import type { Finding } from "../../src/client/diagnosis/findings.ts";
import { selfCommand } from "../../src/cli/shared/self.ts";
import { assert, assertEquals, assertMatch } from "../assert.ts";
import { Hosts, NAMESPACES } from "./hosts.ts";
import { CLIENT, MultiHostCluster, SERVERS } from "./multi_host_cluster.ts";

const ALL = [...SERVERS, CLIENT];
const hostsFile = (last = "10.77.0.3") => `10.77.0.1 db1\n10.77.0.2 db2\n${last} db3\n`;

longTest(
  "a cluster survives DNS delays, dropped fragments, disk loss, address changes, one-way partitions and blocked UDP",
  async (t) => {
    await using hosts = await Hosts.create(CLIENT);
    await using cluster = new MultiHostCluster(hosts, "db");
    const node = (host: number) => cluster.running.get(host)!;

    await t.step("a node waits for its own hostname to resolve, but not for a peer's", async () => {
      await Promise.all(SERVERS.map((host) => cluster.serve(host).waitForLine(/starts as soon as the name is known/)));
      for (const host of ALL) hosts.writeHostsFile(host, hostsFile("#"));
      await node(1).waitForLine(/Cannot find the address of host "db3"/);
      const { code, stderr } = await cluster.paxos("create", "--timeout", "2");
      assertMatch(stderr, /all initial members must be running, and there is no answer from .*C/);
      assertEquals(code, 3);
      for (const host of ALL) hosts.writeHostsFile(host, hostsFile());
      await cluster.create();
    });
    await t.step("two nodes serve after a restart while the third's hostname does not resolve", async () => {
      for (const host of SERVERS) await node(host).kill();
      for (const host of ALL) hosts.writeHostsFile(host, hostsFile("#"));
      for (const host of SERVERS) cluster.serve(host);
      await cluster.propose("A", "without C");
      for (const host of ALL) hosts.writeHostsFile(host, hostsFile());
      await cluster.healthy();
    });
    await t.step("doctor finds TCP blocked between two members, from a host that reaches both", async () => {
      await hosts.drop(2, "ip saddr 10.77.0.1 tcp dport 1234");
      const { code, stdout } = await cluster.paxos("doctor", "--json");
      assertEquals(code, 1);
      const { findings }: { findings: Finding[] } = JSON.parse(stdout);
      const texts = findings.filter(({ kind }) => kind === "blocked_tcp").map(({ text }) => text);
      assertMatch(texts.join("\n"), /^node B answers A, but not over TCP at 10\.77\.0\.2:1234 .*$/);
      await hosts.heal(2);
    });
    await t.step("large values are replicated when IP fragments are dropped", async () => {
      for (const host of ALL) await hosts.drop(host, "ip frag-off & 0x3fff != 0");
      const { command, args } = selfCommand(["propose", "A", "-", "--timeout", "30", "--config", cluster.config]);
      const file = `${cluster.directory}/value`;
      for (const value of ["x".repeat(20_000), "x".repeat(299_000)]) {
        Deno.writeTextFileSync(file, value);
        const { stdout, stderr } = await hosts.run(CLIENT, "sh", "-c", '"$@" < "$0"', file, command, ...args);
        assertMatch(stdout + stderr, /^chosen/);
        assert(await cluster.get() === value);
      }
    });
    await t.step("commands name the address if TCP is blocked from their host", async () => {
      await hosts.drop(CLIENT, "ip protocol tcp");
      // At first fragments are dropped too, so even a status with this value needs TCP.
      const commands = [[1, "doctor"], [1, "get"], [3, "backup", "-"], [0, "doctor"]] as const;
      for (const [expected, command, ...args] of commands) {
        if (expected === 0) await cluster.propose("A", "small");
        const { code, stdout, stderr } = await cluster.paxos(command, ...args);
        assertMatch(stdout + stderr, /10\.77\.0\.\d:1234 .*allow TCP/s);
        assertEquals(
          [code, /nothing is wrong|for good|other configuration/.test(stdout + stderr)],
          [expected, false],
          stdout + stderr,
        );
        await hosts.heal(CLIENT);
        await hosts.drop(CLIENT, "ip protocol tcp");
      }
    });
    await hosts.heal(CLIENT);
    await cluster.propose("A", "x".repeat(100_000));
    await hosts.drop(CLIENT, "ip frag-off & 0x3fff != 0");
    await t.step("a node that lost its disk is readmitted as a voter", async () => {
      await node(3).kill();
      Deno.removeSync(`${cluster.directory}/3`, { recursive: true });
      cluster.serve(3);
      await cluster.healthy();
      await cluster.propose("C", "small");
    });
    await t.step("a node rebinds when its hostname resolves to a new address", async () => {
      await hosts.setAddress(3, "10.77.0.33");
      for (const host of ALL) hosts.writeHostsFile(host, hostsFile("10.77.0.33"));
      await node(3).waitForLine(/listens on 10\.77\.0\.33:1234/);
      await cluster.healthy();
    });
    await t.step("a node whose hostname resolves to 127.0.1.1 suggests a --listen flag that works", async () => {
      await node(3).kill();
      hosts.writeHostsFile(3, hostsFile("127.0.1.1"));
      await cluster.serve(3).waitForLine(/is 127\.0\.1\.1.*--listen 0\.0\.0\.0/);
      await node(3).kill();
      cluster.serve(3, "--listen", "0.0.0.0");
      await cluster.propose("C", "on every address");
    });
    await t.step("a node that can send but not receive does not block the others", async () => {
      await hosts.drop(1, "ip saddr { 10.77.0.2, 10.77.0.33 }");
      assertEquals((await cluster.paxos("propose", "A", "lost", "--key", "deaf", "--timeout", "0.5")).code, 3);
      await cluster.propose("B", "one way");
      assertEquals(await cluster.get(), "one way");
      await hosts.heal(1);
      assertEquals(await cluster.get("A"), "one way");
    });
    await t.step("two nodes choose a value when UDP works in only one direction", async () => {
      await node(3).kill();
      await hosts.drop(1, "ip saddr 10.77.0.2 ip protocol udp");
      await cluster.propose("A", "answered over TCP");
    });
    await t.step("nodes and clients fall back to TCP when UDP is blocked", async () => {
      for (const host of ALL) await hosts.drop(host, "ip protocol udp");
      await cluster.propose("A", "over TCP");
      assertEquals(await cluster.get(), "over TCP");
    });
    await t.step("a client tries a hostname's next address when the first does not respond", async () => {
      await hosts.run(1, "ip", "address", "add", "fd77::1/64", "dev", "eth0", "nodad");
      await hosts.run(CLIENT, "ip", "address", "add", "fd77::4/64", "dev", "eth0", "nodad");
      await node(1).kill();
      await cluster.serve(1, "--listen", "::").waitForLine(/listens on/);
      await hosts.drop(1, "ip saddr 10.77.0.4");
      hosts.writeHostsFile(CLIENT, `${hostsFile("10.77.0.33")}fd77::1 db1\n`);
      assertEquals(await cluster.get("A", "--local"), "over TCP");
    });
  },
  { needs: [NAMESPACES] },
);
