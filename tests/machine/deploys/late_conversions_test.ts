// Version 2 takes effect with a list that wrongly calls `pay` the same, and a later build of that version corrects the
// list.
import { eachTimer, machine, migrate, setTime } from "../../../src/machine/machine.ts";
import { revisionAt } from "../../../src/store/steps.ts";
import { assertEquals } from "../../assert.ts";
import { NAMES, START_MS } from "../machine_cluster.ts";
import { assertSeen } from "../operator_view.ts";
import { ALL_WELL, DeployCluster } from "./deploy_cluster.ts";
import { Wallet1, Wallet2, wallet2With, WALLET_1, WALLET_2 } from "./wallets.ts";

type Build = DeployCluster["Machine"];
type Version = typeof CORRECT;

const REPORTED = `${ALL_WELL}unversioned_timers`;
const DELAY_MS = 25_000;
const CORRECT = WALLET_2.versions![2]!;
const FORGETFUL = { ...CORRECT, calls: { pay: "same", balance: "same" } } as const;
const Forgetful2 = wallet2With(FORGETFUL);

/** Returns a version 3 that changes nothing. */
const successorOf = (second: Version) => machine({ ...WALLET_1, versions: { 2: second, 3: { calls: {} } } });

class Wallets extends DeployCluster {
  switchTo(build: Build): void {
    this.Machine = build;
    this.reboot(NAMES);
    this.run(4000);
  }

  payLater(amount: number): void {
    this.command("later", [DELAY_MS, "pay", amount]);
  }

  /** Stores a timer that states no version, with the ID that the next instance would give it. Returns that ID. */
  putUnversionedTimer(amount: number, delayMs = DELAY_MS): string {
    this.run(200);
    const time = String(START_MS + this.nowMs + delayMs).padStart(15, "0");
    const revision = String(revisionAt(this.node("A").instanceNumber)).padStart(16, "0");
    const id = `${time}-${revision}-00000`;
    this.putRows({ [`_machine/.timers/${id}`]: `["pay",${amount}]` });
    return id;
  }

  /** Stores the rows of a switch to version 2, which by default do not say what version the timers have. */
  putSwitch(deploy = '{"applied":{},"oldestCaller":1}'): void {
    this.putRows({
      "_machine/": '{"name":"wallet","version":2}',
      "_machine/.layout": `{"indexes":{},"unfilled":[],"steps":[],"deploy":${deploy}}`,
    });
  }

  retry(options: object): unknown {
    return this.do(JSON.stringify([".timers.retry", options]));
  }

  finalPayments(): unknown[] {
    this.run(DELAY_MS);
    return this.stored("payments");
  }
}

/** Has a timer of each version, and both are for one euro. */
function withForgottenConversion(): Wallets {
  const cluster = new Wallets(Wallet1);
  cluster.payLater(1);
  cluster.switchTo(Forgetful2);
  cluster.payLater(100);
  return cluster;
}

/** The same, but neither timer states its version. */
function withUnversionedTimers(): Wallets {
  const cluster = new Wallets(Wallet1);
  cluster.putUnversionedTimer(1);
  cluster.putSwitch();
  cluster.switchTo(Forgetful2);
  cluster.putUnversionedTimer(100);
  return cluster;
}

Deno.test("a call conversion added after the deploy converts only the timers of the old version", async () => {
  const cluster = withForgottenConversion();
  const { timers } = cluster.ask('[".timers"]') as { timers: { call: unknown }[] };
  assertEquals(timers.map(({ call }) => call), [["pay", 1], ["pay", 100]]);
  cluster.switchTo(Wallet2);
  await assertSeen(cluster, ALL_WELL);
  assertEquals(cluster.finalPayments(), [100, 100]);
});

Deno.test("a call conversion added later applies to a restored backup, even after further deploys", async () => {
  const cluster = withForgottenConversion();
  cluster.switchTo(successorOf(FORGETFUL));
  const other = new Wallets(successorOf(CORRECT));
  other.load(cluster.backUp());
  other.switchTo(successorOf(FORGETFUL));
  other.switchTo(successorOf(CORRECT));
  await assertSeen(other, ALL_WELL);
  assertEquals(other.finalPayments(), [100, 100]);
});

