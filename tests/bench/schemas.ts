// Measures what Zod's schemas add to the CPU time with which an embedded one-node cluster starts.
//
//   deno task bench schemas [--items 200000] [--rounds 5] [--index]
//
// Each start is that of a new build, so it lasts until all items have been checked. It includes loading the library,
// and with schemas also Zod.
import process from "node:process";
import { parseArgs } from "node:util";
import { optionsOf } from "../torture/deploys/script.ts";
import { takeTurns } from "./rounds.ts";

type Step = "load" | "types" | "schemas";
type Order = { email: string; status: "open" | "paid"; at: number; cents: number; seats: string[]; note?: unknown };

const BATCH = 1000;

const { items, rounds, index, step, stateDir } = optionsOf("tests/bench/schemas.ts", () => {
  const { values } = parseArgs({
    args: Deno.args,
    options: {
      items: { type: "string", default: "200000" },
      rounds: { type: "string", default: "5" },
      index: { type: "boolean", default: false },
      // These two are for the processes that this script starts.
      step: { type: "string" },
      stateDir: { type: "string", default: "" },
    },
  });
  const counts = { items: Number(values.items), rounds: Number(values.rounds) };
  if (Object.values(counts).every((count) => Number.isInteger(count) && count > 0)) return { ...values, ...counts };
  throw new Error("--items and --rounds take whole numbers from 1");
});

async function zodSchemas(onCheck: () => void) {
  const { z } = await import("zod");
  const value = z.object({
    email: z.email(),
    status: z.enum(["open", "paid"]),
    at: z.int(),
    cents: z.int().nonnegative(),
    seats: z.array(z.string()),
    note: z.string().max(100).optional(),
  });
  const { validate } = value["~standard"];
  return {
    key: z.int(),
    value: { "~standard": { version: 1 as const, validate: (item: unknown) => (onCheck(), validate(item)) } },
  };
}

async function runStep(): Promise<void> {
  const { collection, machine } = await import("../../src/machine/machine.ts");
  const { runNode } = await import("../../src/embed/run_node.ts");
  let checked = 0;
  const orders = collection<number, Order>(step === "schemas" ? await zodSchemas(() => checked++) : {});
  const Shop = machine({
    name: "shop",
    buildId: crypto.randomUUID(),
    collections: { orders: index ? orders.index("byEmail", ({ email }) => [email]) as typeof orders : orders },
    commands: {
      fill({ orders }, first: number) {
        for (let id = first; id < Math.min(first + BATCH, items); id++) {
          const email = `user${id % 4000}@example.com`;
          orders.set(id, { email, status: id % 2 ? "open" : "paid", at: 1.8e12 + id, cents: id, seats: ["A1", "A2"] });
        }
      },
    },
    queries: { count: ({ orders }) => orders.count() },
  });
  await using node = await runNode({ machine: Shop, stateDir });
  const shop = node.client.connect(Shop, { timeoutMs: 60_000 });
  for (let first = 0; step === "load" && first < items; first += BATCH) await shop.do("fill", first);
  if (await shop.ask("count") !== items) throw new Error("items are missing");
  if (step === "schemas" && checked < items) throw new Error(`only ${checked} items have been checked`);
  const { user, system } = process.cpuUsage();
  console.log((user + system) / 1000);
}

/** Returns the CPU time of the process in milliseconds. */
async function start(step: Step, stateDir: string): Promise<number> {
  const flags = ["-A", "--quiet", `--import-map=${import.meta.resolve("../../src/npm_import_map.json")}`];
  const options = [`--step=${step}`, `--stateDir=${stateDir}`, `--items=${items}`, ...index ? ["--index"] : []];
  const args = ["run", ...flags, "--unstable-net", import.meta.url, ...options];
  const { success, stdout } = await new Deno.Command(Deno.execPath(), { args, stderr: "inherit" }).output();
  if (!success) throw new Error(`the step ${step} has failed`);
  return Number(new TextDecoder().decode(stdout));
}

async function compare(): Promise<void> {
  const stateDir = await Deno.makeTempDir({ prefix: "paxos-bench-" });
  try {
    await start("load", stateDir);
    const steps: Step[] = ["types", "schemas"];
    const times = await takeTurns(steps, rounds, (step) => start(step, stateDir));
    const [types, schemas] = times.map((all) => all.toSorted((a, b) => a - b)[all.length >> 1]!);
    steps.forEach((step, at) => console.log(`With ${step}, CPU ms: ${times[at]!.map(Math.round).join(", ")}`));
    console.log(`The schemas add ${Math.round(100 * (schemas! / types! - 1))} % to the median.`);
  } finally {
    await Deno.remove(stateDir, { recursive: true });
  }
}

await (step === undefined ? compare() : runStep());
