// How the build of an embedded node takes over, and what its program can do until then.
import { freePorts } from "../../src/cli/shared/local_cluster.ts";
import { type EmbeddedNode, runNode } from "../../src/embed/run_node.ts";
import { temporaryDirectory } from "../../src/system/storage/temporary_directory.ts";
import { assertEquals, assertRejects, assertStringIncludes } from "../assert.ts";
import { NewNotes, OldNotes, RenamedNotes } from "../machine/releases.ts";
import { systemTest } from "../permissions.ts";
import { until } from "../support/until.ts";

for (const master of [false, true]) {
  systemTest(
    `a single node starts once its build has taken over, or says why it cannot (master: ${master})`,
    async () => {
      using directory = temporaryDirectory("paxos-test-");
      const nodes = { A: { host: "127.0.0.1", port: 0 } };
      const config = { cluster: "one", nodes, stateDir: directory.path, leaseWindowMs: 200 };
      const start = (machine: typeof OldNotes) => runNode({ config, machine, master, log() {} });
      await using old = await start(OldNotes);
      await old.client.connect(OldNotes).do("add", "a");
      await old.stop();

      const { message } = await assertRejects(() => start(RenamedNotes), Error, "does not fit the data");
      for (const part of ["_machine/notes/a", "if the field was renamed, add a version", "previous build"]) {
        assertStringIncludes(message, part);
      }
      await using next = await start(NewNotes);
      const found = await next.client.getOrQuery({ key: '["count"]', local: true });
      assertEquals([Object(found).value, (await next.health("serving")).status], ['"new 1"', 200]);
    },
  );
}

systemTest("the program of a node whose build is not the recorded one makes calls", async () => {
  using directory = temporaryDirectory("paxos-test-");
  const nodes = Object.fromEntries(freePorts(3).map((port, at) => ["ABC"[at]!, { host: "127.0.0.1", port }]));
  const config = { cluster: "three", nodes, stateDir: directory.path };
  await using running = new AsyncDisposableStack();
  const start = async (name: string, machine: InstanceType<typeof OldNotes>): Promise<EmbeddedNode> =>
    running.use(await runNode({ name, config, machine }));
  const [first] = await Promise.all([..."ABC"].map((name) => start(name, new OldNotes())));
  await first!.client.connect(OldNotes).do("add", "a");
  await first!.stop();
  const canary = await start("A", new NewNotes());
  const notes = canary.client.connect(NewNotes);
  assertEquals(await Promise.all([notes.do("add", "b"), notes.do("add", "c")]), ["old", "old"]);
  assertEquals(await notes.ask("count"), "old 3");
  assertEquals(await notes.ask("count", undefined, { atLeast: notes.token }), "old 3");
  for await (const answer of notes.watch("count")) {
    if (answer === "old 4") break;
    assertEquals([answer, await notes.do("add", "d")], ["old 3", "old"]);
  }
  await until("the node serves", async () => (await canary.health("serving")).status === 200);
});
