// Waiting timers that a new build cannot run.
import { eachTimer, machine, type MachineVersion } from "../../../src/machine/machine.ts";
import { assertEquals } from "../../assert.ts";
import { longTest } from "../../permissions.ts";
import { MODES, NAMES } from "../machine_cluster.ts";
import { assertSeen } from "../operator_view.ts";
import { ALL_WELL, DeployCluster } from "./deploy_cluster.ts";
import { ClosedWallet2, StrictWallet2, Wallet1, Wallet2, wallet2With, Wallet3, WALLET_1, WALLET_2 } from "./wallets.ts";

const STRANDED = "ABC ready, doctor fails: missing_command";
const DAY_MS = 86_400_000;
const { pay: _, ...others } = WALLET_1.commands;
const WithoutPay = machine({ ...WALLET_1, commands: others });
const STRANDING = {
  "its command was removed": ClosedWallet2,
  "its list was deleted": machine({ ...WALLET_1, versions: { 3: { calls: {} } } }),
};

for (const [mode, nodeClass] of Object.entries(MODES)) {
  const withTimer = (ms: number) => {
    const cluster = new DeployCluster(Wallet1, { nodeClass });
    cluster.command("later", [ms, "pay", 1]);
    return cluster;
  };

  Deno.test(`the first node without a timer's command reports it, until the timer is cancelled, ${mode}`, async () => {
    const cluster = withTimer(DAY_MS);
    cluster.deploy(WithoutPay, "A");
    await assertSeen(cluster, `${STRANDED},other_file`, "node A cannot run the waiting timers of pay");
    cluster.command(".timers.cancel", { name: "pay", state: "all" });
    cluster.run(3000);
    await assertSeen(cluster, `${ALL_WELL}other_file`);
  });

  Deno.test(`a timer that an old node schedules during the deploy is reported too, ${mode}`, async () => {
    const cluster = new DeployCluster(Wallet1, { nodeClass });
    cluster.deploy(StrictWallet2, "A");
    await assertSeen(cluster, `${ALL_WELL}newer_file`);
    cluster.command("later", [DAY_MS, "pay", 1]);
    cluster.run(3000);
    await assertSeen(cluster, `${STRANDED},newer_file`);
  });

  Deno.test(`a timer without a conversion waits beyond its time, and runs once a fix has one, ${mode}`, async () => {
    const cluster = withTimer(20_000);
    cluster.deploy(StrictWallet2);
    await assertSeen(cluster, STRANDED, "timers of pay");
    cluster.command("later", [6000, "visit"]);
    cluster.run(10_000);
    assertEquals(cluster.stored("payments"), []);
    assertEquals(cluster.ask('["visitors"]'), 1);
    cluster.deploy(Wallet2);
    assertEquals(cluster.stored("payments"), [100]);
    await assertSeen(cluster, ALL_WELL);
  });

  Deno.test(`a timer without a conversion does not hold up the newer timers of its command, ${mode}`, () => {
    const cluster = withTimer(20_000);
    cluster.deploy(StrictWallet2);
    cluster.command("later", [7000, "pay", 5]);
    cluster.run(30_000);
    assertEquals(cluster.stored("payments"), [5]);
  });

  for (const [when, Next] of Object.entries(STRANDING)) {
    Deno.test(`a timer waits if ${when}, until a retry gives it to a current command, ${mode}`, async () => {
      const cluster = withTimer(12_000);
      for (const Machine of [StrictWallet2, Next]) {
        cluster.Machine = Machine;
        cluster.restart(NAMES);
      }
      await assertSeen(cluster, STRANDED);
      cluster.run(4000);
      assertEquals(cluster.stored("payments"), []);
      assertEquals(cluster.do('[".timers.retry",{"name":"pay","as":"visit"}]'), { retried: 1 });
      cluster.run(6000);
      assertEquals(cluster.ask('["visitors"]'), 1);
      await assertSeen(cluster, ALL_WELL);
    });
  }

  Deno.test(`a later version's eachTimer waits until an earlier missing conversion is deployed, ${mode}`, () => {
    const cluster = withTimer(30_000);
    const third = { data: eachTimer("pay", (cents: number) => cents + 1), calls: {} };
    const buildWith = (calls: MachineVersion["calls"]) =>
      machine({ ...WALLET_1, versions: { 2: { calls }, 3: third } });
    cluster.deploy(buildWith({ pay: {}, balance: {} }), "AB");
    assertEquals(cluster.data.version, 1);
    cluster.deploy(buildWith(WALLET_2.versions![2]!.calls));
    cluster.run(7000);
    assertEquals(cluster.stored("payments"), [101]);
  });

  const data = eachTimer("pay", (euros: number) => euros * 100);
  const remedies = { calls: Wallet3, eachTimer: wallet2With({ data, calls: { pay: {}, balance: {} } }) };
  for (const [remedy, Next] of Object.entries(remedies)) {
    Deno.test(`a timer that ${remedy} converts is not reported, and runs, ${mode}`, async () => {
      const cluster = withTimer(15_000);
      cluster.deploy(Next, "A");
      await assertSeen(cluster, `${ALL_WELL}newer_file`);
      cluster.deploy(Next, "B");
      await assertSeen(cluster, `${ALL_WELL}older_file`);
      cluster.run(7000);
      assertEquals(cluster.stored("payments"), [100]);
    });
  }
}

Deno.test("old nodes do not report the timers of a command that a deploy adds", async () => {
  const cluster = new DeployCluster(WithoutPay);
  cluster.deploy(Wallet1, "AB");
  assertEquals(cluster.command("later", [DAY_MS, "pay", 1]).outcome, "chosen");
  cluster.run(35_000);
  await assertSeen(cluster, `${ALL_WELL}other_file`);
});

longTest("a stranded timer is found behind more timers than one step reads", async () => {
  const cluster = new DeployCluster(Wallet1);
  for (let count = 0; count < 30; count++) {
    const calls = Array(10).fill(["later", [DAY_MS, "visit", "x".repeat(7500)]]);
    assertEquals(cluster.command(...calls).outcome, "chosen");
  }
  cluster.command("later", [2 * DAY_MS, "pay", 1]);
  cluster.deploy(StrictWallet2, "A");
  await assertSeen(cluster, `${STRANDED},newer_file`, "timers of pay");
});
