// A program for Node.js that runs one scenario of inspector_limit_test.ts, and prints "passed" at its end.
//
// An interruption outside `runWithin` would end a scenario's task without a trace, so "passed" would be missing.
import assert from "node:assert/strict";
import { AsyncLocalStorage } from "node:async_hooks";
import { spawn } from "node:child_process";
import { once } from "node:events";
import inspector from "node:inspector";
import process from "node:process";
import { mock } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import vm from "node:vm";
import threads from "node:worker_threads";
import { RUNS_BEFORE_THREAD } from "../../../src/system/platform/inspector_limit.ts";
import { runWithin } from "../../../src/system/platform/run_within.ts";

const LONG_MS = 600_000;
const ROUNDS = Number(process.argv[3] ?? 1);

let scripts = 0;
const { runInContext } = vm.Script.prototype;
vm.Script.prototype.runInContext = function (...args) {
  scripts++;
  return runInContext.apply(this, args);
};

/** The latest watchdog. Its first cell is positive during a run, until the watchdog claims that run. */
let watchdog: Readonly<{ thread: threads.Worker; cells: Int32Array }> | undefined;
const { Worker } = threads;
Reflect.set(threads, "Worker", function (program: string, options: threads.WorkerOptions) {
  watchdog = { thread: new Worker(program, options), cells: options.workerData };
  return watchdog.thread;
});

function usesScript(): boolean {
  const before = scripts;
  runWithin(LONG_MS, () => {});
  return scripts > before;
}

function makeBusy(): void {
  for (let run = 0; run < 2 * RUNS_BEFORE_THREAD; run++) usesScript();
}

async function startWatchdog(): Promise<void> {
  makeBusy();
  while (usesScript()) await sleep(10);
}

function loop(): void {
  while (true);
}

function compute(ms: number): void {
  for (const endMs = performance.now() + ms; performance.now() < endMs;);
}

/** On a crowded host, a loop may get so little of the processor that it counts as paused. */
function assertInterrupts(code: () => void = loop): void {
  assert.ok([Infinity, null].includes(runWithin(20, code)));
}

/** Enables a debugger, through the port of --inspect, in another process. It resumes each pause after a while. */
async function attachDebugger(evaluates: boolean): Promise<() => Promise<unknown>> {
  const program = `
    const socket = new WebSocket(process.argv[1]);
    let id = 0;
    const send = (method, params) => socket.send(JSON.stringify({ id: ++id, method, params }));
    socket.onopen = () => send("Debugger.enable");
    socket.onmessage = ({ data }) => {
      const { id, method } = JSON.parse(data);
      if (id === 1) send("Runtime.evaluate", { expression: "globalThis.isDebugged = true" });
      if (method !== "Debugger.paused") return;
      setTimeout(() => {
        if (${evaluates}) send("Runtime.evaluate", { expression: "(() => 1)()" });
        send("Debugger.resume");
      }, 200);
    };`;
  const child = spawn(process.execPath, ["-e", program, inspector.url()!], { stdio: "inherit" });
  await once(child, "spawn");
  return () => (child.kill(), once(child, "exit"));
}

const isDebugged = (): boolean => "isDebugged" in globalThis;
const breakpoint: () => void = vm.runInThisContext("() => { debugger; }");

/** An evaluation during a pause uses up the termination that has arrived meanwhile. */
async function passBreakpoints(evaluates: boolean): Promise<void> {
  await startWatchdog();
  const detach = await attachDebugger(evaluates);
  // The debugger arrives during a run, and pauses it beyond its limit, which is the watchdog's second cell.
  runWithin(LONG_MS, () => {
    while (!isDebugged());
    Atomics.store(watchdog!.cells, 1, 20);
    breakpoint();
  });
  for (let round = 0; round < 2; round++) {
    compute(50);
    runWithin(20, breakpoint);
    breakpoint();
    assertInterrupts();
  }
  await detach();
}

const ENDLESS: readonly (() => void)[] = [
  loop,
  () => {
    while (true) {
      try {
        loop();
      } catch {
        continue;
      }
    }
  },
  () =>
    void [...(function* () {
      yield loop();
    })()],
  () => /^(a+)+$/.test(`${"a".repeat(60)}b`),
  () => Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0),
  () => runWithin(LONG_MS, loop),
];

