// Runs the task groups of deno.json.
import { linesOf } from "../../src/cli/shared/child.ts";
import { assert, assertEquals, assertMatch, assertStringIncludes } from "../assert.ts";
import { systemTest } from "../permissions.ts";
import { exists } from "../support/documents.ts";
import { SHARED_CODE_CACHE } from "../support/paxos_process.ts";
import { GROUPS } from "../tasks.ts";

function spawnTask(...args: string[]): Deno.ChildProcess {
  return new Deno.Command(Deno.execPath(), {
    args: ["task", "--quiet", ...args],
    cwd: new URL("../../", import.meta.url),
    env: SHARED_CODE_CACHE,
    stdin: "null",
    stdout: "piped",
    stderr: "piped",
  }).spawn();
}

async function runTask(...args: string[]): Promise<{ code: number; stdout: string; stderr: string }> {
  const { code, stdout, stderr } = await spawnTask(...args).output();
  return { code, stdout: new TextDecoder().decode(stdout), stderr: new TextDecoder().decode(stderr) };
}

systemTest("a group without a name lists its tasks, whose scripts exist", async () => {
  for (const [group, tasks] of Object.entries(GROUPS)) {
    const { code, stdout } = await runTask(group);
    assertEquals(code, 0);
    for (const [name, [script]] of Object.entries(tasks)) {
      assertStringIncludes(stdout, `\n  ${name} `);
      assert(exists(script), script);
    }
  }
});

systemTest("a group lists its tasks and exits with code 2 on an unknown name", async () => {
  const { code, stderr } = await runTask("fault", "toString");
  assertEquals(code, 2);
  assertMatch(stderr, /no task "fault toString".*\n {2}torture /s);
});

systemTest("a group passes arguments to the script, and returns its exit code", async () => {
  const { code, stderr } = await runTask("fault", "operator", "--seeds", "2..1");
  assertEquals(code, 2);
  assertStringIncludes(stderr, "Use --seeds 7");
});

systemTest("a group forwards SIGTERM to the script", async () => {
  const child = spawnTask("fault", "fuzz", "1000000", "0");
  // The output ends only when the script has exited too.
  const printed: string[] = [];
  for await (const line of linesOf(child.stdout)) if (printed.push(line) === 1) child.kill("SIGTERM");
  await child.stderr.cancel();
  assertEquals([(await child.status).code, printed.length], [143, 1]);
});
