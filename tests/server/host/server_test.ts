// Startup, shutdown and recovery of complete nodes on real sockets and files.
import { PlainNode } from "../../../src/mod.ts";
import { openSocket } from "../../../src/system/net/datagram_socket.ts";
import type { Machine } from "../../../src/system/storage/atomic_file.ts";
import { ConfigurationError, NetworkError, StateError } from "../../../src/system/platform/errors.ts";
import { REAL_HOST } from "../../../src/system/storage/state_store.ts";
import { assert, assertEquals, assertMatch, assertRejects, assertStringIncludes } from "../../assert.ts";
import { systemTest } from "../../permissions.ts";
import { Servers } from "../../support/servers.ts";
import { until } from "../../support/until.ts";

systemTest(
  "two of three initial members can choose a value, and a clean stop persists the last decision",
  async () => {
    await using servers = new Servers();
    await Promise.all(["A", "B"].map((name) => servers.start(name)));
    const client = await servers.client();
    // The first entry begins the change log, and a stop does not wait for its first segment.
    assertEquals((await client.propose("first", { node: "A" })).outcome, "chosen");
    const outcome = await client.propose("hello", { node: "A" });
    assert(outcome.outcome === "chosen");
    const { node } = servers.running.get("A")!;
    const { instanceNumber } = node;
    assertEquals(await servers.stop("A"), null);
    const again = await servers.start("A");
    assert(again.node.instanceNumber >= instanceNumber);
    assertEquals(again.node.state.store.read(""), "hello");
  },
);

systemTest(
  "every node in turn can lose its state file and is readmitted on a normal restart",
  async () => {
    await using servers = new Servers();
    await Promise.all(["A", "B", "C"].map((name) => servers.start(name)));
    const client = await servers.client();
    assertEquals((await client.propose("precious")).outcome, "chosen");
    await servers.admitted("A", "B", "C");
    for (const name of ["A", "B", "C"]) {
      const { storageId } = servers.running.get(name)!.node.membership.voter;
      await servers.stop(name);
      Deno.removeSync(servers.stateFile(name));
      const { node } = await servers.start(name);
      assert(node.membership.voter.storageId !== storageId);
      await servers.until(`${name} has a vote`, () => node.membership.voter.hasVote);
      assertEquals(node.state.store.read(""), "precious");
    }
    assertEquals((await client.propose("still here")).outcome, "chosen");
  },
);

systemTest("a removed member exits, and returns as a new member when started with join", async () => {
  await using servers = new Servers();
  await Promise.all(["A", "B", "C"].map((name) => servers.start(name)));
  await servers.admitted("A", "B", "C");
  const client = await servers.client();
  const { finished } = servers.running.get("C")!;
  assertEquals((await client.remove("C")).outcome, "chosen");
  assertEquals(await finished, null);
  const again = await client.remove("C");
  assertEquals(again.outcome === "not_chosen" && again.reason, "C is no member: the members are A, B");
  assertEquals(await (await servers.start("C")).finished, null, "its state says that it was removed");
  const { node } = await servers.start("C", { join: true });
  await servers.until("C has a vote", () => node.membership.voter.hasVote);
  // D is not an initial member.
  const { node: other } = await servers.start("D", { join: true });
  await servers.until("D has a vote", () => other.membership.voter.hasVote);
  assert((await client.status("D"))?.votes, "the client discovers D through the members");
  assertEquals(client.nodes, ["A", "B", "C", "D"]);
});

