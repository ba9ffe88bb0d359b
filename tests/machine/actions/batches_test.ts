// Shared claims, and results that run inline: in the entry of their report. Each must behave like what it replaces.
import { restoredWork } from "../../../src/backup/restored_work.ts";
import { action, collection, machine, Refusal } from "../../../src/machine/machine.ts";
import { Random } from "../../../src/machine/define/random.ts";
import { timerActivity } from "../../../src/machine/timers/timer_report.ts";
import { withActions } from "../../../src/machine/actions/worker_calls.ts";
import { ACTION_PREFIX } from "../../../src/machine/actions/rows.ts";
import { Overlay } from "../../../src/machine/run/commands/overlay.ts";
import type { Rows } from "../../../src/machine/run/workspace.ts";
import { MAX_SHARED } from "../../../src/machine/actions/shared_claims.ts";
import type { Claim } from "../../../src/machine/actions/worker_protocol.ts";
import { DEFAULT_SIZES } from "../../../src/node/sizes.ts";
import type { Commit } from "../../../src/store/operations.ts";
import { TIMER_PREFIX } from "../../../src/machine/machine_keys.ts";
import { isKeyChange, type KeyChange } from "../../../src/store/rows/changes.ts";
import { revisionOf } from "../../../src/store/steps.ts";
import { assert, assertEquals } from "../../assert.ts";
import { commitsIn } from "../commits.ts";
import { DeployCluster } from "../deploys/deploy_cluster.ts";
import { LoopingCluster, MODES, spend } from "../machine_cluster.ts";
import { ClusterPost } from "./cluster_post.ts";
import { FINAL, POST, Post, type PostCalls, postWith, recording, standalone } from "./post.ts";

/** Lets results run inline from the first on. */
const QUICK = { sizes: { ...DEFAULT_SIZES, quickCalls: 0 } };

const Jobs = machine({
  name: "jobs",
  collections: { log: collection<number, unknown>() },
  actions: { mail: action<string>() },
  commands: {
    order: (_, { count = 1 }, { now, timers }) => Array.from({ length: count }, () => timers.schedule(now, "mail", "")),
    record({ log }, text: string) {
      if (text === "bad") throw new Refusal("it is bad");
      if (text.startsWith("takes")) spend(Number(text.slice(5)));
      log.set(log.count(), text);
    },
    draw: ({ log }, _: void, { id, random, now, timers }) =>
      log.set(log.count(), [id, random(), timers.schedule(now + 60_000, "record", "later")]),
    pad: ({ log }, text: string) => log.set(log.count(), text.padEnd(9000, "x")),
    flood: ({ log }) => log.set(log.count(), "x".repeat(30_000)),
    overwrite: ({ log }, text: string) => log.set(0, text),
    cancel: (_, id: string, { timers }) => timers.cancel(id),
  },
  queries: { log: ({ log }) => log.scan().map(([, entry]) => entry) },
});

const jobs = (): ClusterPost => new ClusterPost(new DeployCluster(Jobs));

/** Returns the commits of each entry that has any. */
function commitsOf({ cluster }: ClusterPost, work: () => void): Commit[][] {
  const first = Math.max(...cluster.chain.keys()) + 1;
  work();
  cluster.run(500);
  return [...cluster.chain].map(([at, entry]) => at >= first ? commitsIn(entry) : []).filter(({ length }) =>
    length > 0
  );
}

/** Counts the timers in the first entry, which has the report. */
const inlineIn = ([first]: readonly Commit[][]): number => first!.filter(({ call }) => call.kind === "timer").length;

function report(post: PostCalls, claims: readonly Claim[], commands: readonly unknown[]): unknown {
  const results = claims.map(({ claim }, at) => ({ claim, command: commands[at] ?? ["record", "sent"] }));
  return post.do(".actions.finish", { name: "mail", results });
}

