// The page, `doctor` and the metrics, on one cluster whose actions fail.
import { action, machine } from "../../../src/machine/machine.ts";
import { assertEquals, assertStringIncludes } from "../../assert.ts";
import { FakeTerminal, paxos } from "../../cli/fake_terminal.ts";
import { chromiumTest, closeBrowser } from "../../learn/lab/browser.ts";
import { failOnce, Hall } from "../../machine/actions/hall.ts";
import { type Tab, visit } from "./visit.ts";

Deno.test.afterAll(closeBrowser);

const Hooks = machine({
  name: "hooks",
  collections: {},
  actions: { hook: action({ retryMs: 3_600_000 }) },
  commands: {
    send(_, { inMs, count }: { inMs: number; count: number }, { now, timers }) {
      for (let sent = 0; sent < count; sent++) timers.schedule(now + inMs, "hook");
    },
  },
});

/** Calls what a worker would, so that the test decides when each attempt begins and ends. */
function workerOf({ client }: Tab) {
  const call = async (...call: unknown[]) => JSON.parse(Object(await client.propose(JSON.stringify(call))).result);
  return {
    /** Ends the pause of a failed attempt too. */
    async claim(): Promise<string> {
      await call(".timers.retry", { name: "hook" });
      return (await call(".actions.claim", { name: "hook" })).actions[0].claim;
    },
    hang: (claim: string) => call(".actions.renew", { name: "hook", claims: [claim], lease_ms: 300_000 }),
    finish: (claim: string, end = {}) => call(".actions.finish", { name: "hook", results: [{ claim, ...end }] }),
  };
}

/** Waits for the headline, and checks that `doctor` and the metrics report exactly these warnings. */
async function assertVerdict({ http, http: { servers }, sees }: Tab, headline: string, codes: string[]): Promise<void> {
  await sees("#overview h2", headline);
  const config = `${servers.directory}/paxos.json`;
  Deno.writeTextFileSync(
    config,
    JSON.stringify({ cluster: servers.cluster, nodes: servers.nodes, stateDir: servers.directory }),
  );
  const { code, printed } = await paxos(["doctor", "--json"], new FakeTerminal(null, { PAXOS_CONFIG: config }));
  const ofDoctor = JSON.parse(printed[0]!).findings.map(({ code }: { code: string }) => code);
  const [, , metrics] = await http.ask("GET", "/metrics");
  const ofMetrics = [...metrics.matchAll(/^paxos_findings\{code="(\w+)",level="(?!notice)/gm)].map(([, code]) => code);
  assertEquals({ code, ofDoctor, ofMetrics }, { code: Number(codes.length > 0), ofDoctor: codes, ofMetrics: codes });
}

/** The failing action is due between the others, so it is at neither end of the queue. */
async function failAmongOthers(tab: Tab, attempts: number): Promise<void> {
  for (const [inMs, count] of [[600_000, 40], [1e9, 40], [0, 1]] as const) {
    await tab.client.connect(Hooks).do("send", { inMs, count });
  }
  const worker = workerOf(tab);
  for (let count = 0; count < attempts; count++) await worker.finish(await worker.claim(), { error: "timed out" });
}

chromiumTest(
  "a dead endpoint among scheduled actions fails the page, doctor and the metrics, until it is back",
  async () => {
    await using tab = await visit({ createMachine: () => new Hooks() });
    await failAmongOthers(tab, 15);
    await tab.page.goto(tab.http.url("/ui/"));
    await assertVerdict(tab, "Needs attention", ["failing_actions"]);
    const [, , metrics] = await tab.http.ask("GET", "/metrics");
    for (const line of ['failed_attempts{name="hook"} 15', 'retrying{name="hook"} 1', "held 0"]) {
      assertStringIncludes(metrics, `\npaxos_actions_${line}\n`);
    }
    const worker = workerOf(tab);
    await worker.finish(await worker.claim());
    await assertVerdict(tab, "Healthy", []);
  },
);

chromiumTest("See why lists only the action with an error, while it pauses, hangs and has failed", async () => {
  await using tab = await visit({ createMachine: () => new Hooks() });
  const { page, sees } = tab;
  await failAmongOthers(tab, 1);
  await page.goto(tab.http.url("/ui/"));
  await tab.follow("See why");
  await sees("#timers tbody", /^hook1 of 20due in .*timed out/);
  assertEquals(await page.locator("#timers tbody tr").count(), 1);
  const worker = workerOf(tab);
  const claim = await worker.claim();
  await worker.hang(claim);
  await sees("#timers tbody", /^hook2 of 20runningtimed out/);
  await sees("#timers code", "paxos machine retry hook");
  await worker.finish(claim, { error: "gone", retry: false });
  await sees("#timers tbody", /^hook2 of 20failed .*gone/);
});

chromiumTest(
  "the headline has the colour of the worst finding, which has its command as code, and a link",
  async () => {
    await using tab = await visit({ createMachine: () => new Hall() });
    const { page, sees, client } = tab;
    const styles = () =>
      page.locator("#overview h2 > span, #overview > div > p[class]").evaluateAll((all) =>
        all.map(({ className }) => className)
      );
    await client.connect(Hall).do("later", 0);
    await page.goto(tab.http.url("/ui/"));
    await sees("#overview p", "1 timer has failed");
    await assertVerdict(tab, "Healthy", []);
    assertEquals(await page.locator("#overview .bad:not(#machine details *)").count(), 0);

    await failOnce(client, "mail", 3);
    await sees("#overview p.warning", "3 actions have failed");
    await assertVerdict(tab, "Needs attention", ["failed_timers"]);
    assertEquals((await styles())[0], "warning");
    await sees("#overview p code", /^paxos machine actions --state failed$/);
    assertEquals(await page.getByText("`").count(), 0);
    await page.locator("#overview p.warning").getByRole("link").click();
    await sees("#timers h2", "Failed actions");
  },
);

chromiumTest("without a quorum, the counts, actions and collections say that they may be out of date", async () => {
  await using tab = await visit({ createMachine: () => new Hall() });
  const { http, page, sees, client } = tab;
  await client.connect(Hall).do("seat", { hall: "a", count: 1 });
  await failOnce(client, "mail", 1);
  await page.goto(http.url("/ui/#kind=action&state=failed"));
  await sees("#timers tr", "mail");
  await sees("#collections tr", "ann");
  assertEquals(await page.getByText("own copy").count(), 0);
  for (const name of "BC") http.servers.running.get(name)!.stop();
  await sees("#overview", /No quorum.*own copy.*State machine hall/);
  await sees("#timers", /own copy.*mail/);
  await sees("#collections", /own copy.*ann/);
  await http.servers.start("B", { createMachine: () => new Hall() });
  await page.getByText("own copy").first().waitFor({ state: "detached" });
});
