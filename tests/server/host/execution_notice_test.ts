import { runNode } from "../../../src/embed/run_node.ts";
import { collection, defineMachine } from "../../../src/machine/machine.ts";
import { assertEquals } from "../../assert.ts";
import { longTest } from "../../permissions.ts";
import { limitedTo, Servers, type StartOptions } from "../../support/servers.ts";
import { until } from "../../support/until.ts";

const config = { syncIntervalMs: 100 };
const flags = (everyNode: boolean) =>
  defineMachine({ name: "flags", collections: { flags: collection() }, commands: {}, everyNode });

/** Runs all nodes until they have this protocol version. Returns those that have logged the switch. */
async function runUpTo(servers: Servers, version: number, options: StartOptions): Promise<string> {
  const nodeClass = limitedTo(version);
  const all = await Promise.all([..."ABC"].map((name) => servers.start(name, { ...options, nodeClass, config })));
  await until("all have the version", () => all.every(({ node }) => node.hasVote && node.state.version === version));
  for (const name of "ABC") await servers.stop(name);
  const notices = servers.events.splice(0).filter(([, event]) => "text" in event && event.text.includes("everyNode"));
  return notices.map(([name]) => name).sort().join("");
}

longTest("each node logs once that an upgrade has stopped its machine from running on every node", async () => {
  const cases = [
    [flags(false), [4, 5, 5], ["", "ABC", ""]],
    [flags(false), [5], [""]],
    [flags(true), [4, 5], ["", ""]],
    [undefined, [4, 5], ["", ""]],
  ] as const;
  for (const [Machine, versions, expected] of cases) {
    await using servers = new Servers();
    const options = Machine ? { createMachine: () => new Machine() } : {};
    for (const [index, version] of versions.entries()) {
      assertEquals(await runUpTo(servers, version, options), expected[index]);
    }
  }
});

longTest("an embedded node without a log prints the switch to stderr", async () => {
  await using servers = new Servers();
  const { cluster, nodes, directory: stateDir } = servers;
  const machine = flags(false);
  await runUpTo(servers, 4, { createMachine: () => new machine() });
  const printed: string[] = [];
  await using cleanup = new AsyncDisposableStack();
  cleanup.adopt(console.error, (error) => void (console.error = error));
  console.error = (text) => printed.push(text);
  for (const name of "ABC") {
    cleanup.use(await runNode({ name, machine, config: { cluster, nodes, stateDir, ...config } }));
  }
  await until("all have printed it", () => printed.filter((text) => text.includes("everyNode")).length === 3);
});
