import { EventFeed } from "../../../src/server/http/event_feed.ts";
import { LiveCluster } from "../../../src/learn/lab/model/live.ts";
import { Run } from "../../../src/learn/lab/model/run.ts";
import { submit } from "../../../src/learn/lab/model/actions.ts";
import { DEFAULT_START } from "../../../src/learn/lab/model/start.ts";
import { stateFields } from "../../../src/server/http/event_json.ts";
import { assertEquals } from "../../assert.ts";
import { summarize } from "./summarize.ts";

Deno.test("the live view rebuilds node states from events and reports unreachable nodes", async () => {
  const run = new Run(DEFAULT_START);
  submit(run, "A", "tea");
  while (!run.isIdle) run.next();
  const cluster = new LiveCluster();
  for (const { name, state } of run.last.nodes.values()) {
    const feed = new EventFeed(name);
    feed.extraFields = () => ({ nodes: ["A", "B", "C"], master: null, lease_remaining_ms: null });
    const reader = feed.open(stateFields(state!))!.getReader();
    feed.received(
      name === "A" ? "B" : "A",
      run.moments.find(({ flight }) => flight?.type === "accept")!.flight!.message!,
    );
    for (let count = 0; count < 2; count++) cluster.take((await reader.read()).value!.replace("data: ", ""));
    await reader.cancel();
  }
  assertEquals(summarize(cluster.moment()), "A tea!, B tea!, C tea!");
  cluster.gone("C");
  assertEquals([summarize(cluster.moment()), cluster.lines[0]], ["A tea!, B tea!, C no answer", "C no longer answers"]);
});

Deno.test("the live view keeps a value, however many renewals of the lease follow it", () => {
  const cluster = new LiveCluster();
  for (let instance_number = 1; instance_number <= 100; instance_number++) {
    const [description, entry] = instance_number === 1
      ? ["tea", { operations: [{ kind: "put", key: "", value: "tea" }] }]
      : ["lease for A", { lease: {} }];
    const no_effect = instance_number === 1 ? [null] : [];
    cluster.take(JSON.stringify({ event: "chosen", node: "A", instance_number, description, entry, no_effect }));
  }
  assertEquals(cluster.moment().decided.map(({ instanceNumber }) => instanceNumber), [1, 2, 100]);
});
