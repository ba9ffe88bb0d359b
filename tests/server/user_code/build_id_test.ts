// The build ID that `paxos serve` gives a file. The layout records it.
import { freePorts } from "../../../src/cli/shared/local_cluster.ts";
import { PaxosClient } from "../../../src/client/client.ts";
import { LAYOUT_KEY } from "../../../src/machine/machine_keys.ts";
import { parseLayout } from "../../../src/machine/deploys/layout.ts";
import { temporaryDirectory } from "../../../src/system/storage/temporary_directory.ts";
import { assertEquals, assertNotEquals } from "../../assert.ts";
import { longTest } from "../../permissions.ts";
import { serveHere } from "../../support/serve_here.ts";

/** The last item is beyond the first page, so the switch succeeds. */
const MACHINE = `
  import { collection, each, machine } from "${import.meta.resolve("../../../src/machine/machine.ts")}";
  import { buildId, version } from "./release.ts";
  const increment = each("items", (value, id) => id === 1999 ? undefined : value + 1);
  export default machine({
    name: "items", buildId,
    versions: version === 1 ? {} : { 2: { data: increment, calls: {} } },
    collections: { items: collection() },
    commands: { fill({ items }, count) { for (let id = 0; id < count; id++) items.set(id, 0); } },
  });`;

longTest("a build is identified by its buildId, or else by its file and imports, wherever they are", async () => {
  using directory = temporaryDirectory("paxos-test-");
  const nodes = Object.fromEntries(freePorts(2).map((port, index) => ["AB"[index]!, { host: "127.0.0.1", port }]));
  const cluster = { cluster: "two", nodes };
  const config = `${directory.path}/paxos.json`;
  Deno.writeTextFileSync(config, JSON.stringify({ ...cluster, stateDir: `${directory.path}/state` }));
  async function deploy(version: number, comment = "", buildId?: string): Promise<readonly number[] | undefined> {
    const folder = Deno.makeTempDirSync({ dir: directory.path });
    const release = `export const version = ${version}, buildId = ${JSON.stringify(buildId)}; // ${comment}`;
    Deno.writeTextFileSync(`${folder}/machine.ts`, MACHINE);
    Deno.writeTextFileSync(`${folder}/release.ts`, release);
    await using running = new AsyncDisposableStack();
    for (const name of "AB") {
      running.use(await serveHere([name, "--node", `${folder}/machine.ts`], { PAXOS_CONFIG: config }));
    }
    using client = await PaxosClient.open(cluster);
    // A command runs only once this build has taken over.
    const fill = JSON.stringify(["fill", version === 1 ? 2000 : 0]);
    assertEquals((await client.propose(fill, { timeoutMs: 30_000 })).outcome, "chosen");
    return parseLayout(Object(await client.get({ key: LAYOUT_KEY })).value).deploy?.build?.ids;
  }
  await deploy(1);
  const hashed = await deploy(2);
  assertEquals(await deploy(2), hashed);
  assertNotEquals(await deploy(2, "edited"), hashed);
  assertEquals(await deploy(2, "", "commit"), await deploy(2, "edited", "commit"));
});
