import { PaxosClient, type StatusOptions, type StatusResult } from "../../../src/client/client.ts";
import type { Diagnostic } from "../../../src/protocol/diagnostic.ts";
import { PROTOCOL_VERSION } from "../../../src/store/protocol_version.ts";
import { Health } from "../../../src/server/http/health.ts";
import { Monitoring, type MonitoringOptions } from "../../../src/server/http/monitoring.ts";
import type { Shares } from "../../../src/server/http/shares.ts";
import { openSocket } from "../../../src/system/net/datagram_socket.ts";
import { newSecret } from "../../../src/system/security/secret.ts";
import { encodePeerMessage } from "../../../src/protocol/wire/datagram.ts";
import { assert, assertEquals, assertStringIncludes } from "../../assert.ts";
import { until } from "../consul/programs.ts";
import { systemTest } from "../../permissions.ts";
import { BEARER, TOKEN } from "../../support/tokens.ts";
import { HttpCluster } from "./service.ts";

type Peer = "votes" | "waits" | "is down";

/** Node A of a cluster of three. */
function healthOf(
  peers: Readonly<Record<"B" | "C", Peer>>,
  troubles: readonly Pick<Diagnostic, "about" | "text" | "code">[] = [],
  probeTimeoutMs = Infinity,
  votes = true,
): Health {
  const all = Object.entries(peers);
  const status = async ({ reach = false }: StatusOptions = {}) => {
    const isDown = all.some(([, is]) => is === "is down");
    // Probing blocks on the peer that is down.
    if (reach && isDown) await (probeTimeoutMs === Infinity ? new Promise(() => {}) : null);
    return {
      members: ["A", "B", "C"].map((name) => ({ name })),
      peers: all.map(([name, is]) => ({ name, answers: reach ? is !== "is down" : null })),
      votes,
      voters: [...votes ? ["A"] : [], ...all.filter(([, is]) => is === "votes").map(([name]) => name)],
      troubles,
    } as unknown as StatusResult;
  };
  return new Health(
    { status: (_name: string, options: StatusOptions) => status(options) } as unknown as PaxosClient,
    "A",
  );
}

const statuses = (answers: readonly { status: number }[]) => answers.map(({ status }) => status);

Deno.test("health checks pass without waiting for a dead peer if a quorum responds", async () => {
  for (const C of ["votes", "waits", "is down"] as const) {
    const health = healthOf({ B: "votes", C });
    assertEquals(statuses(await Promise.all([health.healthz(), health.livez(), health.readyz(false)])), [
      ...[200, 200, 200],
    ]);
  }
});

Deno.test("non-voting peers do not count towards the health check's quorum", async () => {
  const health = healthOf({ B: "waits", C: "is down" }, [], 0);
  const [healthz, readyz] = await Promise.all([health.healthz(), health.readyz(false)]);
  assertEquals(statuses([healthz, readyz]), [503, 503]);
  assertEquals(healthz.body, "this node reaches no quorum: no answer from C, and no vote of B\n");
});

Deno.test("a node that reaches a quorum is not ready until it votes", async () => {
  const health = healthOf({ B: "votes", C: "votes" }, [{ about: "A", text: "node A has no vote yet" }], 0, false);
  const answer = await health.readyz(false);
  assertEquals([answer.status, answer.body], [503, "node A has no vote yet\n"]);
});

Deno.test("a local diagnostic fails /healthz but not /livez or /readyz", async () => {
  const health = healthOf({ B: "votes", C: "votes" }, [{ about: "A", text: "the disk is slow" }]);
  const answers = await Promise.all([health.healthz(), health.livez(), health.readyz(false)]);
  assertEquals(statuses(answers), [503, 200, 200]);
  assertEquals(answers[0]!.body, "the disk is slow\n");
  const stopping = await health.readyz(true);
  assert(stopping.status === 503, "a node that stops gets no more requests");
});

