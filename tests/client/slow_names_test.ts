// Reports on a member whose host name is slow to resolve.
import { routerOf } from "../../src/client/routing/router.ts";
import { answersOf, askNodes } from "../../src/client/diagnosis/reports.ts";
import { assert, assertEquals } from "../assert.ts";
import { longTest } from "../permissions.ts";
import { Servers } from "../support/servers.ts";
import { sleep } from "../support/until.ts";

const OPTIONS = { timeoutMs: 1000, reach: false };

async function reportsWith(running: string, lookup: () => Promise<string[]>) {
  await using servers = new Servers();
  const nodes = await Promise.all([...running].map(async (name) => (await servers.start(name)).node));
  if (running === "ABC") await servers.until("all vote", () => nodes.every(({ hasVote }) => hasVote));
  const client = await servers.client();
  const list = routerOf(client).nodes;
  Object.assign(list.book, { lookup });
  list.configure({ C: { ...servers.nodes.C!, host: "slow.test" } });
  // The members' own addresses are numbers, which would spare the client the lookup.
  Object.assign(routerOf(client), { learnMembers: (status: unknown) => status });
  return await askNodes(client, OPTIONS);
}

for (const running of ["ABC", "C"]) {
  longTest(`a slow name does not hide a running node, among ${running}`, async () => {
    const reports = await reportsWith(running, () => sleep(OPTIONS.timeoutMs + 200).then(() => ["127.0.0.1"]));
    assertEquals(answersOf(reports).map(({ name }) => name), [...running]);
  });
}

longTest("a status report does not wait for the DNS lookup of a node that its peers cannot reach", async () => {
  const reports = await reportsWith("AB", () => new Promise(() => {}));
  assert(reports.find(({ name }) => name === "C")!.isUnresolved);
});
