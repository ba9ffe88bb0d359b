// What a node prints by default while clients check its status.
import { MasterNode, PlainNode } from "../../../src/mod.ts";
import { assertEquals } from "../../assert.ts";
import type { VirtualCluster } from "../../support/virtual_cluster.ts";
import { assertShows, loggedCluster } from "./logged_cluster.ts";

function askStatus(cluster: VirtualCluster, name: string, requestId = `+${name} ${cluster.nowMs}`): void {
  cluster.request(name, { operation: "status", reach: true, requestId });
}

const isPoll = (line: string): boolean => / poll$/.test(line);

Deno.test("a node prints nothing for a status request while a peer is down, unless it is verbose", () => {
  for (const [nodeClass, verbose] of [[PlainNode, false], [MasterNode, false], [PlainNode, true]] as const) {
    const { cluster, take, clear } = loggedCluster(nodeClass, { verbose });
    const [asked = "A"] = cluster.masters;
    cluster.crash(asked === "C" ? "B" : "C");
    clear();
    askStatus(cluster, asked);
    cluster.run(1000);
    if (verbose) {
      assertShows(take(asked), ["<- client status ...", "-> C position_request ...", "-> client status ..."]);
    } else assertEquals(take(asked), []);
  }
});

Deno.test("a read shows its poll while a repeated status request is waiting", () => {
  const { cluster, take, clear } = loggedCluster();
  cluster.crash("C");
  clear();
  for (let copy = 0; copy < 2; copy++) askStatus(cluster, "A", "+same");
  cluster.get("A");
  cluster.run(1000);
  const lines = take("A");
  assertShows(lines, ["<- client request to get ...", "-> B poll", "<- B poll answer: ...", "-> client value none"]);
  assertEquals(lines.filter(isPoll), ["-> B poll", "-> C poll"]);
});

Deno.test("a peer prints no poll for a status, and the poll of every read", () => {
  const { cluster, take, clear } = loggedCluster();
  clear();
  for (let round = 0; round < 5; round++) {
    askStatus(cluster, "A");
    cluster.run(100);
    assertEquals(take("B"), []);
    cluster.get("A");
    cluster.run(100);
    assertShows(take("B"), ["<- A poll", "-> A poll answer: ..."]);
  }
});

Deno.test("a node without a quorum prints each poll once, and not the HTTP service's test for a quorum", () => {
  const { cluster, take, clear } = loggedCluster();
  for (const name of "BC") cluster.crash(name);
  clear();
  const read = { operation: "list", key: "", prefix: false, keysOnly: true, local: false, timeoutMs: 3000 } as const;
  cluster.request("A", { ...read, requestId: "+probe" });
  cluster.run(4000);
  assertEquals(take("A").filter((line) => /poll|client/.test(line)), ["-> B poll", "-> C poll"]);
});

Deno.test("a request that a client repeats is printed once until it is answered, and so is its redirection", () => {
  const { cluster, take, clear } = loggedCluster(MasterNode);
  const [master = "A"] = cluster.masters;
  const follower = master === "A" ? "B" : "A";
  clear();
  const update = { session: [0, "retrying", 1], value: "x" } as const;
  for (let copy = 0; copy < 3; copy++) {
    cluster.request(follower, { operation: "propose", update, timeoutMs: 1000, requestId: `+${copy}` });
    cluster.get(master);
    cluster.run(100);
  }
  const calls = (name: string) => take(name).filter((line) => line.includes("client"));
  assertEquals(calls(follower), ['<- client request to set "x"', `-> client redirected to ${master}`]);
  assertEquals(calls(master).length, 6, "each of the answered reads is printed");
});
