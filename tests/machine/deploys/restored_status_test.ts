// `restore` returns once no node reports that it is busy with the restored items.
import { collection, machine } from "../../../src/machine/machine.ts";
import { assert, assertEquals } from "../../assert.ts";
import { MODES, spend } from "../machine_cluster.ts";
import { text } from "../schemas.ts";
import { DeployCluster } from "./deploy_cluster.ts";

const BUSY = ["restoring", "checking_items", "switch_due"];

/** The check of the items takes several steps, so heartbeats report it. */
function release(buildId: string) {
  const standard = text["~standard"];
  const validate = (given: unknown) => (spend(5), standard.validate(given));
  const value: typeof text = { "~standard": { ...standard, validate } };
  return machine({
    name: "notes",
    buildId,
    collections: { notes: collection({ key: text, value }) },
    commands: { add: ({ notes }, key: string) => void notes.set(key, key) },
    queries: { count: ({ notes }) => `${buildId} ${notes.count()}` },
  });
}

for (const [mode, nodeClass] of Object.entries(MODES)) {
  Deno.test(`after a restore, a node is busy until its build takes over, despite late heartbeats, ${mode}`, () => {
    const old = new DeployCluster(release("old"));
    for (let n = 0; n < 20; n++) old.command("add", `n${n}`);
    const backup = old.backUp();
    const cluster = new DeployCluster(release("new"), { nodeClass, latencyMs: 20 });
    cluster.command("add", "b");
    cluster.load({ ...backup, "_machine/": "restoring" });
    cluster.submit({
      value: null,
      steps: [{ op: "set", key: "_machine/", value: backup["_machine/"]! }],
      restores: true,
    });
    const blocked = new Set<string>();
    for (let ms = 0; ms < 3000; ms++) {
      cluster.run(1);
      for (const { name, state, execution: { health } } of cluster.nodes) {
        if (state.dataVersion!.blocker === null) continue;
        blocked.add(name);
        assert(
          health.status(null).troubles.some(({ code = "" }) => BUSY.includes(code)),
          `${name} is idle after ${ms} ms`,
        );
      }
    }
    assertEquals(blocked.size, 3);
    assertEquals(cluster.everywhere("count"), "new 20");
  });
}
