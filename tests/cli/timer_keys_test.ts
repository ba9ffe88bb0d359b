// What the commands for keys do beside the timers of a state machine.
import { collection, machine } from "@paxos/paxos/machine";
import { FAILED_PREFIX } from "../../src/machine/machine_keys.ts";
import { assert, assertEquals, assertStringIncludes } from "../assert.ts";
import { systemTest } from "../permissions.ts";
import { fileOf, start } from "./backup_cluster.ts";

const Billing = machine({
  name: "billing",
  collections: { bills: collection() },
  commands: {
    plan(_, __, { now, timers }) {
      for (const inMs of [1, 3_600_000]) timers.schedule(now + inMs, "bill", "x".repeat(8000));
    },
    bill() {
      throw new Error("already paid");
    },
  },
});

systemTest("the commands work on a store that has a pending and a failed timer", async (t) => {
  await using cluster = await start(Billing);
  const { servers, run } = cluster;
  await cluster.call("plan");
  const stores = () => servers.running.values().map(({ node }) => node.state.store);
  await servers.until(
    "a timer has failed",
    () => stores().every(({ rows }) => [...rows.withPrefix(FAILED_PREFIX)].length === 1),
  );
  const timerKeys = async () => Object.keys(await cluster.values()).filter((key) => key.includes(".timers"));

  await t.step("a restore counts the size of the failed timer as used", async () => {
    await run(0, ["quota", "100kB"]);
    await cluster.restore(0, fileOf({ report: "x".repeat(80_000) }), "--dry-run");
    assertStringIncludes(await cluster.restore(1, fileOf({ report: "x".repeat(88_000) })), "is the limit");
  });

  await t.step("kv del names a command that cancels the timer, also with --repair", async () => {
    const keys = await timerKeys();
    assertEquals(keys.length, 2);
    assertStringIncludes(await run(1, ["kv", "del", "_machine/.timers_failed", "--prefix"]), "--state failed");
    for (const key of keys) {
      const [advice, call] = /paxos (machine cancel .*)/.exec(await run(1, ["kv", "del", key]))!;
      assertStringIncludes(await run(1, ["kv", "del", key, "--repair"]), advice);
      await run(0, call!.split(" "));
    }
    assertEquals(await timerKeys(), []);
    assert(!(await run(1, ["kv", "del", "_machine/"])).includes("--repair"));
  });
});
