// Between a lost step and the node's exit, its store may hold the changes of a command that was never chosen.
import type { PaxosClient } from "../../../src/client/client.ts";
import { PriorState } from "../../../src/server/consul/prior_state.ts";
import type { Access } from "../../../src/server/http/access/access.ts";
import { EventFeed } from "../../../src/server/http/event_feed.ts";
import { Monitoring } from "../../../src/server/http/monitoring.ts";
import { defaultValueOf, hasCopy, hasHistoryOf, type ServerView } from "../../../src/server/http/node_view.ts";
import type { HttpRequest } from "../../../src/server/http/requests.ts";
import { createShares } from "../../../src/server/http/shares.ts";
import { assertEquals, assertThrows } from "../../assert.ts";
import { VirtualCluster } from "../../support/virtual_cluster.ts";

function withValue() {
  const cluster = new VirtualCluster();
  cluster.run(5000);
  cluster.propose("A", "chosen");
  cluster.run(1000);
  const node = cluster.node("A");
  const loseStep = () => node.state.stepStatus = "running";
  return { observed: { node } as ServerView, loseStep };
}

Deno.test("/status shows no value after a step of the node was interrupted", () => {
  const { observed, loseStep } = withValue();
  assertEquals(defaultValueOf(observed)?.value, "chosen");
  loseStep();
  assertEquals(defaultValueOf(observed), null);
});

Deno.test("/events is refused after an interrupted step, and the refused reader holds no slot", () => {
  const { observed, loseStep } = withValue();
  const shares = createShares("A", { add() {} });
  const feed = new EventFeed("A");
  const monitoring = new Monitoring({ name: "A", observed, feed }, {} as PaxosClient, shares, null);
  const access = { may: () => true, read() {}, onRevoked: () => () => {} } as unknown as Access;
  const open = () => monitoring.events(access, { method: "GET", user: "reader" } as HttpRequest);
  try {
    assertEquals([open().status, shares.event_readers.used], [200, 1]);
    loseStep();
    assertThrows(open, Error, "the node is stopping");
    assertEquals(shares.event_readers.used, 1);
  } finally {
    feed.close();
  }
});

Deno.test("no route reads the node's own store after an interrupted step", () => {
  const cluster = new VirtualCluster();
  cluster.run(5000);
  const node = cluster.node("A");
  const uses = () => [
    hasCopy(node),
    hasHistoryOf(node, node.state.clusterId),
    PriorState.fromCopy({ node, client: {} } as never, [{ verb: "get", key: "a" }] as never) !== null,
  ];
  assertEquals(uses(), [true, true, true]);
  node.state.stepStatus = "running";
  assertEquals(uses(), [false, false, false]);
});
