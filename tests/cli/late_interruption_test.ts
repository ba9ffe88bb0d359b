// Deno's timer for a machine's calls can fire after the call has returned, if the process is paused at that moment.
import { freePorts } from "../../src/cli/shared/local_cluster.ts";
import { assertEquals } from "../assert.ts";
import { longTest } from "../permissions.ts";
import { PaxosProcess, runPaxos } from "../support/paxos_process.ts";
import { withFiles } from "./user_files.ts";

/**
 * The second reading of the clock after a command is the last one under the timer. A native sort cannot be interrupted,
 * like a pause.
 */
const PAUSING = `import { collection, machine } from "${import.meta.resolve("../../src/machine/machine.ts")}";
const [now, numbers] = [performance.now.bind(performance), Float64Array.from({ length: 1e7 }, Math.random)];
let readings = 0;
performance.now = () => {
  const ms = now();
  if (--readings === 0) numbers.sort();
  return ms;
};
export default machine({
  name: "pausing",
  timeLimitMs: 200,
  collections: { marks: collection() },
  commands: { pause({ marks }) { marks.set("paused", true); readings = 2; } },
});`;

longTest("a node chooses a command and goes on if the time limit fires just after that command", async () => {
  const [A, B, http] = freePorts(3).map((port) => ({ host: "127.0.0.1", port }));
  const configuration = { cluster: "paused", nodes: { A, B } };
  await withFiles({ "m.ts": PAUSING, "paxos.json": JSON.stringify(configuration) }, async (dir) => {
    const config = ["--config", `${dir}/paxos.json`];
    const server = new PaxosProcess(["serve", "--dev", ...config, "--http", `${http!.port}`, "--node", `${dir}/m.ts`]);
    const limit = setTimeout(() => server.kill(), 30_000);
    try {
      await server.line(/is ready/);
      assertEquals((await runPaxos(["propose", "A", "pause", "--timeout", "20", ...config])).code, 0, server.tail);
      const stored = await fetch(`http://127.0.0.1:${http!.port}/values/_machine/marks/paused`);
      assertEquals((await stored.text()).trim(), "true", server.tail);
    } finally {
      clearTimeout(limit);
      await server.kill();
    }
  });
});