/** Runs one action for each command, and reports them together. Returns the commits from the report on. */
function run(post: ClusterPost, commands: readonly unknown[]): Commit[][] {
  post.order({ count: commands.length });
  const claims = post.claim({ limit: commands.length });
  return commitsOf(post, () => assertEquals(report(post, claims, commands), { lost: [] }));
}

const records = (...texts: string[]): unknown[] => texts.map((text) => ["record", text]);

const keysOf = ({ cluster }: ClusterPost, prefix: string): string[] =>
  [...cluster.node("A").state.store.rows.withPrefix(`_machine/${prefix}`)].map(([key]) => key);

const changesIn = ({ cluster }: ClusterPost): KeyChange[] =>
  [...cluster.node("B").state.store.history.since(0)].flatMap(([[, changes]]) => changes.filter(isKeyChange));

for (const [mode, nodeClass] of Object.entries(MODES)) {
  Deno.test(`claiming and finishing a batch takes three writes per action, plus two, ${mode}`, () => {
    const post = new ClusterPost(new DeployCluster(machine({ ...POST, timeLimitMs: 5000 }), { nodeClass }));
    // Under a time limit this long, a node runs inline only the commands that it has seen to be quick.
    assertEquals(inlineIn(run(post, records(..."0123456789"))), 0);
    post.order({ count: 50 });
    const entries = commitsOf(post, () => report(post, post.claim({ limit: 50 }), []));
    assertEquals(entries.flat().flatMap(({ writes }) => writes).length, 3 * 50 + 2);
    assertEquals(post.cluster.everywhere("log").length, 60);
    assertEquals([".claims", ".actions", ".results", ".timers"].flatMap((prefix) => keysOf(post, prefix)), []);
  });
}

Deno.test("result commands that write the same item get separate revisions, so a watch sees every value", () => {
  const post = new ClusterPost(new DeployCluster(Jobs, QUICK));
  assertEquals(inlineIn(run(post, ["pending", "paid", "shipped"].map((text) => ["overwrite", text]))), 3);
  const changes = changesIn(post).filter(([key]) => key.startsWith("_machine/log/"));
  assertEquals(changes.map(([, value]) => JSON.parse(value!)), ["pending", "paid", "shipped"]);
  assertEquals(new Set(changes.map(revisionOf)).size, 3);
});

Deno.test("at every revision, an action either has its record, or a waiting result, or its effect", () => {
  const post = new ClusterPost(new DeployCluster(Jobs, QUICK));
  assertEquals(inlineIn(run(post, records("a", "b", "c"))), 3);
  const rows = new Map<string, string | null>();
  const counts = [...Map.groupBy(changesIn(post), revisionOf).values()].map((changes) => {
    for (const [key, value] of changes) rows.set(key, value);
    const countOf = (prefix: string) => [...rows].filter(([key, value]) => value && key.startsWith(prefix)).length;
    return [ACTION_PREFIX, TIMER_PREFIX, "_machine/log/"].map(countOf).join("");
  });
  assertEquals([...new Set(counts)].filter((count) => count !== "000"), ["300", "201", "102", "003"]);
});

Deno.test("log entries contain neither the arguments of a batch of claimed actions nor the worker's report", () => {
  const post = new ClusterPost(new DeployCluster(Post, QUICK));
  post.order({ count: 20, text: "an argument" });
  const first = Math.max(...post.cluster.chain.keys()) + 1;
  const claims = post.claim({ limit: 20 });
  assertEquals(JSON.stringify(claims).split("an argument").length, 21);
  report(post, claims, []);
  post.wait(0);
  const text = JSON.stringify([...post.cluster.chain].filter(([at]) => at >= first));
  assertEquals([text.includes("an argument"), text.includes(claims[19]!.claim)], [false, false]);
});

