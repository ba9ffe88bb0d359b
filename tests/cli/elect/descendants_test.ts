// The guard and its parent stop everything that a command has started. The lease is given, so no cluster is needed.
import { signalProcess } from "../../../src/system/processes/process_group.ts";
import type { CommandLimits } from "../../../src/cli/elect/guarded.ts";
import { listProcesses } from "../../../src/system/processes/process_list.ts";
import { assertEquals, assertMatch } from "../../assert.ts";
import { longTest } from "../../permissions.ts";
import { until } from "../../support/until.ts";
import { ESCAPES, isRunning, Step, untilKilled } from "../steps.ts";

const NEEDS = { needs: ["sh", "ps", "setsid", "timeout"] };

/** Stands in for `paxos elect`. It exits with the command's code, or with 99 if the lease ended. */
function holder(script: string, limits: Partial<CommandLimits> = {}, cwd = Deno.cwd()) {
  const code = `import { GuardedCommand } from "${import.meta.resolve("../../../src/cli/elect/guarded.ts")}";
    const limits = { ttlMs: 100_000, timeoutMs: null, keepsDaemons: "never", ...JSON.parse(Deno.args[1]) };
    const lease = { stopAtMs: 60_000, killAtMs: 80_000 };
    const command = new GuardedCommand(["sh", "-c", Deno.args[0]], limits, lease, {}, { note: console.error });
    Deno.addSignalListener("SIGTERM", () => command.signal("SIGTERM"));
    // Only the guard's deadline passes, as after a suspend.
    Deno.addSignalListener("SIGHUP", () => {
      command.extend(Object.assign(lease, { stopAtMs: 0 }));
      lease.stopAtMs = 60_000;
    });
    Deno.exit(await command.ended ?? 99);`;
  const map = `--import-map=${import.meta.resolve("../../../src/npm_import_map.json")}`;
  const args = ["eval", "--no-config", map, code, `exec 2> /dev/null; ${script}`, JSON.stringify(limits)];
  const child = new Deno.Command(Deno.execPath(), { args, cwd, stdin: "null", stdout: "null", stderr: "piped" })
    .spawn();
  return {
    child,
    guardPid: async () =>
      (await listProcesses()).find(({ parent, pid, group }) => parent === child.pid && group === pid)!.pid,
    ended: child.output().then(({ code, stderr }) => ({ code, noted: new TextDecoder().decode(stderr) })),
  };
}

function notesAfter(fault: string) {
  return fault === "SIGKILL of the guard" ? /^warning: the guard process \(PID \d+\) was ended by SIGKILL.*\n$/ : /^$/;
}

for (const fault of ["a stop signal", "SIGKILL of elect", "SIGKILL of the guard", "SIGKILL of both"]) {
  longTest(`child processes outside the command's process group are stopped after ${fault}`, async () => {
    using stack = new DisposableStack();
    const steps = ESCAPES.map(() => stack.use(new Step()));
    const script = ESCAPES.map((escape, index) => `(${escape(steps[index]!.command())}) &`).join(" ");
    const { child, guardPid, ended } = holder(`${script} wait`);
    const pids = await Promise.all(steps.map((step) => step.started()));
    const guard = await guardPid();
    if (fault === "SIGKILL of both") Deno.kill(guard, "SIGSTOP");
    if (fault !== "SIGKILL of the guard") child.kill(fault === "a stop signal" ? "SIGTERM" : "SIGKILL");
    if (/guard|both/.test(fault)) Deno.kill(guard, "SIGKILL");
    if ((await child.status).signal === null) assertEquals(pids.filter(isRunning), []);
    await Promise.all(pids.map(untilKilled));
    assertMatch((await ended).noted, notesAfter(fault));
  }, NEEDS);
}

