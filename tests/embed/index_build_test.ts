import { freePorts } from "../../src/cli/shared/local_cluster.ts";
import { runNode } from "../../src/embed/run_node.ts";
import { temporaryDirectory } from "../../src/system/storage/temporary_directory.ts";
import { assertEquals } from "../assert.ts";
import { Board } from "../machine/indexes/boards.ts";
import { longTest } from "../permissions.ts";

longTest("a restarted node with a peer has computed its indexes when runNode returns", async () => {
  using directory = temporaryDirectory("paxos-test-");
  const nodes = Object.fromEntries(freePorts(2).map((port, index) => ["AB"[index]!, { host: "127.0.0.1", port }]));
  const options = { config: { cluster: "two", nodes }, stateDir: directory.path };
  await using first = await runNode({ ...options, name: "A", machine: Board });
  await using _peer = await runNode({ ...options, name: "B", machine: Board });
  const board = first.client.connect(Board);
  await board.do("fill", 3000);
  // Both nodes must vote for this, so they have saved the cards.
  await board.do("append", "done");
  await first.stop();
  await using restarted = await runNode({ ...options, name: "A", machine: Board });
  const { troubles } = (await restarted.client.status("A"))!;
  assertEquals(troubles.filter(({ code }) => code === "index_building"), []);
  assertEquals(await restarted.client.connect(Board).ask("count", "todo"), 3000);
});