Deno.test("a delayed response to a batch claim omits actions that were migrated, cancelled or claimed again", () => {
  const post = jobs();
  const ids = post.order({ count: 4 });
  const { result } = commitsOf(post, () => post.claim({ limit: 4 }))[0]![0]!;
  const { rows } = post.cluster.node("A").state.store;
  const idsIn = (rows: Rows): string[] => JSON.parse(withActions(rows, result!)).actions.map(({ id }: Claim) => id);
  assertEquals(idsIn(rows), ids);
  const migrated = new Overlay(rows);
  const [key, value] = rows.get(ACTION_PREFIX + ids[0])!;
  migrated.add([[key, value.replace('"version":1', '"version":2')]]);
  assertEquals(idsIn(migrated), ids.slice(1));
  post.do("cancel", ids[1]);
  post.wait(0);
  assertEquals(idsIn(rows), ids.toSpliced(1, 1));
  post.wait(10_000);
  assertEquals(post.claim({ limit: 1 }).map(({ id, attempt }) => [id, attempt]), [[ids[0], 2]]);
  post.wait(0);
  assertEquals(idsIn(rows), ids.slice(2));
});

Deno.test("result commands run in one report each get their own id, random numbers and timers", () => {
  const post = jobs();
  post.order({ count: 3 });
  const results = post.claim({ limit: 3 }).map(({ claim }) => ({ claim, command: ["draw"] }));
  const calls = [["order", {}], [".actions.finish", { name: "mail", results }], ["draw"]];
  const entries = commitsOf(post, () => calls.forEach((call) => post.cluster.submit({ value: JSON.stringify(call) })));
  assertEquals(entries.flat().map(({ call }) => call.kind), [
    "command",
    "command",
    "timer",
    "timer",
    "timer",
    "command",
  ]);
  const drawn: string[][] = post.cluster.everywhere("log");
  assertEquals(new Set(drawn.flat()).size, 12);
  assertEquals(new Set(drawn.map(([id]) => id!.split(".")[0])).size, 1);
  assertEquals(post.listed({ name: "record" }).length, 4);
});

Deno.test("every node counts result commands that run inside a worker's report under their own name", () => {
  const post = jobs();
  assertEquals(inlineIn(run(post, records("a", "b"))), 2);
  for (const node of post.cluster.nodes) {
    const { counts } = node.execution.runtime!.scheduler;
    assertEquals(counts.report("commands", (_, name) => name === "record")[0]!.ok, 2);
  }
});

Deno.test("a result command that throws does not affect the others in its batch", () => {
  const post = jobs();
  assertEquals(inlineIn(run(post, records("a", "bad", "b"))), 3);
  assertEquals(post.log(), ["a", "b"]);
  assertEquals(post.listed().map(({ state, call }) => [state, call[1]]), [["failed", "bad"]]);
});

Deno.test("a result command can cancel a later action in the same worker's report", () => {
  const post = jobs();
  const ids = post.order({ count: 3 });
  const claims = post.claim({ limit: 3 });
  const entries = commitsOf(post, () => report(post, claims, [["cancel", ids[1]], ["record", "no"]]));
  assertEquals(inlineIn(entries), 1);
  assertEquals(post.log(), ["sent"]);
  assertEquals(keysOf(post, ".results"), []);
});

Deno.test("a worker's report defers result commands that exceed its time slice or are known to be slow", () => {
  const post = jobs();
  assertEquals(inlineIn(run(post, records("a", "takes30", "b"))), 2);
  run(post, records("takes60"));
  assertEquals(inlineIn(run(post, records("c"))), 0);
  assertEquals(post.log(), ["a", "takes30", "b", "takes60", "c"]);
});

Deno.test("an endless result command fails alone, and only that command is suspended", () => {
  const cluster = new LoopingCluster(Jobs);
  const post = new ClusterPost(cluster as never);
  const listed = () => cluster.everywhere(".timers", { name: "record" }).timers.map(({ state }: never) => state);
  post.order({ count: 6 });
  const claims = post.claim({ limit: 6 });
  cluster.isArmed = true;
  assertEquals(report(post, claims.slice(0, 3), records("a", "takes5000", "b")), { lost: [] });
  cluster.run(7000);
  assertEquals([cluster.everywhere("log"), listed()], [["a", "b"], ["failed"]]);
  assertEquals(cluster.logged("is suspended"), []);
  report(post, claims.slice(3, 4), records("takes5001"));
  cluster.run(1500);
  cluster.isArmed = false;
  assertEquals(report(post, claims.slice(4), [["draw"], ["record", "waits"]]), { lost: [] });
  assertEquals(cluster.everywhere("log").length, 3);
  assertEquals(listed(), ["waiting", "pending", "failed", "failed"]);
});