Deno.test("a stall fails /healthz and /readyz with its reason, but not /livez", async () => {
  const health = healthOf({ B: "votes", C: "votes" }, [{ about: "A", code: "stalled", text: "updates wait" }]);
  const answers = await Promise.all([health.healthz(), health.livez(), health.readyz(false)]);
  assertEquals(statuses(answers), [503, 200, 503]);
  assertEquals(answers[2]!.body, "updates wait\n");
});

/**
 * A node that is fetching changes until `transferMs`, on a fake clock. As on a real node, only a probe finds the peers'
 * votes.
 */
async function fetching(transferMs: number, voters = ["A", "B", "C"], onSleep = (_: { members: object[] }) => {}) {
  const healthy = await healthOf({ B: "votes", C: "votes" }).status();
  const seen = { nowMs: 0, probes: 0 };
  const members = [...healthy!.members];
  const clock = {
    now: () => seen.nowMs,
    sleep: (ms: number) => (onSleep({ members }), Promise.resolve(seen.nowMs += ms)),
  };
  const status = (_name: string, { reach }: StatusOptions) => {
    if (reach) seen.probes++;
    const transfer = seen.nowMs < transferMs ? {} : undefined;
    return Promise.resolve({ ...healthy, members: [...members], voters: reach ? voters : ["A"], transfer });
  };
  return { health: new Health({ status } as unknown as PaxosClient, "A", false, clock), seen };
}

Deno.test("a state transfer fails /healthz and /readyz only after 500 ms, and peers are probed once", async () => {
  for (const [transferMs, code, nowMs] of [[0, 200, 0], [100, 200, 100], [500, 200, 500], [501, 503, 500]] as const) {
    for (const check of ["healthz", "readyz"] as const) {
      const { health, seen } = await fetching(transferMs);
      assertEquals(
        [(await health[check](false)).status, seen],
        [code, { nowMs, probes: 1 }],
        `${check}, ${transferMs} ms`,
      );
    }
  }
});

Deno.test("a readiness probe counts a quorum of the members at its start, even if a transfer adds one", async () => {
  const { health } = await fetching(100, ["A", "B"], ({ members }) => {
    if (members.length === 3) members.push({ name: "D" });
  });
  assertEquals((await health.readyz(false)).status, 200);
});

Deno.test("a node without a quorum does not wait for its transfer", async () => {
  const { health, seen } = await fetching(100, ["A"]);
  assertEquals([(await health.readyz(false)).status, seen.nowMs], [503, 0]);
});

Deno.test("/readyz fails if the node begins to stop during the check", async () => {
  const { client } = healthOf({ B: "votes", C: "votes" });
  const monitoring = new Monitoring({ name: "A" } as MonitoringOptions, client, {} as Shares, null);
  const stopping = new AbortController();
  assertEquals((await monitoring.readiness(stopping.signal)).status, 200);
  const answer = monitoring.readiness(stopping.signal);
  stopping.abort();
  const { status, body } = await answer;
  assertEquals([status, body], [503, "the node is stopping\n"]);
});

Deno.test("a misconfigured peer does not fail this node's /healthz", async () => {
  const health = healthOf({ B: "votes", C: "votes" }, [{ about: "C", text: 'node C belongs to cluster "bank"' }]);
  assertEquals((await health.healthz()).status, 200);
});

Deno.test("without a quorum, /readyz passes only if the members that await their upgrade would give it one", async () => {
  const checks = async (size: number, ...toUpgrade: string[]) => {
    const [own, ...peers] = [..."ABCDE".slice(0, size)].map((name) => ({ name, memory: `${name}1`, answers: false }));
    const troubles = toUpgrade.map((about) => ({ code: "other_protocol", about, text: "another protocol" }));
    const status = { members: [own, ...peers], peers, votes: true, voters: ["A"], troubles, memory: "A1" };
    const health = new Health({ status: () => Promise.resolve(status) } as unknown as PaxosClient, "A");
    return statuses(await Promise.all([health.readyz(false), health.readyz(false, "serving"), health.healthz()]));
  };
  const ready = [200, 503, 503];
  const notReady = [503, 503, 503];
  assertEquals(await checks(3, "B"), ready);
  assertEquals(await checks(5, "B", "C"), ready);
  assertEquals(await checks(5, "B"), notReady);
  assertEquals(await checks(4, "B"), notReady, "half of the members are no quorum");
  assertEquals(await checks(3, "Z"), notReady, "Z is no longer a member");
  assertEquals(await checks(3, "A", "A"), notReady, "its peers have a later protocol");
});