const SCENARIOS: Readonly<Record<string, () => void | Promise<void>>> = {
  async endless() {
    await startWatchdog();
    const schedulers: ((task: () => void) => unknown)[] = [setTimeout, setImmediate, queueMicrotask, process.nextTick];
    for (const schedule of schedulers) {
      // The task behind the interrupted one must run too.
      const tasks = [() => ENDLESS.forEach((code) => assertInterrupts(code)), () => {}];
      await Promise.all(tasks.map((task) => new Promise((resolve) => schedule(() => resolve(task())))));
    }
    assert.throws(() => runWithin(LONG_MS, () => JSON.parse("{")), SyntaxError);
    assert.ok(!usesScript());
  },

  async race() {
    await startWatchdog();
    const { cells } = watchdog!;
    for (let round = 0; round < ROUNDS; round++) {
      // Even rounds end as the watchdog claims them, and odd ones around the tick at which it would.
      const endMs = round % 2 === 0 ? Infinity : 25 + 25 * Math.random();
      runWithin(1, (elapsedMs) => {
        while (Atomics.load(cells, 0) > 0 && (endMs === Infinity || elapsedMs() < endMs));
      });
      compute(2);
      if (round % 3 === 0) await sleep(0);
    }
    assert.ok(!usesScript());
  },

  async context() {
    await startWatchdog();
    const storage = new AsyncLocalStorage<string>();
    const events: unknown[] = [];
    for (const rest of [() => {}, loop]) {
      await storage.run("request", async () => {
        queueMicrotask(() => events.push("microtask"));
        process.nextTick(() => events.push("tick"));
        runWithin(500, () => (events.push(storage.getStore()), rest()));
        events.push(storage.getStore());
        await sleep(0);
        assert.deepEqual(events.splice(0), ["request", "request", "microtask", "tick"]);
        assert.equal(storage.getStore(), "request");
      });
    }
  },

  async outerTimeout() {
    await startWatchdog();
    const run = () => runWithin(1000, loop);
    assert.throws(() => vm.runInNewContext("run()", { run }, { timeout: 100 }), /timed out/);
    compute(1500);
    assertInterrupts();
  },

  async profiler() {
    const session = new inspector.Session();
    session.connect();
    for (const method of ["Runtime.enable", "Profiler.enable", "Profiler.start", "Profiler.startPreciseCoverage"]) {
      session.post(method);
    }
    await startWatchdog();
    assertInterrupts();
    assert.ok(!usesScript());
    const { profile } = await new Promise<inspector.Profiler.StopReturnType>((resolve) =>
      session.post("Profiler.stop", (_, result) => resolve(result))
    );
    assert.ok(profile.nodes.length > 0);
  },

  async ownDebugger() {
    await startWatchdog();
    const session = new inspector.Session();
    session.connect();
    session.post("Debugger.enable");
    let evaluations = 0;
    session.on("Debugger.scriptParsed", ({ params }) => evaluations += params.url === "" ? 1 : 0);
    makeBusy();
    assert.equal(evaluations, 2);
    assertInterrupts();
  },

  breakpoints: () => passBreakpoints(false),
  watchExpressions: () => passBreakpoints(true),

  async evaluation() {
    await startWatchdog();
    let isEvaluated = false;
    // The main thread handles the watchdog's messages only after those of the other thread.
    Reflect.set(globalThis, "evaluated", () => {
      runWithin(20, () => compute(300));
      isEvaluated = true;
    });
    const program = `
      const session = new (require("node:inspector").Session)();
      session.connectToMainThread();
      session.post("Runtime.evaluate", { expression: "evaluated()" }, () => session.disconnect());
      setInterval(() => {}, 1000);`;
    const thread = new Worker(program, { eval: true });
    while (!isEvaluated) compute(1);
    compute(100);
    await thread.terminate();
    assertInterrupts();
  },

  async fakeTimers() {
    const realTimeout = setTimeout;
    mock.timers.enable();
    makeBusy();
    while (usesScript()) await new Promise((resolve) => realTimeout(resolve, 10));
    assertInterrupts();
  },

  async pause() {
    await startWatchdog();
    const resume = `setInterval(() => process.kill(${process.pid}, "SIGCONT"), 2000)`;
    const child = spawn(process.execPath, ["-e", resume]);
    const tookMs = runWithin(1000, () => (process.kill(process.pid, "SIGSTOP"), compute(100)));
    child.kill();
    assert.ok(Number.isFinite(tookMs));
  },

  async idle() {
    await startWatchdog();
    const { thread } = watchdog!;
    thread.ref();
    await once(thread, "exit");
    assert.ok(usesScript());
    assertInterrupts();
    await startWatchdog();
    assertInterrupts();
  },

  async exit() {
    await startWatchdog();
    assertInterrupts();
    process.on("exit", () => console.log("passed"));
    runWithin(LONG_MS, () => process.exit());
  },

  async noEval() {
    await startWatchdog();
    assert.throws(() => runWithin(LONG_MS, () => eval("1")), EvalError);
  },

  async worker() {
    if (!threads.isMainThread) return SCENARIOS.restricted!();
    await startWatchdog();
    const exit = once(new Worker(new URL(import.meta.url), { argv: ["worker"] }), "exit");
    assertInterrupts();
    assert.deepEqual(await exit, [0]);
  },

  async restricted() {
    makeBusy();
    await sleep(500);
    assertInterrupts();
  },
};

await SCENARIOS[process.argv[2]!]!();
if (threads.isMainThread) console.log("passed");
