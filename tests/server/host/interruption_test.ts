// The timer of the time limit can terminate any code, without running a `catch` or `finally`.
import vm from "node:vm";
import { runNode } from "../../../src/embed/run_node.ts";
import { collection, machine } from "../../../src/machine/machine.ts";
import { Table } from "../../../src/store/rows/table.ts";
import { Messenger } from "../../../src/server/host/messenger.ts";
import { ignoreErrors } from "../../../src/system/platform/errors.ts";
import { Timers } from "../../../src/system/platform/timers.ts";
import { temporaryDirectory } from "../../../src/system/storage/temporary_directory.ts";
import { assertEquals, assertStringIncludes, assertThrows } from "../../assert.ts";
import { longTest, systemTest } from "../../permissions.ts";

const Bank = machine({
  name: "bank",
  collections: { accounts: collection<string, number>() },
  commands: {
    move({ accounts }) {
      accounts.set("cash", (accounts.get("cash") ?? 100) - 10);
      accounts.set("savings", (accounts.get("savings") ?? 0) + 10);
    },
  },
  queries: { total: ({ accounts }) => accounts.get("cash")! + accounts.get("savings")! },
});

/** Once armed, terminates the next step of a node between the two writes of `move`, and then calls `after`. */
function interrupter() {
  const { run } = Messenger.prototype;
  const { put } = Table.prototype;
  const { set: setTimer } = Timers.prototype;
  let after: (() => void) | null = null;
  let isTimed = false;
  const interruptible = (step: () => void) => {
    const then = after;
    if (then === null) return step();
    try {
      isTimed = true;
      vm.runInNewContext("step()", { step }, { timeout: 1000 });
    } catch {
      after = null;
      then();
    } finally {
      isTimed = false;
    }
  };
  Table.prototype.put = function (key, item) {
    if (isTimed && key.endsWith("savings")) Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 20_000);
    return put.call(this, key, item);
  };
  Messenger.prototype.run = function (received) {
    return run.call(this, (inputs) => interruptible(() => received(inputs)));
  };
  Timers.prototype.set = function (name, delayMs, fire) {
    setTimer.call(this, name, delayMs, () => interruptible(fire));
  };
  return {
    arm: (then: () => void) => after = then,
    [Symbol.dispose]() {
      Messenger.prototype.run = run;
      Table.prototype.put = put;
      Timers.prototype.set = setTimer;
    },
  };
}

for (const next of ["query", "stop"]) {
  longTest(`a ${next} after an interrupted step ends the node, which restarts with a whole state`, async () => {
    using directory = temporaryDirectory("paxos-test-");
    using steps = interrupter();
    const bank = new Bank();
    await using node = await runNode({ machine: bank, stateDir: directory.path, log() {} });
    await node.client.propose("move");
    const answers: Promise<unknown>[] = [];
    const query = () => node.client.getOrQuery({ key: '["total"]', local: true }).then((found) => Object(found).value);
    const interrupted = new Promise<void>((resolve) =>
      steps.arm(() => {
        answers.push(Promise.resolve(ignoreErrors(() => bank.ask("total")) ?? undefined));
        if (next === "stop") node.stop();
        else answers.push(query());
        resolve();
      })
    );
    const moved = node.client.propose("move");
    assertEquals(await Promise.race([interrupted, moved]), undefined);
    for (const answer of answers) assertEquals(await answer, undefined);
    assertStringIncludes(String(await node.finished), "interrupted the node's own code");
    assertEquals((await moved).outcome, "unknown");
    assertThrows(() => bank.ask("total"), Error, "a node runs this machine");
    await using restarted = await runNode({ machine: Bank, stateDir: directory.path });
    assertEquals(Object(await restarted.client.getOrQuery({ key: '["total"]' })).value, "100");
  });
}

systemTest("a node that is stopped from within its own step ends without an error", async () => {
  let stop = () => {};
  const node = await runNode({ temporary: true, machine: Bank, log: ({ kind }) => kind === "chosen" && stop() });
  stop = () => void node.stop();
  await node.client.propose("move");
  assertEquals(await node.finished, null);
});

longTest("a process survives pauses that begin just as a timed call returns", async () => {
  const program = `
    const now = performance.now.bind(performance);
    let isDue = false;
    performance.now = () => {
      const ms = now();
      if (isDue) {
        isDue = false;
        Deno.kill(Deno.pid, "SIGSTOP");
      }
      return ms;
    };
    const { runWithin } = await import(${
    JSON.stringify(import.meta.resolve("../../../src/system/platform/run_within.ts"))
  });
    for (let round = 0; round < 20; round++) {
      runWithin(20, () => void (isDue = true));
      await new Promise((resolve) => setTimeout(resolve));
    }
    console.log("survived");`;
  const child = new Deno.Command(Deno.execPath(), { args: ["eval", "--no-config", program], stdout: "piped" }).spawn();
  const resume = setInterval(() => ignoreErrors(() => child.kill("SIGCONT")), 170);
  const { code, stdout } = await child.output().finally(() => clearInterval(resume));
  assertEquals([code, new TextDecoder().decode(stdout)], [0, "survived\n"]);
});
