import type { StatusOptions, StatusResult } from "../../src/client/client.ts";
import type { Diagnostic } from "../../src/node/diagnostic.ts";
import { Health } from "../../src/http/health.ts";
import { PaxosClient } from "../../src/client/client.ts";
import { openSocket } from "../../src/net/datagram_socket.ts";
import { newSecret } from "../../src/security/secret.ts";
import { encodePeerMessage } from "../../src/wire/datagram.ts";
import { assert, assertEquals } from "../assert.ts";
import { systemTest } from "../permissions.ts";
import { HttpCluster } from "./service.ts";

type Peer = "votes" | "waits" | "is down";

/** Node A of a cluster of three. */
function healthOf(
  peers: Readonly<Record<"B" | "C", Peer>>,
  troubles: readonly Pick<Diagnostic, "about" | "text">[] = [],
  patienceMs = Infinity,
): Health {
  const all = Object.entries(peers);
  const status = async ({ reach = false }: StatusOptions = {}) => {
    const isDown = all.some(([, is]) => is === "is down");
    // The node waits for an answer of the peer that is down.
    if (reach && isDown) await (patienceMs === Infinity ? new Promise(() => {}) : null);
    return {
      members: ["A", "B", "C"].map((name) => ({ name })),
      peers: all.map(([name, is]) => ({ name, answers: reach ? is !== "is down" : null })),
      voters: ["A", ...all.filter(([, is]) => is === "votes").map(([name]) => name)],
      troubles,
    } as unknown as StatusResult;
  };
  return new Health(
    { status: (_name: string, options: StatusOptions) => status(options) } as unknown as PaxosClient,
    "A",
  );
}

const statuses = (answers: readonly Response[]) => answers.map(({ status }) => status);

Deno.test("a node is well without waiting for a peer that is down, as long as the others make a quorum", async () => {
  for (const C of ["votes", "waits", "is down"] as const) {
    const health = healthOf({ B: "votes", C });
    assertEquals(statuses(await Promise.all([health.healthz(), health.livez(), health.readyz(false)])), [
      ...[200, 200, 200],
    ]);
  }
});

Deno.test("peers that answer without a vote make no quorum", async () => {
  const health = healthOf({ B: "waits", C: "is down" }, [], 0);
  const [healthz, readyz] = await Promise.all([health.healthz(), health.readyz(false)]);
  assertEquals(statuses([healthz, readyz]), [503, 503]);
  assertEquals(await healthz.text(), "this node reaches no quorum: no answer from C, and no vote of B\n");
});

Deno.test("trouble is no reason to restart a node, nor to send it no requests", async () => {
  const health = healthOf({ B: "votes", C: "votes" }, [{ about: "A", text: "the disk is slow" }]);
  const answers = await Promise.all([health.healthz(), health.livez(), health.readyz(false)]);
  assertEquals(statuses(answers), [503, 200, 200]);
  assertEquals(await answers[0]!.text(), "the disk is slow\n");
  const stopping = await health.readyz(true);
  assert(stopping.status === 503, "a node that stops gets no more requests");
});

Deno.test("a peer with another configuration makes this node as little unwell as a peer that is down", async () => {
  const health = healthOf({ B: "votes", C: "votes" }, [{ about: "C", text: 'node C belongs to cluster "bank"' }]);
  assertEquals((await health.healthz()).status, 200);
});

/** Checks that node A has received something more, and is still well. */
async function staysWell(cluster: HttpCluster, send: () => Promise<unknown>): Promise<void> {
  const { traffic } = cluster.servers.running.get("A")!;
  const { received } = traffic;
  await send();
  // Its own questions take datagrams, too, so what was sent before them has arrived.
  assertEquals((await cluster.ask("GET", "/healthz")).slice(0, 3), [200, null, "ok\n"]);
  assert(traffic.received > received);
  assertEquals(JSON.parse((await cluster.ask("GET", "/status"))[2]).troubles, []);
}

systemTest("datagrams of strangers change nothing about the health of a node", async () => {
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
    await staysWell(cluster, () => socket.send(new TextEncoder().encode(text), to));
  }
  socket.close();
});

systemTest("a client with an old secret changes nothing about the health of a node", async () => {
  const directory = Deno.makeTempDirSync();
  const [secretFile, old] = ["secret", "old"].map((name) => `${directory}/${name}`);
  for (const path of [secretFile!, old!]) Deno.writeTextFileSync(path, newSecret(), { mode: 0o600 });
  await using cluster = await HttpCluster.start({ config: { secretFile } });
  const { nodes } = cluster.servers;
  const client = await PaxosClient.open({ cluster: "test", nodes, secretFile: old! });
  await staysWell(cluster, async () => assertEquals(await client.status("A", { timeoutMs: 100 }), null));
  client.close();
  Deno.removeSync(directory, { recursive: true });
});
