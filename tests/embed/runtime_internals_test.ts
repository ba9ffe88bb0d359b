// What a node does on a runtime whose internals have changed.
import { AsyncLocalStorage } from "node:async_hooks";
import { runNode } from "../../src/embed/run_node.ts";
import { collection, machine } from "../../src/machine/machine.ts";
import type { ServerPlatform } from "../../src/system/platform/runtime.ts";
import { serverPlatform } from "../../src/system/platform/server_platform.ts";
import { assert, assertEquals } from "../assert.ts";
import { systemTest } from "../permissions.ts";

const user = new AsyncLocalStorage<string>();
const Audit = machine({
  name: "audit",
  collections: { log: collection() },
  commands: { who: () => user.getStore() ?? "nobody" },
});

/** Starts a node within a request, checks that a command does not see that, and returns the self-tests' warnings. */
async function warningsWith(changes: Partial<ServerPlatform>): Promise<string> {
  const before = { ...serverPlatform };
  using _ = { [Symbol.dispose]: () => void Object.assign(serverPlatform, before) };
  Object.assign(serverPlatform, changes);
  const warnings: string[] = [];
  await user.run("ann", async () => {
    await using node = await runNode({
      temporary: true,
      machine: Audit,
      log: (event) => event.kind === "trouble" && warnings.push(event.text),
    });
    assertEquals(await node.client.connect(Audit).do("who"), "nobody");
  });
  return warnings.filter((text) => text.includes("bug of paxos")).join();
}

systemTest("the current runtime passes the self-tests of the runtime internals that a node uses", async () => {
  assertEquals(await warningsWith({}), "");
});

systemTest("a runtime on which a node cannot leave an AsyncLocalStorage context gets a warning", async () => {
  assert((await warningsWith({ leaveAsyncContext: () => () => {} })).includes("AsyncLocalStorage"));
});

systemTest("a runtime that cannot catch an interruption is reported", async () => {
  // The self-test is inconclusive if the process is descheduled as it begins.
  for (let round = 0; round < 10; round++) {
    if ((await warningsWith({ throwOnInterruption: (run) => run() })).includes("interruption")) return;
  }
  assert(false, "no node has warned");
});
