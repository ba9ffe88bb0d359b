import { decodeDatagram } from "../../src/protocol/wire/datagram.ts";
import { assert, assertEquals, assertMatch } from "../assert.ts";
import { longTest, systemTest } from "../permissions.ts";
import { fuzzCodec } from "./codec.ts";
import { fuzzNode } from "./live_node.ts";

const SEED = 1;

systemTest(
  "the codec never throws on 5,000 fuzzed datagrams, and the valid ones round-trip",
  () => {
    const { violations, valid } = fuzzCodec(SEED, 5_000);
    assertEquals(violations, []);
    assert(valid > 500, `only ${valid} datagrams were valid`);
  },
);

systemTest("the fuzzer detects a codec that throws or fails to round-trip", () => {
  const throwing = fuzzCodec(SEED, 10_000, (text) => {
    const decoded = decodeDatagram(text);
    if (decoded.kind === "bad" && decoded.reason === "it is not JSON") throw new TypeError("planted");
    return decoded;
  });
  assertMatch(throwing.violations[0] ?? "", /TypeError: planted/);
  let reads = 0;
  const losing = fuzzCodec(SEED, 10_000, (text) => {
    const decoded = decodeDatagram(text);
    return decoded.kind === "peer" ? { ...decoded, leaseWindowMs: reads++ } : decoded;
  });
  assertMatch(losing.violations[0] ?? "", /does not round-trip/);
});

longTest(
  "a node with a secret neither answers unauthenticated datagrams nor changes its state",
  async () => {
    const { violations, datagrams } = await fuzzNode(SEED, 2000, true);
    assertEquals([violations, datagrams], [[], 2000]);
  },
);

longTest("a node without a secret survives fuzzed datagrams and never lowers its promise", async () => {
  const { violations, datagrams, answers } = await fuzzNode(SEED, 2000, false);
  assertEquals([violations, datagrams], [[], 2000]);
  assert(answers > 0, "the node answered no client request");
});