systemTest("a node started from a superseded state file exits with advice", async () => {
  await using servers = new Servers();
  await Promise.all(["A", "B", "C"].map((name) => servers.start(name)));
  await servers.admitted("A", "B", "C");
  await servers.stop("C");
  const old = Deno.readFileSync(servers.stateFile("C"));
  Deno.removeSync(servers.stateFile("C"));
  const { node } = await servers.start("C");
  await servers.until("the new C has a vote", () => node.membership.voter.hasVote);
  await servers.stop("C");
  Deno.writeFileSync(servers.stateFile("C"), old);
  const error = await (await servers.start("C")).finished;
  assert(error instanceof ConfigurationError);
  assertMatch(
    error.message,
    /^the state file of node C is an older copy: another one has had its place since instance \d+\. If other members have the data, move it away \(mv /,
  );
});

systemTest(
  "a node exits if its state file is deleted or replaced while it runs, and is readmitted on restart",
  async () => {
    await using servers = new Servers();
    await Promise.all(["A", "B", "C"].map((name) => servers.start(name)));
    await servers.admitted("A", "B", "C");
    const client = await servers.client();
    const path = servers.stateFile("C");
    const backup = Deno.readFileSync(path);
    for (
      const [injectFault, message] of [
        [() => Deno.removeSync(path), "is gone: it was deleted, or its disk was unmounted"],
        [() => Deno.writeFileSync(path, backup), "was replaced while the node was running"],
      ] as const
    ) {
      const { finished, node: { membership: { voter: { storageId } } } } = servers.running.get("C")!;
      assertEquals((await client.propose("x")).outcome, "chosen");
      injectFault();
      const error = await finished;
      assert(error instanceof StateError);
      assertStringIncludes(error.message, message);
      if (message.includes("replaced")) Deno.removeSync(path);
      const { node } = await servers.start("C");
      assert(node.membership.voter.storageId !== storageId);
      await servers.until("C has a vote", () => node.membership.voter.hasVote);
    }
  },
);

/** Returns a file system that fails with ENOSPC whenever `isFull` returns true. */
function hostWithFullDisk(isFull: () => boolean): Machine {
  const failing = <T extends object>(target: T): T =>
    new Proxy(target, {
      get(_, name) {
        const member = Reflect.get(target, name);
        if (typeof member !== "function") return member;
        return (...args: unknown[]) => {
          if (isFull() && /^(open|write|sync)/.test(String(name))) {
            throw Object.assign(new Error("No space left on device (os error 28)"), { code: "ENOSPC" });
          }
          const result = member.apply(target, args);
          return name === "openSync" ? failing(result) : result;
        };
      },
    });
  return { ...REAL_HOST, files: failing(REAL_HOST.files) };
}

systemTest(
  "a node exits with ENOSPC on a full disk and restarts from its last save",
  async () => {
    await using servers = new Servers();
    let isFull = false;
    const c = await servers.start("C", { machine: hostWithFullDisk(() => isFull) });
    await Promise.all(["A", "B"].map((name) => servers.start(name)));
    await servers.admitted("A", "B", "C");
    const { promisedId } = c.node.paxos.acceptor;
    isFull = true;
    const client = await servers.client();
    assertEquals((await client.propose("x")).outcome, "chosen");
    const error = await c.finished;
    assert(error instanceof StateError);
    assertStringIncludes(
      error.message,
      "ENOSPC, No space left on device. Free space on that disk, then start the node",
    );
    const again = await servers.start("C");
    assertEquals(again.node.paxos.acceptor.promisedId, promisedId, "it resumes from the last save");
  },
);

systemTest(
  "a node stops even while a client request is pending",
  async () => {
    await using servers = new Servers();
    await servers.start("A");
    const client = await servers.client();
    // One node of three is not a quorum, so the request stays pending.
    const outcome = client.propose("x", { node: "A", timeoutMs: 1000 });
    assertEquals((await client.status("A"))?.votes, false);
    assertEquals(await servers.stop("A"), null);
    assertEquals((await outcome).outcome, "unknown");
  },
);

systemTest(
  "a node refuses to start if its state file or port is in use, or if it would be exposed without a secret (S7)",
  async () => {
    await using servers = new Servers();
    await servers.start("A");
    await assertRejects(() => servers.start("A"), StateError, "This node is already running: another process holds");
    const taken = { nodes: { ...servers.nodes, B: { ...servers.nodes.A, host: "localhost" } } };
    await assertRejects(() => servers.start("B", { config: taken }), NetworkError, "Another process listens there");
    const exposed = { nodes: { ...servers.nodes, B: { host: "192.0.2.7", port: 9 } } };
    const expected = "Node B is at 192.0.2.7:9, which other hosts can reach, but messages are not authenticated";
    await assertRejects(() => servers.start("B", { config: exposed }), ConfigurationError, expected);
  },
);

systemTest(
  "master mode can be enabled and disabled by rolling restart, with writes after each step (L10)",
  async () => {
    await using servers = new Servers();
    const names = ["A", "B", "C"];
    for (const name of names) await servers.start(name);
    await servers.admitted(...names);
    const client = await servers.client();
    const masters = () => [...servers.running].filter(([, { node }]) => node.isMaster).map(([name]) => name);
    assertEquals((await client.propose("0")).outcome, "chosen");
    assertEquals(masters(), []);
    for (const master of [true, false]) {
      for (const name of names) {
        await servers.stop(name);
        const { node } = await servers.start(name, { master });
        await servers.until(`node ${name} votes`, () => node.membership.voter.hasVote);
        assertEquals((await client.propose(`${name} ${master}`)).outcome, "chosen");
        const read = await client.get();
        assertEquals("value" in read && read.value, `${name} ${master}`);
      }
      if (master) await servers.until("there is a master", () => masters().length === 1);
    }
    assertEquals(masters(), []);
    assertEquals(servers.events.flatMap(([, event]) => event.kind === "trouble" ? event.text : []), []);
  },
);

systemTest("a node with another lease window is admitted and reports no trouble", async () => {
  await using servers = new Servers();
  await Promise.all(["A", "B", "C"].map((name) => servers.start(name, { master: true })));
  await servers.admitted("A", "B", "C");
  const other = await servers.start("D", { master: true, join: true, config: { leaseWindowMs: 3000 } });
  await servers.until("D is a member", () => other.node.membership.voter.isMember);
  assertEquals(servers.events.filter(([, event]) => event.kind === "trouble" && /has leases/.test(event.text)), []);
});

systemTest("a node that stops while it sends has released its port when it has finished", async () => {
  await using servers = new Servers();
  for (let count = 0; count < 5; count++) {
    await servers.start("A");
    assertEquals(await servers.stop("A"), null);
  }
});

systemTest("a master transfers its lease before it stops", async () => {
  await using servers = new Servers("stopping");
  for (const name of ["A", "B", "C"]) await servers.start(name, { master: true });
  await servers.admitted("A", "B", "C");
  const masters = () => [...servers.running].filter(([, { node }]) => node.isMaster).map(([name]) => name);
  await servers.until("there is a master", () => masters().length === 1);
  const master = masters()[0]!;
  await servers.until(`node ${master} knows the others`, () => {
    const { peers, membership: { heartbeats } } = servers.running.get(master)!.node;
    return peers.every((name) => heartbeats.of(name) !== null);
  });
  assertEquals(await servers.stop(master), null);
  const seen = servers.events.filter(([name]) => name === master).map(([, event]) => event);
  const holders = seen.flatMap((event) => event.kind === "lease" && event.change === "granted" ? event.holder : []);
  assert(holders.at(-1) !== master, `it was still master: ${holders}`);
});

systemTest("a busy leader announces its last decision before it stops", async () => {
  await using servers = new Servers();
  const [a, b] = await Promise.all(["A", "B", "C"].map((name) => servers.start(name)));
  await servers.admitted("A", "B", "C");
  const client = await servers.client();
  // Only a leader that skips phase 1 keeps the votes to itself.
  for (let count = 0; !a!.node.promisedEarlier || !Object(a!.node).isUnderLoad(); count++) {
    assert(count < 200, "A never skips phase 1");
    await client.propose("load", { node: "A" });
  }
  const write = client.propose("last", { node: "A", timeoutMs: 1000 });
  await servers.until("A has learned the write", () => a!.node.state.store.read("") === "last");
  const { decidedId } = a!.node;
  await servers.stop("A");
  await servers.until("B has learned it", () => b!.node.state.store.read("") === "last");
  assertEquals(b!.node.decidedId, decidedId, "no other node had to finish the instance");
  await write;
});

systemTest(
  "a server sets keepsLeader unless every host is loopback, and always sets followersCountVotes",
  async () => {
    for (const [host, keepsLeader] of [["127.0.0.1", false], ["localhost", false], ["b.example", true]] as const) {
      await using servers = new Servers();
      const nodes = { ...servers.nodes, B: { ...servers.nodes.B, host } };
      const { node } = await servers.start("A", { config: { nodes }, lookup: () => Promise.resolve(["127.0.0.1"]) });
      assertEquals([node.settings.keepsLeader, node.settings.followersCountVotes], [keepsLeader, true], host);
    }
  },
);

systemTest("a server tells its peers how long its saves take", async () => {
  await using servers = new Servers();
  const [, b] = await Promise.all(["A", "B"].map((name) => servers.start(name)));
  const client = await servers.client();
  for (let count = 0; count < 5; count++) await client.propose("x", { node: "A" });
  await until("B knows the time", () => b!.node.membership.heartbeats.of("A")?.saveMs !== undefined);
});

systemTest("a node that fails in its first step leaves no timer behind", async () => {
  await using servers = new Servers();
  class Failing extends PlainNode {
    override start(): void {
      super.start();
      throw new Error("planted");
    }
  }
  const { finished } = await servers.start("A", { nodeClass: Failing });
  assertStringIncludes(String(await finished), "planted");
}, { sanitizeOps: true });

systemTest("empty nodes create no cluster beside a member with another protocol, until its upgrade", async () => {
  await using servers = new Servers();
  using undo = new DisposableStack();
  const socket = undo.adopt(openSocket({ hostname: "127.0.0.1", port: 0 }), (socket) => socket.close());
  const sync = { cluster: servers.cluster, from: "A", leaseWindowMs: 0, message: { type: "sync", instanceNumber: 3 } };
  const config = { foundingMs: 1000 };
  const [b, c] = await Promise.all([servers.start("B", { config }), servers.start("C", { config })]);
  for (const { host: hostname, port } of [servers.nodes.B!, servers.nodes.C!]) {
    await socket.send(new TextEncoder().encode(JSON.stringify(sync)), { transport: "udp", hostname, port });
  }
  await until("both have heard A", () => [b, c].every(({ node }) => node.options.hasHeardOtherProtocol!()));
  const client = await servers.client();
  assert((await client.propose("x", { timeoutMs: 2500 })).outcome !== "chosen");
  assertEquals([b.node.membership.voter.hasVote, b.node.instanceNumber], [false, 0]);
  const { next } = (await client.status("B"))!.troubles.find(({ code }) => code === "other_protocol")!;
  assertStringIncludes(next!, "upgrade no other node yet: check the state directory of node B");

  await servers.start("A", { config });
  await servers.admitted("A", "B", "C");
});
