import { parseAttach } from "../../src/cli/lab/live.ts";
import { EventFeed } from "../../src/http/event_feed.ts";
import { LiveCluster } from "../../src/lab/model/live.ts";
import { Run } from "../../src/lab/model/run.ts";
import { tell } from "../../src/lab/model/acts.ts";
import { USUAL_START } from "../../src/lab/model/start.ts";
import { stateFields } from "../../src/http/event_json.ts";
import { UsageError } from "../../src/platform/errors.ts";
import { assertEquals, assertThrows } from "../assert.ts";
import { said } from "./said.ts";

Deno.test("what real nodes tell is seen like a simulated cluster, and a node that is gone is said to be", async () => {
  const run = new Run(USUAL_START);
  tell(run, "A", "tea");
  while (!run.isCalm) run.next();
  const cluster = new LiveCluster();
  for (const { name, state } of run.last.nodes.values()) {
    const feed = new EventFeed(name);
    feed.surroundings = () => ({ nodes: ["A", "B", "C"], master: null, lease_remaining_ms: null });
    const reader = feed.open(stateFields(state!))!.getReader();
    feed.received(
      name === "A" ? "B" : "A",
      run.moments.find(({ flight }) => flight?.type === "accept")!.flight!.message!,
    );
    for (let count = 0; count < 2; count++) cluster.take((await reader.read()).value!.replace("data: ", ""));
    await reader.cancel();
  }
  assertEquals(said(cluster.moment()), "A tea!, B tea!, C tea!");
  cluster.gone("C");
  assertEquals([said(cluster.moment()), cluster.lines[0]], ["A tea!, B tea!, C no answer", "C no longer answers"]);
});

Deno.test("--attach takes the addresses of nodes and nothing else", () => {
  assertEquals(parseAttach("http://127.0.0.1:1,http://[::1]:2/"), ["http://127.0.0.1:1", "http://[::1]:2"]);
  for (const text of ["", "127.0.0.1:1", "https://a", "http://a/events", "http://a,", "http://a?x"]) {
    assertThrows(() => parseAttach(text), UsageError, "--attach is");
  }
});
