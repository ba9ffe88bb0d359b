// Schedules, fails, retries, restores and runs timers between random deploys. An argument lists the versions that have
// converted it, so a missed, repeated or reordered conversion shows.
import type { CallConversion } from "../../../src/machine/keyed/definition.ts";
import { collection, defineMachine, eachTimer, type MigrationStep, walk } from "../../../src/machine/machine.ts";
import { Random } from "../../../src/machine/random.ts";
import { assert, assertEquals } from "../../assert.ts";
import { sampledTest } from "../../permissions.ts";
import { MODES, NAMES } from "../machine_cluster.ts";
import { DeployCluster } from "./deploy_cluster.ts";
import { Wallet1 } from "./wallets.ts";

/** An absent argument counts as that of version 1. */
type Marks = readonly number[] | undefined;

const WAYS = ["no list", "empty list", "calls", "eachTimer", "both", "eachTimer and {}"] as const;
const MAX_DELAY_MS = 14_000;

/** The files of a machine, one version after the other. */
class Releases {
  version = 1;
  #name = "ring";
  #marks: Marks;
  readonly #migrations: Record<number, MigrationStep[]> = {};
  readonly #calls: Record<number, Record<string, CallConversion>> = {};
  /** How many timers the migrations schedule. */
  walks = 0;

  add(random: Random, seen: Set<string>): void {
    const version = ++this.version;
    // A small sample must have every way too.
    const way = WAYS.find((way) => !seen.has(way)) ?? random.pick(WAYS);
    const old = this.#name;
    const argument = (marks: Marks = []) => [...marks, version];
    const steps: MigrationStep[] = this.#migrations[version] = [];
    seen.add(way);
    if (way !== "no list" && way !== "empty list") this.#marks = argument(this.#marks);
    if (way === "empty list") this.#calls[version] = {};
    if (way === "eachTimer and {}") this.#calls[version] = { [old]: {} };
    if (way === "calls" || way === "both") {
      if (way === "calls" && random.chance(0.7)) this.#name = `ring${version}`;
      this.#calls[version] = { [old]: { argument, ...(this.#name !== old && { as: this.#name }) } };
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

  get file() {
    const name = this.#name;
    const marks = this.#marks;
    const { definition } = defineMachine({
      name: "bell",
      timeLimitMs: 1000,
      collections: { flags: collection<"broken", boolean>(), runs: collection<number, string>() },
      commands: {
        setBroken: ({ flags }, isBroken: boolean) => flags.set("broken", isBroken),
        later: (_, ms: number, { now }, timers) => timers.schedule(now + ms, name, marks),
        ring({ flags, runs }, given: Marks) {
          if (flags.get("broken")) throw new Error("broken");
          runs.set(runs.count(), `${given}` === `${marks}` ? "right" : `${given} instead of ${marks}`);
        },
      },
    });
    const { ring, ...others } = definition.commands;
    const history = { version: this.version, migrations: { ...this.#migrations }, calls: { ...this.#calls } };
    return defineMachine({ ...definition, ...history, commands: { ...others, [name]: ring } });
  }
}

function backUp(cluster: DeployCluster): Map<string, string> {
  cluster.run(200);
  const rows = cluster.node("A").state.store!.rows.list.filter(([key]) => key.startsWith("_machine/"));
  return new Map(rows.map(([key, value]) => [key, value]));
}

function restore(cluster: DeployCluster, backup: Map<string, string>): void {
  const sets = [...backup].map(([key, value]) => ({ op: "set", key, value }) as const);
  const steps = [{ op: "delete", key: "_machine/", prefix: true } as const, ...sets];
  assertEquals(cluster.write({ value: null, steps, restores: true }).outcome, "chosen");
  cluster.run(2000);
}

function play(seed: number, seen: Set<string>): void {
  const random = new Random(seed);
  const releases = new Releases();
  const cluster = new DeployCluster(releases.file, { nodeClass: random.pick(Object.values(MODES)), seed });
  const run = (...call: unknown[]) => {
    const { outcome, text } = cluster.command(...call);
    assertEquals(outcome, "chosen", `seed ${seed}: ${text} ${cluster.logged("has halted")}`);
    return JSON.parse(text ?? "null");
  };
  const retry = () => run(".timers.retry", { state: "failed" }).retried > 0 && seen.add("retried");
  const assertRuns = () => assertEquals(cluster.stored("runs").filter((run) => run !== "right"), [], `seed ${seed}`);
  let scheduled = 0;
  let backup: { rows: Map<string, string>; scheduled: number } | undefined;
  for (let turn = 0; turn < 4; turn++) {
    run("setBroken", random.chance(0.5));
    for (let count = 0; count < 3; count++, scheduled++) run("later", random.below(MAX_DELAY_MS));
    if (random.chance(0.3)) retry();
    if (turn === 0 || random.chance(0.4)) backup = { rows: backUp(cluster), scheduled };
    // One deploy spans many versions, whose steps must not take the file's version for their own.
    for (let count = turn === 1 ? 6 : 1 + random.below(2); count > 0; count--) releases.add(random, seen);
    cluster.Machine = releases.file;
    cluster.restart(NAMES);
    assertRuns();
    if (backup === undefined || turn !== 2) continue;
    restore(cluster, backup.rows);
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

Deno.test("a timer that a step converts or schedules has the step's version, also if the file has a later one", () => {
  const cluster = new DeployCluster(Wallet1);
  cluster.command(["visit"], ["later", [12_000, "pay", 1]]);
  const steps = [
    eachTimer("pay", (euros: number) => euros * 100),
    walk("visits", (_db, _item, { now }, timers) => timers.schedule(now, "pay", 7)),
  ];
  const calls = { 3: { pay: { argument: (cents: number) => cents + 1 } } };
  cluster.deploy(defineMachine({ ...Wallet1.definition, version: 3, migrations: { 2: steps, 3: [] }, calls }));
  assertEquals(cluster.stored("payments"), [8, 101]);
});
