// The count of the actions that are being retried, which every node derives from its own copy of the store.
import { timerActivity } from "../../../src/machine/timers/timer_report.ts";
import { assertEquals } from "../../assert.ts";
import { ALL_WELL } from "../deploys/deploy_cluster.ts";
import { assertSeen } from "../operator_view.ts";
import { ClusterPost } from "./cluster_post.ts";

const FAILING = "ABC ready, doctor fails: failing_actions";

/** Returns the number of mails that are being retried, and their most failed attempts, on each node. */
function countsOf(post: ClusterPost): string[] {
  post.wait(0);
  return post.cluster.nodes.map(({ state }) => {
    const mail = timerActivity(state.store, 0, state.program, true).backlogs!.actions[0]!;
    return `${mail.retrying} ${mail.failed_attempts}`;
  });
}

function failAgain(post: ClusterPost): void {
  post.do(".timers.retry", { state: "failing" });
  post.finish(post.claim()[0]!, { error: "refused" });
}

Deno.test("an action that keeps failing among scheduled ones is counted, also after a restart and a transfer", async () => {
  const post = new ClusterPost();
  for (const inMs of [600_000, 1e9]) post.order({ count: 40, inMs });
  post.finish(post.begin(), { error: "refused" });
  await assertSeen(post.cluster, `${ALL_WELL}failing_actions`, "1 action is being retried (mail)");
  for (let attempt = 2; attempt <= 15; attempt++) failAgain(post);
  assertEquals(countsOf(post), ["1 15", "1 15", "1 15"]);

  post.cluster.restart(["A", "B", "C"]);
  post.cluster.wipe("C");
  post.cluster.restart(["C"]);
  assertEquals(countsOf(post), ["1 15", "1 15", "1 15"]);
  await assertSeen(post.cluster, FAILING, "1 action is being retried after 15 failed attempts (mail)");

  post.do(".timers.retry", { state: "failing" });
  const [last] = post.claim();
  assertEquals(countsOf(post), ["1 15", "1 15", "1 15"], "while it runs");
  post.finish(last!);
  assertEquals(countsOf(post), ["0 0", "0 0", "0 0"]);
  await assertSeen(post.cluster, ALL_WELL);
});

Deno.test("an action whose workers keep dying is reported, although it has no error", async () => {
  const post = new ClusterPost();
  post.begin();
  for (let lapses = 0; lapses < 2; lapses++) {
    post.wait(11_000);
    post.claim();
  }
  await assertSeen(post.cluster, FAILING, "after 2 failed attempts");
});

Deno.test("records in the form of 0.9 are counted, except held and invalid ones, whatever their argument says", () => {
  const post = new ClusterPost();
  post.order({ inMs: 1e9 });
  const untried = '"left":20,"attempts":20,"retryMs":1000,"token":"4ace7f5b"}';
  const record = (argument: string, end: string) =>
    `{"call":["mail",${argument},{"version":1}],"state":"pending","at":4102444800443,${end}`;
  const failed = '"left":13,"attempts":20,"retryMs":1000,"token":"d4d97d92","error":"no such mailbox: {}"';
  const records = [
    record(`{${untried}`, `${failed}}`),
    record("1", untried),
    record("2", `${failed},"held":true}`),
    "{",
  ];
  post.cluster.putRows(Object.fromEntries(records.map((text, id) => [`_machine/.timers_actions/${id}`, text])));
  assertEquals(countsOf(post), ["1 7", "1 7", "1 7"]);
});

Deno.test("an action whose result fails is a warning, because the data does not show its side effect", async () => {
  const post = new ClusterPost();
  post.do("setBroken", true);
  post.finish(post.begin(), { command: ["record", "sent"] });
  post.wait(0);
  await assertSeen(post.cluster, "ABC ready, doctor fails: failed_timers", "1 timer has failed");
});
