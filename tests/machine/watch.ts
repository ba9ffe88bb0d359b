// The client of a live query, on virtual time.
import { hashOfAnswer } from "../../src/protocol/answer_order.ts";
import type { ValueResult } from "../../src/protocol/requests.ts";
import { type MachineCluster, NAMES } from "./machine_cluster.ts";

let requests = 0;

/** Polls all nodes at once, and takes whichever answer comes first. After a refusal, it reads. */
export function watch(cluster: MachineCluster, ...call: unknown[]) {
  const key = JSON.stringify(call);
  const answers: ValueResult[] = [];
  const poll = (mustRead = false) => {
    const last = answers.at(-1);
    const how = last && !mustRead
      ? { local: true, after: { ranAt: last.ranAt!, hash: hashOfAnswer(last.value) } }
      : { local: false };
    const request = { operation: "get", requestId: `+live${++requests}`, key, timeoutMs: 1500, ...how } as const;
    const [responses] = NAMES.map((name) => cluster.request(name, request));
    const check = (waitedMs: number) => {
      const found = responses!.find((response) => response.result === "value");
      const isRefused = !found && responses!.some(({ result }) => result === "refused");
      if (found && found.value === last?.value && mustRead) answers.pop();
      if (found) answers.push(found);
      if (found || waitedMs >= 1000) cluster.schedule(1, () => poll(isRefused));
      else cluster.schedule(50, () => check(waitedMs + 50));
    };
    check(0);
  };
  poll();
  cluster.run(150);
  return { key, values: () => answers.map(({ value }) => JSON.parse(value ?? "null")) };
}
