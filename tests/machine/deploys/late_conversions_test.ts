// Version 2 takes effect with a list that forgets `pay`, and a later file of that version corrects the list.
import { defineMachine, eachTimer, migrate, setTime } from "../../../src/machine/machine.ts";
import { programOf } from "../../../src/node/machine/replicated/program.ts";
import { NEWEST_VERSION } from "../../../src/node/state/rules.ts";
import { assertEquals } from "../../assert.ts";
import { NAMES } from "../machine_cluster.ts";
import { assertSeen } from "../operator_view.ts";
import { ALL_WELL, DeployCluster } from "./deploy_cluster.ts";
import { Wallet1, Wallet2 } from "./wallets.ts";

type File = DeployCluster["Machine"];

const REPORTED = `${ALL_WELL}unversioned_timers`;
const RELEASE_0_8 = { newestVersion: 7 };
const DELAY_MS = 25_000;
const Forgetful2 = defineMachine({ ...Wallet2.definition, calls: { 2: {} } });

/** Returns a version 3 that changes nothing. */
function successorOf({ definition }: Pick<typeof Wallet2, "definition">, calls: object = definition.calls!) {
  const migrations = { ...definition.migrations, 3: [] };
  return defineMachine({ ...definition, version: 3, migrations, calls: { ...calls, 3: {} } });
}

class Wallets extends DeployCluster {
  switchTo(file: File, newestVersion = NEWEST_VERSION): void {
    this.Machine = file;
    this.reboot(NAMES, { newestVersion });
    this.run(4000);
  }

  /** Returns the timer's ID. */
  payLater(amount: number, delayMs = DELAY_MS): string {
    return JSON.parse(this.command("later", [delayMs, "pay", amount]).text!);
  }

  retry(options: object): unknown {
    return this.do(JSON.stringify([".timers.retry", options]));
  }

  finalPayments(): unknown[] {
    this.run(DELAY_MS);
    return this.stored("payments");
  }

  /** Replaces the machine's rows, as a restore does. */
  load(rows: readonly (readonly [string, string, ...unknown[]])[]): void {
    const sets = rows.filter(([key]) => key.startsWith("_machine/"))
      .map(([key, value]) => ({ op: "set", key, value }) as const);
    const steps = [{ op: "delete", key: "_machine/", prefix: true } as const, ...sets];
    assertEquals(this.write({ value: null, steps, restores: true }).outcome, "chosen");
    this.run(3000);
  }

  backUp() {
    this.run(200);
    return [...this.node("A").state.store!.rows.list];
  }
}

/** Has a timer of each version, and both are for one euro. */
function withForgottenConversion(newestVersion = NEWEST_VERSION, delayMs = DELAY_MS): Wallets {
  const cluster = new Wallets(Wallet1, { newestVersion });
  cluster.payLater(1, delayMs);
  cluster.switchTo(Forgetful2, newestVersion);
  cluster.payLater(100, delayMs);
  return cluster;
}

Deno.test("a late conversion converts the timer of the old version, and not that of the new one", async () => {
  const cluster = withForgottenConversion();
  const { timers } = cluster.ask('[".timers"]') as { timers: { call: unknown }[] };
  assertEquals(timers.map(({ call }) => call), [["pay", 1], ["pay", 100]]);
  cluster.switchTo(Wallet2);
  await assertSeen(cluster, ALL_WELL);
  assertEquals(cluster.finalPayments(), [100, 100]);
});

Deno.test("a late conversion covers a backup, also after a further version and a rollback", async () => {
  const cluster = withForgottenConversion();
  cluster.switchTo(successorOf(Forgetful2));
  const other = new Wallets(successorOf(Wallet2));
  other.load(cluster.backUp());
  other.switchTo(successorOf(Forgetful2));
  other.switchTo(successorOf(Wallet2));
  await assertSeen(other, ALL_WELL);
  assertEquals(other.finalPayments(), [100, 100]);
});

Deno.test("a timer waits if a corrected list is deleted after the next version", async () => {
  const cluster = withForgottenConversion();
  cluster.switchTo(successorOf(Wallet2));
  cluster.switchTo(successorOf(Wallet2, {}));
  await assertSeen(cluster, "ABC ready, doctor fails: missing_command");
  assertEquals(cluster.finalPayments(), [100]);
});

Deno.test("a late conversion covers the saved timers of a machine without a cluster", () => {
  const forgetful = migrate(new Forgetful2(), { version: 1, timers: [[1000, "pay", 1]] });
  forgetful.do("later", [1000, "pay", 100]);
  const wallet = new Wallet2();
  wallet.restore(forgetful.save());
  setTime(wallet, 1000);
  assertEquals(wallet.ask("balance"), 200);
});

