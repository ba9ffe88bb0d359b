// Stopping the command of a watch, with real processes.
import { signalProcess } from "../../src/system/processes/process_group.ts";
import { type HandlerOptions, runHandler } from "../../src/cli/watch/handler.ts";
import type { Scope } from "../../src/cli/watch/scope.ts";
import { listFromProc } from "../../src/system/processes/process_list.ts";
import { V8_FLAGS } from "../../src/cli/shared/self.ts";
import { quoted } from "../../src/system/platform/shell.ts";
import { assertEquals, assertMatch } from "../assert.ts";
import { SCRIPT, systemTest } from "../permissions.ts";
import { ESCAPES, isRunning, Step, untilKilled } from "./steps.ts";
import { until } from "../support/until.ts";
import { FakeTerminal } from "./fake_terminal.ts";

function run(command: string[], signal: AbortSignal, options: Partial<HandlerOptions> = {}): Promise<number> {
  return runHandler({ command, env: {}, input: "", signal, terminal: new FakeTerminal(), ...options });
}

systemTest("a handler that has just exited is not signalled", async () => {
  const { prototype } = Deno.ChildProcess;
  const status = Object.getOwnPropertyDescriptor(prototype, "status")!;
  const stop = new AbortController();
  // The signal arrives after the exit, but before the code that awaits it has run.
  Object.defineProperty(prototype, "status", {
    get(): Promise<Deno.CommandStatus> {
      return status.get!.call(this).finally(() => stop.abort());
    },
  });
  try {
    assertEquals(await run(["sh", "-c", "cat; exit 7"], stop.signal), 7);
  } finally {
    Object.defineProperty(prototype, "status", status);
  }
}, { needs: ["sh"] });

systemTest("a handler that starts after the stop signal gets SIGTERM", async () => {
  for (const scope of ["group", "tree", "child"] as const) {
    assertEquals(await run(["sleep", "20"], AbortSignal.abort(), { scope }), 143);
  }
}, { needs: ["sleep"] });

for (const scope of ["group", "tree"] as const) {
  systemTest(`the child processes of a stopped handler may clean up before the watch ends (${scope})`, async () => {
    using step = new Step();
    const stop = new AbortController();
    const script = `${step.command('trap "sleep 0.1; echo clean > $0; exit" TERM')}; true`;
    const ended = run(["sh", "-c", script], stop.signal, { scope });
    await step.started();
    stop.abort();
    assertEquals([await ended, step.text], [143, "clean\n"]);
  }, { needs: ["sh", "ps"] });

  systemTest(`a stopped handler's children end even if they have left its process group (${scope})`, async () => {
    for (const escape of ESCAPES) {
      using step = new Step();
      const stop = new AbortController();
      const terminal = new FakeTerminal();
      const ended = run(["sh", "-c", escape(step.command())], stop.signal, { scope, terminal });
      const pid = await step.started();
      stop.abort();
      await ended;
      assertEquals([isRunning(pid), terminal.noted], [false, []], escape("STEP"));
    }
  }, { needs: ["sh", "ps", "setsid", "timeout"] });

  systemTest(`a handler's child that ignores SIGTERM is killed, but not an earlier daemon (${scope})`, async () => {
    using daemon = new Step();
    using step = new Step();
    const stop = new AbortController();
    const terminal = new FakeTerminal();
    const options = { scope, terminal, graceMs: 100 };
    assertEquals(await run(["sh", "-c", `${daemon.command()} &`], stop.signal, options), 0);
    const ended = run(["sh", "-c", `${step.command('trap "" TERM')} & wait`], stop.signal, options);
    const daemonPid = await daemon.started();
    const stepPid = await step.started();
    stop.abort();
    await ended;
    await untilKilled(stepPid);
    assertEquals([isRunning(daemonPid), terminal.noted.length], [true, 1]);
    signalProcess(daemonPid, "SIGKILL");
  }, { needs: ["sh", "ps"] });

  systemTest(`a watch does not wait for a handler's child that has exited but is not reaped (${scope})`, async () => {
    using parent = new Step();
    const stop = new AbortController();
    const terminal = new FakeTerminal();
    // The step's parent becomes a daemon, and never reaps.
    const script =
      `pid=$( (sleep 20 & exec setsid sleep 20) > /dev/null & echo $!); echo $pid > ${parent.file}; sleep 20`;
    const ended = run(["sh", "-c", script], stop.signal, { scope, terminal, keepsDaemons: true });
    const pid = await parent.started();
    const children = async () => (await listFromProc()).filter(({ parent }) => parent === pid).length;
    await until("the daemon detaches", async () => (await listFromProc()).some(({ session }) => session === pid));
    const before = await children();
    stop.abort();
    await ended;
    const after = await children();
    const isSpared = isRunning(pid);
    signalProcess(pid, "SIGKILL");
    assertEquals([terminal.noted, before, after, isSpared], [[], 1, 0, true]);
  }, { needs: ["sh", "ps", "setsid"] });
}

/** The command line of a process that runs these handlers. */
function watcher(commands: string[][], scope?: Scope): string[] {
  const program = import.meta.resolve("./watcher.ts");
  const map = `--import-map=${import.meta.resolve("../../src/npm_import_map.json")}`;
  return [
    Deno.execPath(),
    "run",
    "-A",
    "--no-config",
    "--unstable-lazy-dynamic-imports",
    V8_FLAGS,
    map,
    program,
    ...commands.map((command) => JSON.stringify({ command, scope })),
  ];
}