Deno.test("a worker's report runs only as many large result commands inline as fit in an entry", () => {
  const post = jobs();
  const texts = Array.from({ length: 20 }, (_, at) => String(at).padEnd(9000, "x"));
  const inline = inlineIn(run(post, texts.map((_, at) => ["pad", String(at)])));
  assert(inline > 0 && inline <= Math.ceil(DEFAULT_SIZES.entry / 9000), `${inline} ran inline`);
  assertEquals(post.log(), texts);
});

Deno.test("the results that a full instance cuts off its entry wait as timers", () => {
  const post = new ClusterPost(new DeployCluster(Jobs, { sizes: { ...QUICK.sizes, entry: 2_000_000 } }));
  const entries = run(post, Array.from({ length: 64 }, (_, at) => ["pad", String(at)]));
  assertEquals([inlineIn(entries), entries.length > 1], [64, true]);
  assertEquals([post.log().length, post.listed()], [64, []]);
});

Deno.test("a result that the quota refuses in the entry of its report waits as a timer", () => {
  const post = new ClusterPost(new DeployCluster(Jobs, QUICK));
  post.setQuota(8000);
  assertEquals(inlineIn(run(post, [["record", "a"], ["flood"]])), 2);
  assertEquals(post.log().length, 1);
  post.setQuota(1_000_000);
  post.wait(6000);
  assertEquals([post.log().length, post.listed()], [2, []]);
});

Deno.test("an action claimed in a batch counts as running until the claim expires", () => {
  const post = jobs();
  const backlog = () => {
    const { state: { store }, replication: { time } } = post.cluster.node("A");
    const { pending, overdue, overdue_ms: overdueMs } = timerActivity(store, time.forQuery, null, true).timers!;
    return [pending, overdue, Math.round(overdueMs / 1000)];
  };
  const [cancelled] = post.order({ count: 3 });
  post.claim({ limit: 3 });
  post.do("cancel", cancelled);
  post.wait(3000);
  assertEquals(keysOf(post, ".claims").length, 1);
  assertEquals([post.states(), backlog()], [["running", "running"], [2, 0, 0]]);
  assertEquals(post.ask(".actions.due", { name: "mail" }), null);
  assertEquals(post.cluster.node("A").execution.health.status(null).timers!.held, undefined);
  post.wait(8700);
  assertEquals([post.states(), backlog()], [["waiting", "waiting"], [0, 2, 2]]);
  assertEquals(post.claim({ limit: 3 }).map(({ attempt }) => attempt), [2, 2]);
  assertEquals(keysOf(post, ".claims"), []);
});

Deno.test("actions claimed in a batch can be renewed, released, failed and finished in a full store", () => {
  const post = new ClusterPost(new DeployCluster(Post, QUICK));
  post.order({ count: 5 });
  const [renewed, released, failed, finished] = post.claim({ limit: 5 });
  post.fill();
  assert(post.renew(renewed!));
  assert(post.finish(released!, { release: true }));
  assert(post.finish(failed!, { error: "", retry: false }));
  assertEquals(inlineIn(commitsOf(post, () => assert(post.finish(finished!, recording("sent"))))), 0);
  post.wait(10_000);
  assertEquals(post.claim({ limit: 5 }).map(({ attempt }) => attempt), [2, 2, 1]);
  assertEquals([post.log(), keysOf(post, ".claims")], [["sent"], []]);
});