Deno.test("an old timer waits, and is reported, if the next build drops the conversion that it needs", async () => {
  const cluster = withForgottenConversion();
  cluster.switchTo(successorOf(CORRECT));
  cluster.switchTo(machine({ ...WALLET_1, versions: { 3: { calls: {} } } }));
  await assertSeen(cluster, "ABC ready, doctor fails: missing_command");
  assertEquals(cluster.finalPayments(), [100]);
});

Deno.test("a call conversion added later applies to the saved timers of a standalone machine", () => {
  const forgetful = migrate(new Forgetful2(), { version: 1, timers: [[1000, "pay", 1]] });
  forgetful.do("later", [1000, "pay", 100]);
  const wallet = new Wallet2();
  wallet.restore(forgetful.save());
  setTime(wallet, 1000);
  assertEquals(wallet.ask("balance"), 200);
});

Deno.test("a timer without a version is reported until the operator sets one with .timers.retry", async () => {
  const cluster = withUnversionedTimers();
  cluster.switchTo(Wallet2);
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

Deno.test("a timer without a version stays reported after another upgrade, until it has run", async () => {
  const cluster = withUnversionedTimers();
  await assertSeen(cluster, ALL_WELL);
  cluster.switchTo(successorOf(CORRECT));
  await assertSeen(cluster, REPORTED);
  assertEquals(cluster.finalPayments(), [1, 100]);
  await assertSeen(cluster, ALL_WELL);
});

Deno.test("a failed timer without a version is reported, and stays failed when it gets one", async () => {
  const cluster = new Wallets(Wallet1);
  const id = cluster.putUnversionedTimer(-1, 1);
  cluster.run(500);
  cluster.putSwitch();
  cluster.switchTo(wallet2With({ calls: { pay: { argument: () => 100 } } }));
  await assertSeen(cluster, `${ALL_WELL}unversioned_timers,failed_timers`);
  assertEquals(cluster.retry({ id, version: "1" }), { retried: 1 });
  cluster.run(3000);
  await assertSeen(cluster, `${ALL_WELL}failed_timers`);
  cluster.retry({ id });
  assertEquals(cluster.stored("payments"), [100]);
});

Deno.test("a timer without a version is reported after a restore into a cluster at a lower instance", async () => {
  const cluster = new Wallets(Wallet1);
  for (let count = 0; count < 30; count++) cluster.command("visit");
  cluster.putUnversionedTimer(1);
  cluster.putSwitch();
  const younger = new Wallets(Wallet2);
  younger.load(cluster.backUp());
  await assertSeen(younger, REPORTED);
});

const CORRECT_DEPLOYS: Record<string, readonly [second: Version, deploy?: string]> = {
  "has listed the conversion in time": [CORRECT, '{"timerVersion":1,"applied":{},"oldestCaller":1,"changedCalls":[2]}'],
  "has used eachTimer": [{ ...CORRECT, data: eachTimer("pay", (euros: number) => euros * 100) }],
  "has changed only the answer": [{ ...CORRECT, calls: { pay: { answer: String } } }],
};

async function assertNotReported(cluster: Wallets, second: Version): Promise<void> {
  for (const build of [wallet2With(second), successorOf(second)]) {
    cluster.switchTo(build);
    await assertSeen(cluster, ALL_WELL);
  }
}

for (const [how, [second, deploy]] of Object.entries(CORRECT_DEPLOYS)) {
  Deno.test(`a timer without a version is not reported if the version switch ${how}`, async () => {
    const cluster = new Wallets(Wallet1);
    cluster.putUnversionedTimer(1);
    cluster.putSwitch(deploy);
    await assertNotReported(cluster, second);
  });
}

Deno.test("a timer without a version is not reported if it was scheduled after the upgrade", async () => {
  const cluster = new Wallets(Wallet2);
  cluster.putSwitch();
  cluster.putUnversionedTimer(100);
  await assertNotReported(cluster, CORRECT);
});

Deno.test("no timer is reported after the restore of a cluster that has started at version 2", async () => {
  const cluster = new Wallets(Wallet2);
  cluster.payLater(100);
  cluster.load(cluster.backUp());
  await assertSeen(cluster, ALL_WELL);
});
