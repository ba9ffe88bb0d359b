// What `paxos status` and the health checks say about a virtual cluster.
import { isAboutSpace } from "../../src/cli/status.ts";
import { codeOf, findingsOf, noticesOf } from "../../src/client/diagnosis/findings.ts";
import { summaryOf } from "../../src/client/diagnosis/summary.ts";
import type { StatusResult } from "../../src/protocol/requests.ts";
import { publicStatus } from "../../src/server/http/findings.ts";
import { Health } from "../../src/server/http/health.ts";
import { assert, assertEquals } from "../assert.ts";
import { type MachineCluster, NAMES } from "./machine_cluster.ts";

/** Returns what an operator sees. */
export async function observe(cluster: MachineCluster) {
  const asked = NAMES.map((name) =>
    cluster.request(name, { operation: "status", requestId: `+${name}${cluster.nowMs}`, reach: true })
  );
  cluster.run(500);
  const reports = NAMES.map((name, index) => ({ name, status: asked[index]![0] as StatusResult }));
  let ready = "";
  let healthy = "";
  let serving = "";
  for (const { name, status } of reports) {
    const health = new Health({ status: () => Promise.resolve(status) } as never, name);
    if ((await health.readyz(false)).status === 200) ready += name;
    if ((await health.healthz()).status === 200) healthy += name;
    if ((await health.readyz(false, "serving")).status === 200) serving += name;
  }
  const findings = findingsOf(reports, {});
  const all = [...findings, ...noticesOf(reports)];
  const fails = findings.length === 0 ? "nothing" : findings.every(isAboutSpace) ? "doctor" : "status";
  return {
    ready,
    healthy,
    serving,
    verdict: `${ready} ready, ${fails} fails: ${[...new Set(all.map(codeOf))]}`,
    text: [...summaryOf(reports), ...all.map(({ text }) => text)].join("\n"),
    advice: all.map(({ next }) => next).join("\n"),
    shown: JSON.stringify(reports.map(({ status }) => publicStatus(status))),
  };
}

/** Also checks that the public status has no key or error of an order. */
export async function assertSeen(cluster: MachineCluster, expected: string, ...parts: string[]) {
  const { verdict, text, shown } = await observe(cluster);
  assertEquals(verdict, expected, text);
  for (const part of parts) assert(text.includes(part), text);
  assert(!/negative|orders\//.test(shown), shown);
}
