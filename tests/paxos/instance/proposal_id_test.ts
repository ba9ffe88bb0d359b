import { compareProposalIds, formatProposalId, sameProposalId } from "../../../src/paxos/instance/proposal_id.ts";
import { assertEquals, assertNotEquals } from "../../assert.ts";
import { id } from "./ids.ts";

Deno.test("proposal IDs are ordered by number first, then by node, and null is below all", () => {
  const ascending = [null, id("0.A"), id("1.A"), id("1.B"), id("2.A"), id("9.B"), id("10.A"), id("10.AA"), id("10.B")];
  for (const [i, a] of ascending.entries()) {
    for (const [j, b] of ascending.entries()) {
      assertEquals(
        Math.sign(compareProposalIds(a, b)),
        Math.sign(i - j),
        `${formatProposalId(a)} ${formatProposalId(b)}`,
      );
      assertEquals(sameProposalId(a, b), i === j);
    }
  }
});

Deno.test("distinct proposal IDs format to distinct strings", () => {
  assertEquals(formatProposalId(id("5.B")), "5.B");
  assertEquals(formatProposalId(null), "none");
  assertNotEquals(formatProposalId({ number: 1, node: "1.A" }), formatProposalId({ number: 11, node: "A" }));
  assertNotEquals(formatProposalId({ number: 1, node: ".A" }), formatProposalId({ number: 1, node: "A" }));
});
