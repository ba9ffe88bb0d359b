// Takes embedded nodes through their lives under fake timers, on Deno or Node.js. It prints each step as it begins, and
// must exit by itself. The arguments are the package's name and a directory.
import assert from "node:assert/strict";
import process from "node:process";
import { mock } from "node:test";

const [library, directory] = process.argv.slice(2);

function nodeMocks(options) {
  mock.timers.enable({ now: Date.now(), ...options });
  return { tick: (ms) => mock.timers.tick(ms), restore: () => mock.timers.reset(), hasDate: options === undefined };
}

/** Stands in for Deno's `FakeTime`, which only JSR has: its handles are numbers, and it throws once it is removed. */
function numberedFakes() {
  const timers = new Map();
  let nowMs = Date.now();
  let lastId = 0;
  let isRemoved = false;
  const fake = (target, name, run) =>
    mock.method(target, name, (...given) => isRemoved ? assert.fail(`${name} is no longer faked`) : run(...given));
  fake(globalThis, "setTimeout", (fire, ms = 0) => (timers.set(++lastId, { fire, dueMs: nowMs + ms }), lastId));
  fake(globalThis, "clearTimeout", (id) => timers.delete(id));
  fake(globalThis, "setInterval", () => ++lastId);
  fake(globalThis, "clearInterval", () => {});
  fake(AbortSignal, "timeout", (ms) => {
    const controller = new AbortController();
    setTimeout(() => controller.abort(), ms);
    return controller.signal;
  });
  mock.method(Date, "now", () => nowMs);
  return {
    hasDate: true,
    tick(ms) {
      nowMs += ms;
      for (const [id, { fire, dueMs }] of [...timers]) if (dueMs <= nowMs && timers.delete(id)) fire();
    },
    restore() {
      isRemoved = true;
      mock.restoreAll();
      mock.reset();
    },
  };
}

const FAKES = { numbered: numberedFakes, all: nodeMocks, setTimeout: () => nodeMocks({ apis: ["setTimeout"] }) };

let clock = nodeMocks();
const { runNode } = await import(`${library}/server`);
const { collection, machine } = await import(`${library}/machine`);
clock.restore();

const Alarms = machine({
  name: "alarms",
  collections: { rung: collection() },
  commands: {
    set: (_, ms, { now, timers }) => timers.schedule(now + ms, "ring", null),
    ring: ({ rung }) => void rung.set("alarm", true),
  },
  queries: { hasRung: ({ rung }) => rung.get("alarm") ?? false },
});

/** Yields the name of each step before it runs. */
async function* life(stateDir) {
  const options = { machine: Alarms, stateDir, log() {} };
  yield "start";
  const node = await runNode(options);
  const { client } = node;
  yield "watch";
  for await (const { entries } of client.kv.watch("key")) {
    if (entries.length > 0) break;
    assert.equal((await client.kv.put("key", "x")).outcome, "chosen");
  }
  yield "monitor";
  assert.deepEqual([(await node.health()).status, (await node.metrics()).status], [200, 200]);
  yield "advance";
  await client.connect(Alarms).do("set", clock?.hasDate ? 60_000 : 0);
  const held = await client.acquire("held", { ttlMs: 3_600_000 });
  const lease = client.acquire("held", { ttlMs: 3_600_000, timeoutMs: clock ? 600_000 : 1 });
  clock?.tick(600_000);
  await assert.rejects(lease, /timeoutMs/);
  await held.release();
  for await (const answer of client.connect(Alarms).watch("hasRung")) if (answer) break;
  yield "stop";
  const [early, , late] = await Promise.all([client.kv.put("key", "early"), node.stop(), client.kv.put("key", "late")]);
  assert.deepEqual([early.outcome, late.outcome], ["chosen", "not_chosen"]);
  yield "restart";
  const restarted = await runNode(options);
  assert.equal((await restarted.client.get({ key: "key" })).value, "early");
  await restarted.stop();
}

for (const [name, install] of Object.entries(FAKES)) {
  for (const [from, until] of [["start"], ["start", "watch"], ["watch", "stop"], ["stop"]]) {
    clock = null;
    for await (const step of life(`${directory}/${name}-${from}-${until}`)) {
      console.log(`${name} from ${from} until ${until ?? "the end"}: ${step}`);
      if (step === from) clock = install();
      if (step === until) clock = clock.restore();
    }
    clock?.restore();
  }
}

console.log("stop with a fake monotonic clock");
const node = await runNode({ temporary: true, log() {} });
clock = nodeMocks();
performance.now = () => 0;
await Promise.all([node.client.get(), node.stop()]);
console.log("exit");
