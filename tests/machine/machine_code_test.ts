// Nodes whose builds differ under one version of a machine, and the time that its queries see.
import { machine } from "../../src/machine/machine.ts";
import { assert, assertEquals } from "../assert.ts";
import { MachineCluster, START_MS } from "./machine_cluster.ts";

const EMPTY = { name: "bank", collections: {}, commands: {} };

/** Returns the codes of the nodes' notices when the command of one node has another body. */
function noticesWith(body: string, otherBody: string): unknown[] {
  const machineWith = (body: string) => machine({ ...EMPTY, commands: { f: Function("a", body) as () => void } });
  const cluster = new MachineCluster(machineWith(body), {}, { sourceHash: 0 });
  cluster.Machine = machineWith(otherBody);
  cluster.restart(["B"], { sourceHash: 0 });
  return cluster.nodes.flatMap(({ execution: { health } }) => health.status(null).refusals ?? []).map(({ code }) =>
    code
  );
}

Deno.test("a node with an edited command is reported before any command runs", () => {
  assertEquals(noticesWith("return 1", "return 2"), ["other_file"]);
});

Deno.test("comments and the braces that a formatter adds are no difference", () => {
  assertEquals(noticesWith("if(a)return 'x'", '// Why.\nif (a) {\n  return "x";\n}'), []);
});

Deno.test("a query sees time pass in an idle cluster", () => {
  const cluster = new MachineCluster(machine({ ...EMPTY, queries: { now: (_, _none, { now }) => now } }));
  cluster.run(5000);
  const askedAt = START_MS + cluster.nowMs;
  const answers = cluster.get("A", { key: '[ "now" ]' });
  cluster.run(100);
  assert(answers[0]?.result === "value" && Math.abs(Number(answers[0].value) - askedAt) < 10, JSON.stringify(answers));
});
