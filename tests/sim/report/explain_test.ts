import { compareProposalIds, formatProposalId } from "../../../src/paxos/instance/proposal_id.ts";
import { forcingPromise } from "../../../src/cli/explain/explanation.ts";
import type { Decision } from "../../../src/protocol/status_reports.ts";
import type { Entry } from "../../../src/store/entry.ts";
import { PlainNode } from "../../../src/mod.ts";
import { explainTrace } from "../../../src/sim/report/explain.ts";
import { Search } from "../../../src/sim/storms/search.ts";
import { traceStorm } from "../../../src/sim/report/trace.ts";
import { assert, assertEquals } from "../../assert.ts";
import { longTest } from "../../permissions.ts";

/** The decisions that the nodes recorded, by instance. */
const recorded = new Map<number, Decision[]>();

class RecordingNode extends PlainNode {
  override learn(entry: Entry): void {
    const { instanceNumber } = this;
    super.learn(entry);
    const record = this.replication.decisions.recall(instanceNumber);
    if (record !== null) recorded.set(instanceNumber, [...recorded.get(instanceNumber) ?? [], record]);
  }
}

function traceOf(seed: number): string[] {
  recorded.clear();
  const subject = { nodeClass: RecordingNode, stormMs: 8000 };
  const { genes } = new Search(subject).run(seed);
  recorded.clear();
  const lines: string[] = [];
  traceStorm(genes, subject, { seed, bug: null }, (line) => lines.push(line));
  return lines;
}

longTest("explainTrace agrees with the nodes' own record of each decision", () => {
  let compared = 0;
  let forced = 0;
  for (const seed of [0, 2, 3, 7, 11]) {
    const lines = traceOf(seed);
    for (const [instanceNumber, records] of recorded) {
      // A single-node cluster decides without sending anything.
      if (records[0]!.acceptedBy.length === 1) continue;
      const traced = explainTrace(lines, instanceNumber);
      assert(traced.kind === "decided", `seed ${seed}, instance ${instanceNumber}: ${traced.kind}`);
      const { decision: record, members } = traced;
      // A trace does not record the results of updates.
      const text = (records[0]!.description ?? records[0]!.text).replace(/ \(no effect: [^]*?\)(?=, |$)/g, "");
      assertEquals(
        [record.text, record.description],
        [records[0]!.text, text],
        `seed ${seed}, instance ${instanceNumber}`,
      );
      assert(2 * members.filter((name) => record.acceptedBy.includes(name)).length > members.length);
      // The trace sees the first quorum; a node may first hear of a later proposal of the same value.
      for (const mine of records) assert(compareProposalIds(record.proposalId, mine.proposalId) <= 0);
      const proposer = records.find(({ promises, proposalId }) =>
        promises !== null && formatProposalId(proposalId) === formatProposalId(record.proposalId)
      );
      if (proposer === undefined || record.promises === null) continue;
      compared++;
      const [seen, known] = [record, proposer].map(({ promises }) =>
        formatProposalId(forcingPromise(promises!)?.acceptedId ?? null)
      );
      assertEquals(seen, known, `seed ${seed}, instance ${instanceNumber}`);
      if (known !== "none") forced++;
    }
  }
  assert(compared > 30, `${compared} compared`);
  assert(forced > 0, "some values were forced");
});

Deno.test("explainTrace reports undecided instances and malformed traces", () => {
  const lines = traceOf(0);
  const decision = explainTrace(lines, 1_000_000);
  assert(decision.kind === "undecided" && decision.reached > 0);
  for (
    const [text, line, reason] of [
      ["", 1, "the file is empty"],
      ["nonsense", 1, "it is not a JSON object"],
      ["{}", 1, "it is not the head of a trace of version 1"],
      [`${lines[0]}\n[1]`, 2, "it is not a JSON object"],
    ] as const
  ) {
    assertEquals(explainTrace(text.split("\n"), 0), { kind: "damaged", line, reason });
  }
});
