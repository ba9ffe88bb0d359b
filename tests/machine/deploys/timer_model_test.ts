// Schedules, fails, retries, restores and runs timers between random deploys. An argument lists the versions that have
// converted it, so a missed, repeated or reordered conversion shows.
import type { CallConversion } from "../../../src/machine/define/collection_types.ts";
import {
  collection,
  eachTimer,
  machine,
  type MachineVersion,
  type MigrationStep,
  walk,
} from "../../../src/machine/machine.ts";
import { Random } from "../../../src/machine/define/random.ts";
import { assert, assertEquals } from "../../assert.ts";
import { sampledTest } from "../../permissions.ts";
import { MODES, NAMES } from "../machine_cluster.ts";
import { DeployCluster } from "./deploy_cluster.ts";
import { Wallet1, WALLET_1 } from "./wallets.ts";
import { machineOptions } from "../machines.ts";

/** An absent argument counts as that of version 1. */
type Marks = readonly number[] | undefined;

const WAYS = ["same", "calls", "eachTimer", "both", "eachTimer and {}"] as const;
const MAX_DELAY_MS = 14_000;

/** The builds of a machine, one version after the other. */
class Releases {
  version = 1;
  #name = "ring";
  #marks: Marks;
  readonly #versions: Record<number, MachineVersion> = {};
  /** How many timers the migrations schedule. */
  walks = 0;

  add(random: Random, seen: Set<string>): void {
    const version = ++this.version;
    // A small sample must have every way too.
    const way = WAYS.find((way) => !seen.has(way)) ?? random.pick(WAYS);
    const old = this.#name;
    const argument = (marks: Marks = []) => [...marks, version];
    const steps: MigrationStep[] = [];
    const calls: Record<string, CallConversion | "same"> = {};
    this.#versions[version] = { data: steps, calls };
    seen.add(way);
    if (way !== "same") this.#marks = argument(this.#marks);
    if (way === "same") calls[old] = "same";
    if (way === "eachTimer and {}") calls[old] = {};
    if (way === "calls" || way === "both") {
      if (way === "calls" && random.chance(0.7)) this.#name = `ring${version}`;
      calls[old] = { argument, ...(this.#name !== old && { as: this.#name }) };
    }
    if (way === "both" || way.startsWith("eachTimer")) steps.push(eachTimer(old, argument));
    if (!random.chance(0.3)) return;
    const name = this.#name;
    const marks = this.#marks;
    const ms = random.below(MAX_DELAY_MS);
    const options = random.pick([undefined, { uses: [], timers: true }]);
    steps.push(walk("flags", (_db, _item, { now }, timers) => timers.schedule(now + ms, name, marks), options));
    this.walks++;
  }

  get build() {
    const name = this.#name;
    const marks = this.#marks;
    const options = machineOptions({
      name: "bell",
      collections: { flags: collection<"broken", boolean>(), runs: collection<number, string>() },
      commands: {
        setBroken: ({ flags }, isBroken: boolean) => flags.set("broken", isBroken),
        later: (_, ms: number, { now, timers }) => timers.schedule(now + ms, name, marks),
        ring({ flags, runs }, given: Marks) {
          if (flags.get("broken")) throw new Error("broken");
          runs.set(runs.count(), `${given}` === `${marks}` ? "right" : `${given} instead of ${marks}`);
        },
      },
    });
    const { ring, ...others } = options.commands;
    return machine({ ...options, versions: { ...this.#versions }, commands: { ...others, [name]: ring } });
  }
}

function play(seed: number, seen: Set<string>): void {
  const random = new Random(seed);
  const releases = new Releases();
  const cluster = new DeployCluster(releases.build, { nodeClass: random.pick(Object.values(MODES)), seed });
  const run = (...call: unknown[]) => {
    const { outcome, text } = cluster.command(...call);
    assertEquals(outcome, "chosen", `seed ${seed}: ${text} ${cluster.logged("has halted")}`);
    return JSON.parse(text ?? "null");
  };
  const retry = () => run(".timers.retry", { state: "failed" }).retried > 0 && seen.add("retried");
  const assertRuns = () => assertEquals(cluster.stored("runs").filter((run) => run !== "right"), [], `seed ${seed}`);
  let scheduled = 0;
  let backup: { rows: Record<string, string>; scheduled: number } | undefined;
  for (let turn = 0; turn < 4; turn++) {
    run("setBroken", random.chance(0.5));
    for (let count = 0; count < 3; count++, scheduled++) run("later", random.below(MAX_DELAY_MS));
    if (random.chance(0.3)) retry();
    if (turn === 0 || random.chance(0.4)) backup = { rows: cluster.backUp(), scheduled };
    // One deploy spans many versions, whose steps must not take the build's version for their own.
    for (let count = turn === 1 ? 6 : 1 + random.below(2); count > 0; count--) releases.add(random, seen);
    cluster.Machine = releases.build;
    cluster.restart(NAMES);
    assertRuns();
    if (backup === undefined || turn !== 2) continue;
    cluster.load(backup.rows);
    scheduled = backup.scheduled;
    seen.add("restored");
  }
  run("setBroken", false);
  retry();
  cluster.run(MAX_DELAY_MS);
  assertEquals(cluster.stored("runs"), Array(scheduled + releases.walks).fill("right"), `seed ${seed}`);
  if (releases.walks > 0) seen.add("scheduled by a walk");
}

sampledTest("each timer runs once, and each later version converts it once, by calls or by eachTimer", (scale) => {
  const seen = new Set<string>();
  for (let seed = 1; seed <= scale(1, 25); seed++) play(seed, seen);
  for (const what of [...WAYS, "retried", "restored", "scheduled by a walk"]) assert(seen.has(what), what);
});

Deno.test("a timer that a step converts or schedules has the step's version, also if the build has a later one", () => {
  const cluster = new DeployCluster(Wallet1);
  cluster.command(["visit"], ["later", [12_000, "pay", 1]]);
  const steps = [
    eachTimer("pay", (euros: number) => euros * 100),
    walk("visits", (_db, _item, { now }, timers) => timers.schedule(now, "pay", 7)),
  ];
  const calls = { pay: { argument: (cents: number) => cents + 1 } };
  cluster.deploy(machine({ ...WALLET_1, versions: { 2: { data: steps, calls: {} }, 3: { calls } } }));
  assertEquals(cluster.stored("payments"), [8, 101]);
});