for (const [when, newestVersion] of Object.entries({ "after": NEWEST_VERSION, "during": 7 })) {
  Deno.test(`a timer without a version is reported ${when} an upgrade, until the operator states it`, async () => {
    const cluster = withForgottenConversion(7);
    cluster.switchTo(Wallet2, newestVersion);
    await assertSeen(cluster, REPORTED, "timers of pay");
    for (const wrong of [{ version: "3" }, { version: "0" }, { version: "1", as: "pay" }]) {
      assertEquals(cluster.retry({ name: "pay", ...wrong }), "argument");
    }
    assertEquals(cluster.retry({ name: "pay", version: "1" }), { retried: 1 });
    assertEquals(cluster.retry({ name: "pay", version: "2" }), { retried: 0 });
    cluster.run(3000);
    await assertSeen(cluster, ALL_WELL);
    assertEquals(cluster.finalPayments(), [100, 100]);
  });
}

Deno.test("the report on a timer without a version outlasts a further version, and ends with the timer", async () => {
  const cluster = withForgottenConversion(7);
  cluster.switchTo(Forgetful2);
  await assertSeen(cluster, ALL_WELL);
  cluster.switchTo(successorOf(Wallet2));
  await assertSeen(cluster, REPORTED);
  assertEquals(cluster.finalPayments(), [1, 100]);
  await assertSeen(cluster, ALL_WELL);
});

Deno.test("a failed timer without a version is reported, and stays failed when it gets one", async () => {
  const cluster = new Wallets(Wallet1, RELEASE_0_8);
  const id = cluster.payLater(-1, 1);
  cluster.run(500);
  cluster.switchTo(Forgetful2, 7);
  cluster.switchTo(defineMachine({ ...Wallet2.definition, calls: { 2: { pay: { argument: () => 100 } } } }));
  await assertSeen(cluster, `${ALL_WELL}unversioned_timers,failed_timers`);
  assertEquals(cluster.retry({ id, version: "1" }), { retried: 1 });
  cluster.run(3000);
  await assertSeen(cluster, `${ALL_WELL}failed_timers`);
  cluster.retry({ id });
  assertEquals(cluster.stored("payments"), [100]);
});

Deno.test("a backup of 0.8 is reported in a younger cluster, where its timers' IDs are ahead", async () => {
  const cluster = new Wallets(Wallet1, RELEASE_0_8);
  for (let count = 0; count < 30; count++) cluster.command("visit");
  cluster.payLater(1);
  cluster.switchTo(Forgetful2, 7);
  const younger = new Wallets(Wallet2);
  younger.load(cluster.backUp());
  await assertSeen(younger, REPORTED);
});

const inCents = eachTimer("pay", (euros: number) => euros * 100);
const CORRECT_DEPLOYS: Record<string, readonly [first: File, ...later: (typeof Wallet2)[]]> = {
  "has listed the conversion in time": [Wallet1, Wallet2],
  "has used eachTimer": [
    Wallet1,
    defineMachine({ ...Forgetful2.definition, migrations: { 2: inCents } }),
    defineMachine({ ...Wallet2.definition, migrations: { 2: inCents } }),
  ],
  "has changed only the answer": [
    Wallet1,
    Forgetful2,
    defineMachine({ ...Wallet2.definition, calls: { 2: { pay: { answer: String } } } }),
  ],
  "has started at version 2": [Wallet2],
};

for (const [how, [first, ...later]] of Object.entries(CORRECT_DEPLOYS)) {
  Deno.test(`no timer is reported if a cluster of 0.8 ${how}`, async () => {
    const cluster = new Wallets(first, RELEASE_0_8);
    cluster.payLater(1);
    for (const file of later) cluster.switchTo(file, 7);
    const last = later.at(-1) ?? Wallet2;
    for (const file of [last, successorOf(last)]) {
      cluster.switchTo(file);
      await assertSeen(cluster, ALL_WELL);
    }
  });
}

Deno.test("no timer is reported after the restore of a cluster that has started at version 2", async () => {
  const cluster = new Wallets(Wallet2);
  cluster.payLater(100);
  cluster.load(cluster.backUp());
  await assertSeen(cluster, ALL_WELL);
});

Deno.test("a file with the library of 0.7 gets timers without their version, and its own are not converted", async () => {
  const calls: (string | null)[] = [];
  const cluster = withForgottenConversion();
  cluster.payLater(7, 2000);
  cluster.switchTo(
    class extends Forgetful2 {
      constructor() {
        super();
        const program = programOf(this)!;
        const { command } = program;
        const spy: typeof command = (keys, update, place) => {
          if (update.timer !== undefined) calls.push(update.value);
          return command(keys, update, place);
        };
        Object.assign(program, { calls: undefined, command: spy });
      }
    },
  );
  assertEquals(new Set(calls), new Set(['["pay",7]']));
  cluster.payLater(100);
  assertEquals(cluster.data.layout.deploy?.timerVersion, undefined);
  cluster.switchTo(Wallet2);
  await assertSeen(cluster, REPORTED);
  assertEquals(cluster.retry({ name: "pay", version: "1" }), { retried: 1 });
  assertEquals(cluster.finalPayments(), [7, 100, 100, 100]);
});
