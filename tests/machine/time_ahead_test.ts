import { noticesOf } from "../../src/client/diagnosis/findings.ts";
import { collection, machine } from "../../src/machine/machine.ts";
import { nodeFindings } from "../../src/server/http/findings.ts";
import { assertEquals, assertMatch } from "../assert.ts";
import { MachineCluster, MODES, NAMES, START_MS } from "./machine_cluster.ts";

const HOUR_MS = 3_600_000;

const Stamps = machine({
  name: "stamps",
  collections: { stamps: collection<string, number>() },
  commands: { stamp: ({ stamps }, _: void, { now }) => stamps.set("last", now) },
});

function notices({ nodes }: MachineCluster): string[] {
  return noticesOf(nodes.map(({ name, execution: { health } }) => ({ name, status: health.status(null) }))).map((
    { text },
  ) => text);
}

for (const [mode, nodeClass] of Object.entries(MODES)) {
  /** Runs one command while two clocks are ahead, and then corrects them. */
  const afterCorrection = (byMs: number): MachineCluster => {
    const cluster = new MachineCluster(Stamps, { nodeClass, wallMs: (name) => START_MS + (name === "C" ? 0 : byMs) });
    cluster.command("stamp");
    byMs = 0;
    cluster.run(5000);
    return cluster;
  };

  Deno.test(`a cluster time that is ahead is one notice with its size, duration and effect, ${mode}`, () => {
    const cluster = afterCorrection(8 * HOUR_MS);
    cluster.run(100_000);
    const [text, ...others] = notices(cluster);
    assertMatch(text!, /is 8 hours ahead .* about 7 days.* timer .* 8 hours early.* 5 % longer/);
    assertEquals(others, []);
    const findings = nodeFindings("A", cluster.node("A").execution.health.status(null));
    assertEquals(findings.find(({ code }) => code === "time_ahead")?.level, "notice");
    assertEquals(cluster.logged("8 hours ahead").length, 3);
  });

  Deno.test(`the notice outlasts a restart of an idle cluster, and ends as the clocks catch up, ${mode}`, () => {
    const cluster = afterCorrection(20_000);
    cluster.restart(NAMES);
    cluster.run(100_000);
    assertMatch(notices(cluster).join(), /is 10 seconds ahead .* about 3 minutes/);
    cluster.run(200_000);
    assertEquals(notices(cluster), []);
  });

  Deno.test(`one clock that is behind raises no notice, even while another node is down, ${mode}`, () => {
    const wallMs = (name: string) => START_MS - (name === "B" ? HOUR_MS : 0);
    const cluster = new MachineCluster(Stamps, { nodeClass, wallMs });
    cluster.command("stamp");
    for (const name of ["C", "A"]) {
      assertEquals(notices(cluster), []);
      cluster.crash(name);
      cluster.run(20_000);
    }
    assertEquals([...notices(cluster), ...cluster.logged("ahead of the members' clocks")], []);
  });
}
