import { Drill, type Driver } from "../../../src/sim/drills/drill.ts";
import { assertEquals } from "../../assert.ts";

Deno.test("a drill retries its first node if the master has exited, but waits if the master is only silent", () => {
  for (const [master, expected] of [[null, ["chosen", "ABA"]], [{}, [undefined, "AB"]]]) {
    const hosts = new Map([["A", { node: {} }], ["B", { node: master }]]);
    const chain = { latest: { snapshot: { members: { members: [] } } } };
    const world = { nowMs: 0, violation: null, hosts, options: { clusters: { liveChain: chain } } };
    const answers = [{ result: "redirected", master: "B" }, { result: "proposed", outcome: "chosen" }];
    let asked = "";
    const drill: Drill = new Drill({
      world,
      step({ node, request: { requestId } }: { node: string; request: { requestId: string } }) {
        asked += node;
        const responses = node === "A" ? [{ ...answers.shift(), requestId }] : [];
        drill.observe({ content: { kind: "responses", responses } } as never);
      },
      runUntil: (condition: () => boolean, limitMs: number) => condition() || (world.nowMs += limitMs, false),
    } as unknown as Driver);
    drill.begin();
    assertEquals<unknown>([drill.transact("A")?.outcome, asked], expected);
  }
});
