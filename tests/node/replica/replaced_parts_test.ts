import { PlainNode } from "../../../src/mod.ts";
import { assertEquals } from "../../assert.ts";
import { VirtualCluster } from "../../support/virtual_cluster.ts";

/** Returns a view that forwards every named member, and no symbol. */
function viewOf(node: PlainNode): object {
  return new Proxy({}, {
    get(own, key) {
      const member = Reflect.get(typeof key === "symbol" ? own : node, key);
      return typeof member === "function" ? member.bind(node) : member;
    },
  });
}

for (const field of ["reads", "health", "heartbeats", "polls", "upgrade"] as const) {
  Deno.test(`a subclass can build its ${field} on its own view of the node`, () => {
    class Mine extends PlainNode {
      constructor(options: PlainNode["options"]) {
        super(options);
        Reflect.set(this, field, Reflect.construct(this[field].constructor, [viewOf(this)]));
      }
    }
    const cluster = new VirtualCluster({ nodeClass: Mine, founded: false });
    for (const name of "ABC") cluster.start(name);
    cluster.run(5000);
    const answers = [cluster.get("B"), cluster.request("A", { operation: "status", requestId: "+s", reach: true })];
    cluster.run(1000);
    assertEquals(answers.map(([answer]) => answer?.result), ["value", "status"]);
    const { firstQuota, identity, heartbeats } = cluster.node("A");
    assertEquals([firstQuota, identity.succession].map((part) => Reflect.get(part, "heartbeats") === heartbeats), [
      true,
      true,
    ]);
  });
}