Deno.test("a node that awaits the upgrade of its peers is ready only if it could serve their data", async () => {
  const awaitsB = { code: "other_protocol", about: "B", text: "another protocol" };
  const readyz = async (fields: object) => {
    const members = [..."ABCDE"].map((name) => ({ name, memory: `${name}1` }));
    const peers = [..."BCDE"].map((name) => ({ name, answers: name === "C" }));
    const status = { members, peers, votes: false, voters: [], troubles: [awaitsB], memory: "A1", ...fields };
    const health = new Health({ status: () => Promise.resolve(status) } as unknown as PaxosClient, "A");
    const { status: code, body } = await health.readyz(false);
    return `${code} ${body}`;
  };
  assertEquals(await readyz({}), "200 ok\n", "an upgraded peer counts too");
  assertEquals(await readyz({ machine: { version: 3, file: { version: 3 } } }), "200 ok\n");
  assertStringIncludes(await readyz({ memory: "A2" }), "503 node A does not have the cluster's state");
  for (const version of [1, 4]) {
    assertStringIncludes(await readyz({ machine: { version: 3, file: { version } } }), "503 node A has version");
  }
  const unfit = { code: "unfit_file", about: "A", text: "its build does not fit" };
  assertEquals(await readyz({ troubles: [awaitsB, unfit] }), "503 its build does not fit\n");
});

systemTest(
  "a node is ready but does not serve beside a member with an earlier protocol, until its upgrade",
  async () => {
    await using cluster = await HttpCluster.start({ config: { syncIntervalMs: 200 } });
    const { servers } = cluster;
    await Promise.all(["B", "C"].map((name) => servers.stop(name)));
    using undo = new DisposableStack();
    const socket = undo.adopt(openSocket({ hostname: "127.0.0.1", port: 0 }), (socket) => socket.close());
    const sendAsB = (fields: object) => {
      const text = JSON.stringify({
        cluster: "test",
        from: "B",
        ...fields,
        message: { type: "sync", instanceNumber: 0 },
      });
      const { host: hostname, port } = servers.nodes.A!;
      return socket.send(new TextEncoder().encode(text), { transport: "udp", hostname, port });
    };
    const checks = () =>
      Promise.all(["/readyz", "/serving", "/healthz"].map(async (path) => (await cluster.ask("GET", path))[0]));
    const toUpgrade = async () => {
      const { troubles }: StatusResult = JSON.parse((await cluster.ask("GET", "/status"))[2]);
      return troubles.filter(({ code }) => code === "other_protocol").map(({ about }) => about);
    };

    await sendAsB({ protocol: PROTOCOL_VERSION + 1, leaseMs: 0 });
    await until("A must be upgraded", async () => `${await toUpgrade()}` === "A");
    await until("A is not ready", async () => `${await checks()}` === "503,503,503");
    await sendAsB({ leaseWindowMs: 0 });
    await until("B must be upgraded", async () => `${await toUpgrade()}` === "B");
    assertEquals(await checks(), [200, 503, 503]);
    await servers.start("B", { config: { syncIntervalMs: 200 } });
    await until("A serves", async () => `${await checks()}` === "200,200,200");
    assertEquals(await toUpgrade(), []);
  },
);

