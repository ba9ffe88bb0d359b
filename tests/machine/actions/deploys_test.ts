import { action, claimActions, eachTimer, machine, migrate, walk } from "../../../src/machine/machine.ts";
import type { ClaimAnswer } from "../../../src/machine/actions/worker_protocol.ts";
import { assert, assertEquals, assertStringIncludes, assertThrows } from "../../assert.ts";
import { ClusterPost } from "./cluster_post.ts";
import { FINAL, POST, Post, recording, standalone } from "./post.ts";
import type { AnyMachineClass } from "../machines.ts";

const changed = (changes: object): AnyMachineClass => machine({ ...POST, ...changes });
const second = (version: object = {}, changes: object = {}): AnyMachineClass =>
  changed({ versions: { 2: { calls: {}, ...version } }, ...changes });
/** A repeated conversion shows as a second mark. */
const mark = (text: string): string => `${text}!`;
const broken = (): never => JSON.parse("") as never;

const CONVERSIONS: Readonly<Record<string, (name: string) => object>> = {
  calls: (name) => ({ calls: { [name]: { argument: mark } } }),
  eachTimer: (name) => ({ data: eachTimer(name, mark) }),
  "calls with eachTimer": (name) => ({ ...CONVERSIONS.eachTimer!(name), ...CONVERSIONS.calls!(name) }),
};

for (const [means, converting] of Object.entries(CONVERSIONS)) {
  Deno.test(`${means} converts the argument of each action once, and older workers get no more`, () => {
    const post = new ClusterPost();
    post.finish(post.begin({ text: "failed" }), FINAL);
    const running = post.begin({ text: "running" });
    post.order({ text: "waiting" });
    post.cluster.deploy(second(converting("mail")));
    post.order({ text: "new" });
    assertThrows(() => post.claim({ version: 1 }), Error, "deploy the newer worker");
    assert(post.finish(running, { release: true }));
    post.do(".timers.retry", { state: "failed" });
    const texts = post.claim({ limit: 9 }).map(({ argument }) => argument);
    assertEquals(texts.sort(), ["failed!", "new", "running!", "waiting!"]);
  });

  Deno.test(`${means} converts the results of older workers once, also after the migration`, () => {
    const post = new ClusterPost();
    post.do("setBroken", true);
    post.finish(post.begin(), recording("failed"));
    const running = post.begin({ count: 3 });
    post.cluster.deploy(second(converting("record")));
    post.do("setBroken", false);
    post.do(".timers.retry", { state: "failed" });
    post.finish(running, recording("late"));
    post.finish(post.claim({ version: 1 })[0]!, recording("old"));
    post.finish(post.claim({ version: 2 })[0]!, recording("new"));
    assertEquals(post.log().sort(), ["failed!", "late!", "new", "old!"]);
  });
}

Deno.test("an old worker's result is converted by each later version in order, even if stored in between", () => {
  const post = standalone();
  const early = post.begin();
  const late = post.begin();
  const data = eachTimer("record", (text: string) => `${text} 2`);
  post.deploy(second({ data }));
  post.finish(early, recording("early"));
  post.deploy(changed({
    versions: {
      2: { data, calls: {} },
      3: { calls: { record: { argument: (text: string) => `${text} 3` } } },
      4: { data: eachTimer("record", (text: string) => `${text} 4`), calls: {} },
    },
  }));
  post.finish(late, recording("late"));
  assertEquals(post.log(), ["early 2 3 4", "late 2 3 4"]);
});

Deno.test("a late result follows the renaming of its command", () => {
  const post = new ClusterPost();
  const mail = post.begin();
  const { record: note, ...others } = POST.commands;
  post.cluster.deploy(second({ calls: { record: { as: "note" } } }, { commands: { ...others, note } }));
  post.finish(mail, recording("sent"));
  assertEquals(post.log(), ["sent"]);
});

Deno.test("an action whose conversion throws has failed, and does not block the others", () => {
  const post = standalone();
  post.order();
  post.deploy(second({ calls: { mail: { argument: broken } } }));
  const ids = post.order();
  const { actions, failed } = post.do<ClaimAnswer>(".actions.claim", { name: "mail", limit: 2 });
  assertEquals(post.states(), ["failed", "running"]);
  assertEquals(actions.map(({ id }) => id), ids);
  assertStringIncludes(failed![0]!.error, "cannot be converted");
});

Deno.test("a worker whose version is newer than the data's gets no actions", () => {
  const post = standalone();
  post.order();
  assertThrows(() => post.claim({ version: 2 }), Error, "finish the deploy");
  post.deploy(second());
  assertEquals(post.claim({ version: 2 })[0]!.attempt, 1);
});

Deno.test("adding an action needs no new version, and a rollback strands none", () => {
  const post = new ClusterPost();
  post.cluster.deploy(changed({ actions: { ...POST.actions, fax: action<string>() } }));
  const ids = post.order({ name: "fax" });
  post.cluster.deploy(Post);
  assertEquals(post.claim({ name: "fax" }).map(({ id }) => id), ids);
});

Deno.test("calls cannot rename an action", () => {
  assertThrows(() => new (second({ calls: { letter: { as: "mail" } } }))(), Error, "declare both names");
});

Deno.test("while a migration closes the machine, running actions go on, and their results wait", () => {
  const post = new ClusterPost();
  post.do("record", "first");
  const mail = post.begin();
  post.cluster.deploy(second({ data: walk("log", broken) }));
  assertThrows(() => post.do("record", "closed"), Error, "unavailable");
  assert(post.renew(mail));
  assert(post.finish(mail, recording("sent")));
  post.wait(1000);
  assertEquals(post.states(), ["waiting"]);
  post.cluster.deploy(second({ data: walk("log", () => {}), calls: { record: "same" } }));
  assertEquals(post.log(), ["first", "sent"]);
});

Deno.test("a worker cannot claim actions if the build has no migration from its version", () => {
  const post = standalone();
  post.order();
  post.deploy(second());
  post.deploy(changed({ versions: { 3: { calls: {} } } }));
  assertThrows(() => post.claim({ version: 1 }), Error, "needs version 2");
});

Deno.test("migrate accepts pending actions in its list of timers, and converts them", () => {
  const Next = machine({
    ...POST,
    versions: { 2: { data: eachTimer("mail", (text: string) => `${text}!`), calls: {} } },
  });
  const post = migrate(new Next(), { version: 1, timers: [[0, "mail", "hi"]] });
  assertEquals(claimActions(post, "mail").map(({ argument }) => argument), ["hi!"]);
});
