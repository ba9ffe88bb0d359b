import { Reassembly } from "../../../src/node/flow/reassembly.ts";
import { Random } from "../../../src/machine/define/random.ts";
import { assert, assertEquals } from "../../assert.ts";
import { sampledTest } from "../../permissions.ts";
import { isChosen, SlowCluster } from "../../support/slow_cluster.ts";

const chunk = (id: string, length: number, offset: number, text: string) =>
  ({ type: "chunk", id, kind: "message", length, offset, text, sentAtMs: 0, tcp: false }) as const;

Deno.test("overlapping chunks in any order yield their text once", () => {
  for (let seed = 0; seed < 200; seed++) {
    const random = new Random(seed);
    const text = Array.from({ length: 1 + random.below(100) }, () => random.below(10)).join("");
    const chunks = [...text].map((_, at) => chunk("a", text.length, at, text.slice(at, at + 1 + random.below(9))));
    const reassembly = new Reassembly();
    assertEquals(random.shuffled(chunks).flatMap((one) => reassembly.add(one, 0).text ?? []), [text]);
  }
});

Deno.test("incomplete streams are dropped by number, size and age", () => {
  for (const [count, units, nowMs, upTo] of [[10, 1, 0, 1], [300, 1, 0, 0], [20, 1e6, 0, 0], [1, 1, 31_000, 0]]) {
    const reassembly = new Reassembly();
    reassembly.add(chunk("first", 2, 0, "x"), 0);
    for (let id = 0; id < count!; id++) reassembly.add(chunk(`${id}`, 2e6, 0, "x".repeat(units!)), nowMs!);
    assertEquals(reassembly.add(chunk("first", 2, 2, ""), nowMs!).upTo, upTo);
  }
});

sampledTest("a node survives damaged content and references in chunks", (scale) => {
  const cluster = new SlowCluster();
  const samples: string[] = [];
  const { isLost } = cluster;
  cluster.isLost = (from, to, message) => {
    const hasReference = message.type === "chunk" && message.text.includes("\v");
    if (hasReference) samples.push(message.text);
    return (to === "C" && hasReference && message.kind === "proposal") || isLost(from, to, message);
  };
  cluster.propose("A", "x".repeat(900_000), { key: "k" });
  cluster.run(6000);
  cluster.isLost = isLost;
  const types = samples.map((sample) => /"type":"(\w+)"/.exec(sample)![1]);
  assertEquals(new Set(types), new Set(["accept", "slice"]));
  const random = new Random(1);
  const odd = ["null", "-1", '""', "[]", "[[]]", '["x",1e9]', "{}", '{"toString":1}', "\v", '\v["x",0]\v'];
  for (let round = 0; round < scale(200, 1500); round++) {
    const text = random.pick(samples)
      .replace(/(?<=[:,[])(\d+|"[^"]*")(?=[,\]}])/g, (value) => random.chance(0.07) ? random.pick(odd) : value)
      .slice(random.pick([0, 0, 1]));
    const kind = random.pick(["message", "update"] as const);
    cluster.send("A", "C", { ...chunk(`${round}`, text.length, 0, text), kind });
    cluster.run(2);
  }
  const answers = cluster.propose("C", "y".repeat(100_000));
  assert(cluster.runUntil(() => isChosen(answers), 5000));
});
