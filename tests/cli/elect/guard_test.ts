// Tests the guard process in isolation, with the test acting as `paxos elect`.
import { leaseMs } from "../../../src/client/leases/election.ts";
import type { CommandLimits } from "../../../src/cli/elect/guarded.ts";
import { linesOf } from "../../../src/cli/shared/child.ts";
import { selfCommand } from "../../../src/cli/shared/self.ts";
import { assert, assertEquals } from "../../assert.ts";
import { systemTest } from "../../permissions.ts";

/** With this TTL, deadlines are at most 6 s ahead, and SIGKILL follows SIGTERM after 2 s. */
const TTL_MS = 10_000;
const LONGEST_MS = leaseMs(TTL_MS).stopMs;
const LIMITS: CommandLimits = { timeoutMs: null, keepsDaemons: "always" };
/** Prints a line every 20 ms. */
const STEADY = ["sh", "-c", "echo runs; while :; do sleep 0.02; echo runs; done"];
const IGNORES_SIGTERM = ["sh", "-c", "trap '' TERM; echo runs; while :; do sleep 0.5; echo runs; done"];
const HANDLES_SIGTERM = ["sh", "-c", "trap 'echo asked to end; exit' TERM; echo runs; while :; do sleep 0.02; done"];

class GuardProcess implements AsyncDisposable {
  readonly #listener = Deno.listen({ hostname: "127.0.0.1", port: 0 });
  readonly #child: Deno.ChildProcess;
  readonly #output: AsyncIterator<string, void>;
  readonly #parent: Promise<{ connection: Deno.TcpConn; offsetMs: number }>;
  readonly status: Promise<Deno.CommandStatus>;

  constructor(command: readonly string[]) {
    const port = String((this.#listener.addr as Deno.NetAddr).port);
    const guard = ["elect-guard", String(TTL_MS), port, "secret", "--", ...command];
    const { command: self, args } = selfCommand(guard, ["--allow-run"]);
    const pipes = { stdin: "null", stdout: "piped", stderr: "null" } as const;
    this.#child = new Deno.Command(self, { args: [...args], ...pipes, detached: true }).spawn();
    this.#output = linesOf(this.#child.stdout)[Symbol.asyncIterator]();
    this.#parent = this.#accept();
    this.status = this.#child.status;
  }

  async #accept(): Promise<{ connection: Deno.TcpConn; offsetMs: number }> {
    const connection = await this.#listener.accept();
    const { value } = await linesOf(connection.readable).next();
    const [token, guardMs] = value!.split(" ");
    assertEquals(token, "secret");
    await connection.write(new TextEncoder().encode(`${JSON.stringify(LIMITS)}\n`));
    return { connection, offsetMs: performance.now() - Number(guardMs) };
  }

  /** Sends the guard a deadline `ms` from now. */
  async allow(ms: number): Promise<void> {
    const { connection, offsetMs } = await this.#parent;
    await connection.write(new TextEncoder().encode(`${performance.now() + ms - offsetMs}\n`));
  }

  async line(): Promise<string | null> {
    const { value } = await this.#output.next();
    return value ?? null;
  }

  /** Waits until the process group closes its output. Returns the last line and the exit status. */
  async end(): Promise<{ last: string | null; status: [code: number, signal: Deno.Signal | null] }> {
    let last: string | null = null;
    for (let line = await this.line(); line !== null; line = await this.line()) last = line;
    const { code, signal } = await this.status;
    return { last, status: [code, signal] };
  }

  async hangUp(): Promise<void> {
    (await this.#parent).connection.close();
  }

  async [Symbol.asyncDispose](): Promise<void> {
    try {
      Deno.kill(-this.#child.pid, "SIGKILL");
    } catch { /* Already exited. */ }
    await this.end();
    try {
      (await this.#parent).connection.close();
    } catch { /* Already closed. */ }
    this.#listener.close();
  }
}

const KILLED = [137, "SIGKILL"] as [number, Deno.Signal];

systemTest("the guard does not start the command without a deadline in the future", async () => {
  await using orphan = new GuardProcess(["echo", "runs"]);
  await orphan.hangUp();
  await using late = new GuardProcess(["echo", "runs"]);
  await late.allow(-1);
  for (const guard of [orphan, late]) assertEquals(await guard.end(), { last: null, status: KILLED });
});

systemTest("the guard kills itself silently if it cannot connect to its parent", async () => {
  const listener = Deno.listen({ hostname: "127.0.0.1", port: 0 });
  const port = String((listener.addr as Deno.NetAddr).port);
  listener.close();
  const guard = ["elect-guard", String(TTL_MS), port, "secret", "--", "echo", "runs"];
  const { command, args } = selfCommand(guard, ["--allow-run"]);
  const pipes = { stdin: "null", stdout: "piped", stderr: "piped" } as const;
  const child = new Deno.Command(command, { args: [...args], ...pipes, detached: true }).spawn();
  const { stdout, stderr, signal } = await child.output();
  assertEquals([stdout.length, stderr.length, signal], [0, 0, "SIGKILL"]);
});

systemTest("the guard exits with the command's code, or with 127 if it is not found", async () => {
  await using brief = new GuardProcess(["sh", "-c", "exit 7"]);
  await using missing = new GuardProcess(["/nowhere/to/be/found"]);
  for (const guard of [brief, missing]) await guard.allow(LONGEST_MS);
  assertEquals([(await brief.end()).status, (await missing.end()).status], [[7, null], [127, null]]);
});

/** Starts the command under a guard with the latest possible deadline. */
async function started(command: readonly string[]): Promise<GuardProcess> {
  const guard = new GuardProcess(command);
  await guard.allow(LONGEST_MS);
  assertEquals(await guard.line(), "runs");
  return guard;
}

systemTest(
  "the guard kills the process group before the deadline if its parent disconnects",
  async () => {
    await using guard = await started(["sh", "-c", `${STEADY[2]} & wait`]);
    await guard.allow(LONGEST_MS);
    const deadlineMs = Date.now() + LONGEST_MS;
    await guard.hangUp();
    assertEquals((await guard.end()).status, KILLED);
    assert(Date.now() < deadlineMs, "the guard waited for the deadline");
  },
);

systemTest(
  "the guard sends SIGTERM when the deadline passes, and not before",
  async () => {
    await using guard = await started(HANDLES_SIGTERM);
    const deadlineMs = Date.now() + 200;
    await guard.allow(200);
    assertEquals(await guard.end(), { last: "asked to end", status: KILLED });
    assert(Date.now() >= deadlineMs, "SIGTERM came before the deadline");
  },
);

systemTest("the guard kills a command that ignores SIGTERM, after a grace period", async () => {
  await using guard = await started(IGNORES_SIGTERM);
  const deadlineMs = Date.now();
  await guard.allow(0);
  assertEquals(await guard.end(), { last: "runs", status: KILLED });
  assert(Date.now() >= deadlineMs + TTL_MS / 5, "SIGKILL came before the grace period ended");
});
