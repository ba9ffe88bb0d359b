// A connection's commands keep their order while real servers take over a new build (C22 in safety.md).
import { collection, each, machine } from "../../../src/machine/machine.ts";
import { assert, assertEquals } from "../../assert.ts";
import { machineOptions } from "../../machine/machines.ts";
import { Site } from "../../operator/site.ts";
import { systemTest } from "../../permissions.ts";

const LOG = machineOptions({
  name: "log",
  collections: { lines: collection<number, number>() },
  commands: {
    even: ({ lines }, n: number) => (lines.set(lines.count(), n), lines.count()),
    odd: ({ lines }, n: number) => (lines.set(lines.count(), n), lines.count()),
    fill({ lines }) {
      for (let n = 0; n < 400; n++) lines.set(lines.count(), 0);
    },
  },
  queries: {},
});
const Log = machine(LOG);
const Extended = machine({ ...LOG, commands: { ...LOG.commands, added: LOG.commands.odd } });
const Migrated = machine({
  ...LOG,
  versions: { 2: { data: each("lines", (n: number) => n), calls: { even: "same", odd: "same", fill: "same" } } },
});
const CALL_EVERY_MS = 20;
const AFTERMATH_MS = 3000;

/** Calls two commands in turn during a rolling deploy, and for a while after it. Returns the position of each. */
async function callDuringDeploy(Next: typeof Extended | typeof Migrated, names: readonly string[]): Promise<number[]> {
  let Current: typeof Next | typeof Log = Log;
  using site = new Site({ seed: 1, master: true, createMachine: () => new Current() });
  return await site.run(async () => {
    await site.bootstrap();
    using client = await site.client();
    const log = Object(client.connect(Log, { timeoutMs: 60_000 }));
    for (let count = 0; count < 10; count++) await log.do("fill");
    const restart = async (name: string): Promise<void> => {
      await site.stop(site.node(name), "term");
      await site.start(name);
      await site.sleep(1000);
    };
    Current = Next;
    const [first, ...others] = site.names;
    await restart(first!);
    let isOver = false;
    const deploying = (async () => {
      await site.sleep(500);
      for (const name of others) await restart(name);
      await site.sleep(AFTERMATH_MS);
    })().finally(() => isOver = true);
    const calls: Promise<number>[] = [];
    while (!isOver) {
      calls.push(log.do(names[calls.length % 2], calls.length).catch((error: Error) => error));
      await site.sleep(CALL_EVERY_MS);
    }
    await deploying;
    const positions = await Promise.all(calls);
    assertEquals(positions.find((position) => typeof position !== "number"), undefined);
    return positions;
  });
}

const isRising = (numbers: readonly number[]) => numbers.every((n, at) => at === 0 || n > numbers[at - 1]!);

systemTest("commands keep their order across a migration", async () => {
  assert(isRising(await callDuringDeploy(Migrated, ["even", "odd"])));
});

systemTest("a new command is passed by others only while it waits for its build", async () => {
  const positions = await callDuringDeploy(Extended, ["even", "added"]);
  assert(!isRising(positions), "the old command has waited for the deploy too");
  for (const rest of [0, 1]) assert(isRising(positions.filter((_, at) => at % 2 === rest)));
  assert(isRising(positions.slice(-AFTERMATH_MS / CALL_EVERY_MS / 2)), "the new command still steps aside");
});