for (const fault of ["SIGKILL of the guard", "SIGKILL of both"]) {
  longTest(`a daemon that cleared its environment between two scans ends after ${fault}`, async () => {
    using daemon = new Step();
    using step = new Step();
    // The guard looks for daemons whenever it reaps, so the second orphan that it reaps shows that it has looked.
    const script = `sleep 1; env -i setsid -f ${daemon.command()}; until [ -s ${daemon.file} ]; do sleep 0.01; done
      for i in 1 2; do orphan=$(sleep 0.05 > /dev/null & echo $!); while kill -0 $orphan; do sleep 0.01; done; done
      exec ${step.command()}`;
    const { child, guardPid, ended } = holder(script);
    await step.started();
    const pid = await daemon.started();
    const guard = await guardPid();
    if (fault === "SIGKILL of both") {
      Deno.kill(guard, "SIGSTOP");
      child.kill("SIGKILL");
    }
    Deno.kill(guard, "SIGKILL");
    if ((await child.status).signal === null) assertEquals(isRunning(pid), false);
    await untilKilled(pid);
    assertMatch((await ended).noted, notesAfter(fault));
  }, NEEDS);
}

longTest("a guard whose deadline passes before that of its parent is not reported as killed", async () => {
  using step = new Step();
  const { child, ended } = holder(step.command());
  await step.started();
  child.kill("SIGHUP");
  assertEquals(await ended, { code: 99, noted: "" });
}, NEEDS);

longTest("a command's daemon is left running only after a successful job, or with --keep-daemons", async () => {
  for (
    const [keepsDaemons, exitCode, stays, note] of [
      ["never", 0, false, /left daemons: .*sh \(PID \d+\).*stopping them.*--keep-daemons/],
      ["on-success", 3, false, /stopping them/],
      ["on-success", 0, true, /keep running without the lease/],
      ["always", 3, true, /^warning: stopping .*timeout \(PID.* start it with setsid\n$/],
    ] as const
  ) {
    using daemon = new Step();
    using step = new Step();
    const script = `env -i setsid -f ${daemon.command()}; timeout 60 ${step.command()} &
      until [ -s ${daemon.file} ] && [ -s ${step.file} ]; do sleep 0.01; done; exit ${exitCode}`;
    const { code, noted } = await holder(script, { keepsDaemons }).ended;
    const running = [await daemon.started(), await step.started()].map(isRunning);
    signalProcess(await daemon.started(), "SIGKILL");
    assertEquals([code, running], [exitCode, [stays, false]]);
    assertMatch(noted, note);
  }
}, NEEDS);

longTest("the guard reaps the orphans that it adopts", async () => {
  using step = new Step();
  const { child, guardPid, ended } = holder(`setsid -f ${step.command()}; sleep 60`);
  const pid = await step.started();
  await until(
    "the guard adopts it",
    async () => (await listProcesses()).find((each) => each.pid === pid)?.parent === await guardPid(),
  );
  Deno.kill(pid, "SIGKILL");
  await until("the zombie is gone", () => !signalProcess(pid, 0));
  child.kill("SIGTERM");
  assertEquals((await ended).code, 143);
}, NEEDS);

longTest("a command that reaches its time limit fails with 124, whatever its own exit code", async () => {
  const { code, noted } = await holder("trap 'exit 0' TERM; timeout 60 sleep 60", { timeoutMs: 300 }).ended;
  assertEquals([code, noted], [124, "the command has reached its --timeout of 0.3 s: stopping it\n"]);
  assertEquals(await holder("exit 5", { timeoutMs: 2 ** 32 }).ended, { code: 5, noted: "" });
}, NEEDS);

longTest("a child in its own process session gets no SIGTERM while its parent shuts it down", async () => {
  using step = new Step();
  const worker = step.command('trap "echo early > $0; exit" TERM; trap "echo orderly > $0; exit" USR1');
  const { child, ended } = holder(`trap 'sleep 0.5; kill -USR1 $!; wait' TERM; setsid ${worker} & wait`);
  await step.started();
  child.kill("SIGTERM");
  await ended;
  assertEquals(step.text, "orderly\n");
}, NEEDS);

longTest("elect finds the command's child processes after the working directory was deleted", async () => {
  using step = new Step();
  const cwd = Deno.makeTempDirSync();
  const { child, ended } = holder(`rmdir ${cwd}; timeout 60 ${step.command()}; true`, {}, cwd);
  const pid = await step.started();
  child.kill("SIGTERM");
  assertEquals([(await ended).noted, isRunning(pid)], ["", false]);
}, NEEDS);