/** Asserts that node A is still healthy after receiving what `send` sends. */
async function assertStaysHealthy(cluster: HttpCluster, send: () => Promise<unknown>): Promise<void> {
  const { traffic } = cluster.servers.running.get("A")!;
  const { received } = traffic;
  await send();
  // The health check uses the node's UDP socket too, so earlier datagrams have been processed when it returns.
  assertEquals((await cluster.ask("GET", "/healthz")).slice(0, 3), [200, null, "ok\n"]);
  assert(traffic.received > received);
  assertEquals(JSON.parse((await cluster.ask("GET", "/status", BEARER))[2]).troubles, []);
}

systemTest("malformed and foreign datagrams do not affect a node's health", async () => {
  await using cluster = await HttpCluster.start();
  const socket = openSocket({ hostname: "127.0.0.1", port: 0 });
  const { host, port } = cluster.servers.nodes.A!;
  const to = { transport: "udp", hostname: host, port } as const;
  const { snapshot } = cluster.servers.running.get("A")!.node.save();
  const sync = { type: "sync", instanceNumber: 0 } as const;
  const later = { type: "snapshot", instanceNumber: 9, snapshot: { ...snapshot, version: 99 }, lease: "none" } as const;
  const datagrams = [
    "GET / HTTP/1.1",
    encodePeerMessage(sync, { cluster: "bank", from: "B", leaseWindowMs: 0 }),
    encodePeerMessage(sync, { cluster: "test", from: "C", leaseWindowMs: 150 }),
    encodePeerMessage({ ...later, answers: null }, { cluster: "test", from: "Z", leaseWindowMs: 0 }),
  ];
  for (const text of datagrams) {
    await assertStaysHealthy(cluster, () => socket.send(new TextEncoder().encode(text), to));
  }
  socket.close();
});

systemTest("a client with a stale secret does not affect a node's health", async () => {
  const directory = Deno.makeTempDirSync();
  const [secretFile, old] = ["secret", "old"].map((name) => `${directory}/${name}`);
  for (const path of [secretFile!, old!]) Deno.writeTextFileSync(path, newSecret(), { mode: 0o600 });
  await using cluster = await HttpCluster.start({ config: { secretFile }, token: TOKEN });
  const { nodes } = cluster.servers;
  const client = await PaxosClient.open({ cluster: "test", nodes, secretFile: old! });
  await assertStaysHealthy(cluster, async () => assertEquals(await client.status("A", { timeoutMs: 100 }), null));
  client.close();
  Deno.removeSync(directory, { recursive: true });
});

systemTest("an outvoted node fails /healthz and /readyz, and answers reads from the other nodes", async () => {
  await using cluster = await HttpCluster.start({ config: { syncIntervalMs: 200 } });
  const { node } = cluster.servers.running.get("C")!;
  await until("a write succeeds", async () => (await cluster.ask("PUT", "/values/k", { body: "right" }))[0] === 200);
  await until("C has the value", () => node.state.store.read("k") === "right");
  await until("C is outvoted", async () => {
    // A snapshot may repair the state, and an instance that has a checksum already gets no second one.
    if (node.state.store.read("k") === "right") {
      node.state.restore(JSON.parse(JSON.stringify(node.state.save()).replaceAll('"right"', '"wrong"')));
      await cluster.ask("PUT", "/values/other", { body: "1" });
    }
    return node.isOutvoted;
  });
  const codes = (path: string) =>
    Promise.all([..."ABC"].map(async (name) => (await cluster.ask("GET", path, { name }))[0]));
  await until("only C is unhealthy", async () => `${await codes("/healthz")}` === "200,200,503");
  assertEquals([await codes("/readyz"), await codes("/livez")], [[200, 200, 503], [200, 200, 200]]);
  assertEquals((await cluster.ask("GET", "/values/k", { name: "C" }))[2], "right");
  assert((await cluster.ask("GET", "/values/k?local", { name: "C" }))[2] !== "wrong");
  assertEquals((await cluster.ask("PUT", "/values/k", { name: "C", body: "new" }))[0], 200);
});
