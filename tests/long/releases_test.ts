// A sample of the scenarios of `deno task fault releases`, which the soak runs in full.
import { systemTest } from "../permissions.ts";
import { HostProcesses } from "../torture/deploys/releases/host_process.ts";
import { SCENARIOS } from "../torture/deploys/releases/scenarios.ts";

const SAMPLE = [
  "optional-field/rollback/bundles",
  "renamed-action-argument/rolling/same",
  "forgetful-migration/alone/same",
];

systemTest(
  "embedded nodes lose nothing in a rollback, and stop a renamed argument and a forgetful migration",
  async () => {
    await using processes = new HostProcesses();
    for (const name of SAMPLE) {
      await SCENARIOS.find((scenario) => scenario.name === name)!.run({ processes, master: false, log: () => {} });
    }
  },
);