function startWatcher(commands: string[][], scope?: Scope, options: Deno.CommandOptions = {}): Deno.ChildProcess {
  const [program = "", ...args] = watcher(commands, scope);
  return new Deno.Command(program, { args, detached: true, ...options }).spawn();
}

for (const scope of ["default", "tree"] as const) {
  const forced = scope === "default" ? {} : { scope };
  /** Returns the exit code and the notes of each command. */
  const outcomesOf = async (...commands: string[][]): Promise<{ code: number; noted: string }[]> => {
    const { stderr } = await startWatcher(commands, forced.scope, { stderr: "piped" }).output();
    const text = new TextDecoder().decode(stderr);
    const found = [...text.matchAll(/(.*?)\[exit (\d+)\]/gs)];
    assertEquals(found.length, commands.length, text);
    return found.map(([, noted, code]) => ({ code: Number(code), noted: noted!.trim() }));
  };

  systemTest(`a handler's failure is noted, also under setsid (${scope})`, async () => {
    const scripts = ["exit 0", "kill -9 $$", "exit 4", "exec setsid sh -c 'exit 4'"];
    const [passed, killed, ...failed] = await outcomesOf(...scripts.map((script) => ["sh", "-c", script]));
    assertEquals(passed, { code: 0, noted: "" });
    for (const outcome of failed) {
      assertEquals(outcome, { code: 4, noted: "the command has failed, so the watch ends with its exit code, 4" });
    }
    assertEquals(killed!.code, 137);
    assertMatch(killed!.noted, /^the command was ended by SIGKILL/);
  }, { needs: ["sh", "setsid"] });

  systemTest(`a script whose interpreter is missing is not reported as missing itself (${scope})`, async () => {
    using withCrlf = new Step();
    using withoutShell = new Step();
    Deno.writeTextFileSync(withCrlf.file, "#!/bin/sh\r\ntrue\r\n", { mode: 0o700 });
    Deno.writeTextFileSync(withoutShell.file, "#! /no/shell -e\n", { mode: 0o700 });
    const outcomes = await outcomesOf([withCrlf.file], [withoutShell.file], [`${withCrlf.file}.absent`]);
    for (const { code, noted } of outcomes) assertEquals(code, 127, noted);
    assertMatch(outcomes[0]!.noted, /^.* interpreter "\/bin\/sh\\r" in its #! line is missing: .*CRLF/);
    assertMatch(outcomes[1]!.noted, /^.* interpreter "\/no\/shell" in its #! line is missing: install/);
    assertMatch(outcomes[2]!.noted, /^error: Failed to spawn/);
  }, { needs: ["sh"] });

  systemTest(`a handler gets its exact input and environment (${scope})`, async () => {
    using expected = new Step();
    const options = { ...forced, input: "é\0\n".repeat(100_000), env: { "a.b": "c" } };
    Deno.writeTextFileSync(expected.file, options.input);
    for (const command of [["cmp", "-", expected.file], ["awk", 'BEGIN { exit ENVIRON["a.b"] != "c" }']]) {
      assertEquals(await run(command, new AbortController().signal, options), 0);
    }
  }, { needs: ["cmp", "awk"] });

  systemTest(`a handler can stop its watch by signalling its parent (${scope})`, async () => {
    assertEquals(await outcomesOf(["sh", "-c", "kill $PPID; exec sleep 20"]), [{ code: 143, noted: "" }]);
  }, { needs: ["sh"] });

  systemTest(`a handler's children end when the watch is stopped or killed, also under setsid (${scope})`, async () => {
    for (const wrapper of [[], ["setsid"]]) {
      for (const signal of ["SIGTERM", "SIGKILL"] as const) {
        using step = new Step();
        const script = `timeout 60 ${step.command()}; true`;
        await using watch = startWatcher([[...wrapper, "sh", "-c", script]], forced.scope, { stderr: "null" });
        const pid = await step.started();
        watch.kill(signal);
        await untilKilled(pid);
      }
    }
  }, { needs: ["sh", "ps", "timeout", "setsid"] });
}

systemTest("without a terminal, a handler is the watch's child and can signal its own group", async () => {
  const script = 'setsid true & trap "" TERM; kill 0 && kill -s TERM -- -$$ && echo $PPID';
  const watch = startWatcher([["sh", "-c", script]], undefined, { stdout: "piped", stderr: "null" });
  const { code, stdout } = await watch.output();
  assertEquals(code, 0);
  assertEquals(new TextDecoder().decode(stdout), `${watch.pid}\n`);
}, { needs: ["sh", "setsid"] });

systemTest("a script on the PATH that replaces itself with setsid is awaited", async () => {
  using script = new Step();
  Deno.writeTextFileSync(script.file, "#!/bin/sh\nexec setsid sh -c 'exit 4'\n", { mode: 0o700 });
  const slash = script.file.lastIndexOf("/");
  const env = { PATH: `${Deno.env.get("PATH")}:${script.file.slice(0, slash)}` };
  const watch = startWatcher([["env", script.file.slice(slash + 1)]], undefined, { env, stderr: "null" });
  assertEquals((await watch.status).code, 4);
}, { needs: ["sh", "setsid"] });

systemTest("a handler can prompt on the watch's terminal", async () => {
  const line = watcher([["sh", "-c", 'read answer < /dev/tty; exit "$answer"']]).map(quoted).join(" ");
  const args = ["-c", 'echo 7 | script -qec "$0" /dev/null', line];
  assertEquals((await new Deno.Command("sh", { args }).output()).code, 7);
}, { needs: [SCRIPT] });
