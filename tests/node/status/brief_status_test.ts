import { PACKET_BYTES } from "../../../src/node/flow/link.ts";
import { BRIEF_ID, hasQuorum } from "../../../src/protocol/requests.ts";
import { assert, assertEquals } from "../../assert.ts";
import { VirtualCluster } from "../../support/virtual_cluster.ts";

Deno.test("each brief status response of a large cluster fits in a packet, and together they name all members", () => {
  const nodes = [..."0123456"].map((digit) => `a-member-with-a-rather-long-name-${digit}`);
  const cluster = new VirtualCluster({ nodes });
  const survey = (number: number) => {
    const requestId = BRIEF_ID + String(number).padStart(36);
    const answers = cluster.request(nodes[0]!, { operation: "status", reach: true, requestId });
    cluster.runUntil(() => answers.length > 0);
    assert(answers[0]?.result === "status");
    assert(JSON.stringify(answers[0]).length < PACKET_BYTES);
    return answers[0];
  };
  const found = nodes.map((_, number) => survey(number));
  assert(found.every(hasQuorum));
  assertEquals(new Set(found.flatMap(({ members }) => members.map(({ name }) => name))), new Set(nodes));
  cluster.isolate(nodes[0]!);
  cluster.run(4000);
  assert(!hasQuorum(survey(7)));
});
