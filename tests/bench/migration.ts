// Times a conversion from euros to cents on three nodes, in both modes, under the load of `fault deploys`.
// The same load then runs without a migration.
//
//   deno task bench migration [--items 50000,500000]
//
// The exit code is 1 after a wrong answer or an inexact sum.
import { parseArgs } from "node:util";
import { sleep } from "../support/until.ts";
import { type Build, Deployment, type Progress } from "../torture/deploys/deployment.ts";
import { isCommand, latencies, underLoad } from "../torture/deploys/load.ts";
import { Model } from "../torture/deploys/model.ts";
import { log, optionsOf, parseItems } from "../torture/deploys/script.ts";
import { printTable, rounded } from "./table.ts";

const MODES = [{ mode: "Default", master: false }, { mode: "`--master`", master: true }];
const BASELINE_MS = 3000;

const sizes = optionsOf("tests/bench/migration.ts", () => {
  const { values } = parseArgs({
    args: Deno.args,
    options: { items: { type: "string", default: "50000,500000" } },
  });
  return values.items.split(",").map(parseItems);
});

async function measure(deployment: Deployment, model: Model, items: number, build: Build) {
  const commandsDuring = async (action: () => Promise<unknown>) =>
    (await underLoad(deployment, model, action)).filter(isCommand);
  const seen: Progress[] = [];
  // In a rolling restart, the last node would restart during the migration.
  const [, during] = await Promise.all([
    deployment.deploy(deployment.cluster.names, build),
    deployment.awaitSwitch(build).then(() => commandsDuring(() => deployment.followMigration(build, seen))),
  ]);
  const baseline = await commandsDuring(() => sleep(BASELINE_MS));
  const secondsUntil = ({ atMs }: Progress) => (atMs - seen[0]!.atMs) / 1000;
  const seconds = secondsUntil(seen.at(-1)!);
  return [
    ...[seconds, 1e6 * seconds / items].map(rounded),
    during.filter(({ ending }) => ending !== "answered").length,
    ...[during, baseline].map((calls) => latencies(calls).map(rounded).join(" / ")),
  ];
}

const rows: (string | number)[][] = [];
for (const { mode, master } of MODES) {
  for (const items of sizes) {
    await Deployment.run({ master }, async (deployment) => {
      const model = new Model(items);
      await deployment.bootstrap("newCommand", model);
      rows.push([mode, items, ...await measure(deployment, model, items, "cents")]);
      log(rows.at(-1)!.join(" | "));
      await model.checkSum(deployment.cluster.client, "A");
    });
  }
}
printTable([
  ["Mode", "Items", "Time, s", "Per item, µs", "Failed", "During, ms", "After, ms"],
  ...rows,
]);