Deno.test("beyond the limit on batch claims, each claimed action is stored separately", () => {
  const post = jobs();
  post.order({ count: MAX_SHARED + 1 });
  const claims = Array.from({ length: MAX_SHARED + 1 }, () => post.claim()[0]!);
  assertEquals([keysOf(post, ".claims").length, keysOf(post, ".actions/mail/running").length], [MAX_SHARED, 1]);
  assertEquals(report(post, claims, []), { lost: [] });
  assertEquals(keysOf(post, ".claims"), []);
});

Deno.test("an action whose claim is stored separately can be finished, and its result command runs inline", () => {
  const post = jobs();
  const id = "01a3185c-6387-7003-8000-000061f5b14e";
  post.cluster.putRows({
    [`_machine/.actions/mail/running/001800000015004/${id}`]: "",
    [`_machine/.timers_actions/${id}`]:
      '{"call":["mail","hi",{"version":1}],"state":"running","at":1800000015004,"left":19,"attempts":20,"retryMs":1000,"token":"add2ba96"}',
  });
  const mail = { claim: `${id}.add2ba96.1`, id, attempt: 1, attempts: 20 };
  assertEquals(inlineIn(commitsOf(post, () => assert(post.finish(mail, recording("new"))))), 1);
  assertEquals([post.log(), post.listed()], [["new"], []]);
});

Deno.test("a restore that holds actions converts batch claims into one row per action", () => {
  const post = jobs();
  post.begin({ count: 2 });
  const { store, now } = post.cluster.node("A").state;
  const items = store.rows.list.map(([key, value]) => ({ key, value }));
  using work = restoredWork({ count: items.length, items: () => items }, { now, warn() {}, holds: "all" });
  const rows = [...work.items()];
  assert(!rows.some(({ key }) => key.includes(".claims/")));
  const states = rows.flatMap(({ key, value }) =>
    /\.actions\/mail\/(\w+)/.exec(key)?.[1] ?? /"state":"(\w+)".*"held":true/.exec(value)?.[1]?.concat(", held") ?? []
  );
  assertEquals(states, ["running, held", "pending, held"]);
});

/** Plays random workers and operators, and returns what they see, without IDs and times. */
function play(post: PostCalls, seed: number): unknown[] {
  const random = new Random(seed);
  const ids = post.order({ count: 6 });
  const claims: Claim[] = [];
  const seen: unknown[] = [];
  const steps: readonly (() => unknown)[] = [
    () => ids.push(...post.order({ count: 2 })),
    ...[0, 1].map(() => () => {
      // The order of actions that became due together depends on the exact times, so claim all of them.
      const given = post.claim({ limit: 64, suspects: false }).sort((a, b) => ids.indexOf(a.id) - ids.indexOf(b.id));
      claims.push(...given);
      return given.map(({ id, attempt }) => [ids.indexOf(id), attempt]);
    }),
    () => post.renew(random.pick(claims)),
    () => post.finish(random.pick(claims), random.pick([{}, { release: true }, FINAL])),
    () => Object(report(post, [random.pick(claims), random.pick(claims)], [])).lost.length,
    () => post.do("cancel", random.pick(ids)),
    () => post.do(".timers.retry", { id: random.pick(ids) }),
    () => Object(post.do(".timers.retry", { id: random.pick(ids), as: "mail" })).retried,
    () => post.wait(11_000),
  ];
  for (let count = 0; count < 16; count++) {
    seen.push((claims.length === 0 ? steps[1]! : random.pick(steps))(), post.log());
    seen.push(post.listed().map(({ id, state, attempt }) => [ids.indexOf(id), state, attempt]).sort());
    seen.push(post.ask(".actions.due", { name: "mail" }) === null);
  }
  return seen;
}

for (const seed of [1, 2, 3, 4]) {
  Deno.test(`batch claims and inline result commands behave like a standalone machine without them (${seed})`, () => {
    const options = { attempts: 1 + seed };
    assertEquals(
      play(new ClusterPost(new DeployCluster(postWith(options), QUICK)), seed),
      play(standalone(options), seed),
    );
  });
}
