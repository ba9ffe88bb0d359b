import { decodeDatagram } from "../../src/wire/datagram.ts";
import { assert, assertEquals, assertMatch } from "../assert.ts";
import { systemTest } from "../permissions.ts";
import { fuzzCodec } from "./codec.ts";
import { fuzzNode } from "./live_node.ts";

const SEED = 1;

systemTest(
  "20,000 datagrams, real ones and what mutation makes of them, neither throw nor change when they are written again",
  () => {
    const { violations, understood } = fuzzCodec(SEED, 20_000);
    assertEquals(violations, []);
    assert(understood > 2_000, `${understood} were understood`);
  },
);

systemTest("a codec that throws or that loses something is found out", () => {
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
  assertMatch(losing.violations[0] ?? "", /not read back as written/);
});

systemTest(
  "a node with a secret gives a stranger no answer, and nothing that a stranger sends changes its state",
  async () => {
    const { violations, datagrams } = await fuzzNode(SEED, 2000, true);
    assertEquals([violations, datagrams], [[], 2000]);
  },
);

systemTest("a node without a secret lives through what anybody sends, and its promise never falls", async () => {
  const { violations, datagrams, answers } = await fuzzNode(SEED, 2000, false);
  assertEquals([violations, datagrams], [[], 2000]);
  assert(answers > 0, "its clients are answered");
});
