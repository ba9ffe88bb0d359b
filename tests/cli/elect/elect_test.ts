// `paxos elect` with real processes and signals. The commands append to one file, which shows their order.
import { linesOf } from "../../../src/cli/shared/child.ts";
import { selfCommand } from "../../../src/cli/shared/self.ts";
import { join } from "../../../src/system/platform/paths.ts";
import { assert, assertEquals, assertMatch } from "../../assert.ts";
import { longTest, systemTest } from "../../permissions.ts";
import { Cluster } from "../../support/cluster.ts";
import { startStore } from "../../support/store.ts";
import { sleep, until } from "../../support/until.ts";
import { paxos } from "../fake_terminal.ts";

/** A holder loses its lease if a busy host delays a renewal by about a quarter of this. */
const TTL_MS = 5000;
/** Time allowed for a failover beyond the TTL, on a busy host. */
const SLACK_MS = 10_000;
/** How long to watch for ticks when no command may run. */
const QUIET_MS = 1000;

/** Keeps appending its name, fencing token and guard PID to a file. Ignores SIGTERM. */
const TICK = `trap '' TERM; while :; do echo "$0 $PAXOS_FENCE $PPID" >> "$1"; sleep 0.02; done`;

/** Notes about a request that a pause has interrupted, or that a busy host has delayed. */
const LATE_REQUEST = /^(cannot (read|write) the value: |a write takes )/;

interface Tick {
  readonly name: string;
  readonly fence: number;
  readonly guardPid: number;
}

/** A `paxos elect` process. */
class Contender {
  readonly child: Deno.ChildProcess;
  readonly notes: string[] = [];
  readonly #read: Promise<void>;

  constructor(cluster: Cluster, name: string, command: readonly string[]) {
    const options = ["--config", cluster.configFile, "--key", "", "--ttl", String(TTL_MS / 1000)];
    const elect = ["elect", name, ...options, "--", ...command];
    const { command: self, args } = selfCommand(elect, ["--allow-run"]);
    const pipes = { stdin: "null", stdout: "null", stderr: "piped" } as const;
    this.child = new Deno.Command(self, { args: [...args], ...pipes }).spawn();
    this.#read = this.#collect();
  }

  async #collect(): Promise<void> {
    for await (const line of linesOf(this.child.stderr)) this.notes.push(line);
  }

  /** Sends the signal, and returns the exit code. */
  async end(signal: Deno.Signal): Promise<number> {
    this.child.kill(signal);
    return await this.exited();
  }

  async exited(): Promise<number> {
    const { code } = await this.child.status;
    await this.#read;
    return code;
  }
}

longTest("elect runs the command on one of three hosts despite kills, pauses and quorum loss", async (t) => {
  await using cluster = await Cluster.create({ serveArgs: ["--quiet"] });
  await cluster.start();
  const file = join(cluster.directory, "ticks");
  Deno.writeTextFileSync(file, "");
  const ticks = (): Tick[] =>
    Deno.readTextFileSync(file).split("\n").slice(0, -1).map((line) => {
      const [name = "", fence, guardPid] = line.split(" ");
      return { name, fence: Number(fence), guardPid: Number(guardPid) };
    });
  const start = (name: string) => new Contender(cluster, name, ["sh", "-c", TICK, name, file]);
  const contenders = new Map<string, Contender>();
  /** The first tick of the next holder. */
  const next = async (after: number): Promise<Tick> => {
    return await until(
      `a fencing token exceeds ${after}`,
      () => ticks().find(({ fence }) => fence > after),
      { timeoutMs: TTL_MS + SLACK_MS },
    );
  };
  /** Aborts on a failed step, because later steps depend on it and would hang. */
  const step = async (name: string, run: () => Promise<void>) => assert(await t.step(name, run), name);
  let holder: Tick = { name: "", fence: -1, guardPid: 0 };

  try {
    await step("elect passes a fencing token to the command, and exits with the command's code", async () => {
      const brief = new Contender(cluster, "brief", ["sh", "-c", "echo $PAXOS_FENCE >&2; exit 7"]);
      assertEquals(await brief.exited(), 7);
      const [elected, fence] = brief.notes.filter((note) => !LATE_REQUEST.test(note)).slice(-2);
      assertEquals(elected, `elected: running the command, fencing token ${fence}`);
      holder = { name: "", fence: Number(fence), guardPid: 0 };
    });

    await step("another host acquires the released lease", async () => {
      for (const name of ["x", "y", "z"]) contenders.set(name, start(name));
      holder = await next(holder.fence);
      // A candidate prints advice when it first sees a holder, which must not happen in a later step.
      for (const [name, { notes }] of contenders) {
        if (name === holder.name) continue;
        await until(`${name} stands by`, () => notes.includes(`candidate: ${holder.name} holds the lease`));
      }
    });

    await step("a holder that renews its lease outlasts the TTL with the same fencing token", async () => {
      let renewals = 0;
      for await (const { kind } of cluster.client.watch({ signal: AbortSignal.timeout(3 * TTL_MS) })) {
        if (kind === "update" && ++renewals === 4) break;
      }
      assertEquals(renewals, 4);
      const { length } = ticks();
      await until("the command ticks again", () => ticks().length > length);
      assertEquals(ticks().at(-1), holder);
    });

    await step("SIGKILL of the holder's elect kills its command, and another host takes over", async () => {
      await contenders.get(holder.name)!.end("SIGKILL");
      contenders.delete(holder.name);
      holder = await next(holder.fence);
    });

    await step("SIGKILL of the guard kills the command, and a new holder is elected", async () => {
      Deno.kill(holder.guardPid, "SIGKILL");
      holder = await next(holder.fence);
    });

    await step(
      "SIGSTOP of the holder's elect stops its command before failover; after SIGCONT it is a candidate again",
      async () => {
        const stopped = contenders.get(holder.name)!;
        stopped.child.kill("SIGSTOP");
        holder = await next(holder.fence);
        const { length } = stopped.notes;
        stopped.child.kill("SIGCONT");
        const notes = await until(
          "elect prints two notes",
          () => stopped.notes.slice(length).filter((note) => !LATE_REQUEST.test(note)),
          { holds: (notes) => notes.length >= 2 },
        );
        const expected = ["the command was stopped: the lease expired", `candidate: ${holder.name} holds the lease`];
        assertEquals(notes.slice(0, 2), expected, JSON.stringify(stopped.notes.slice(-6)));
      },
    );

    await step(
      "with a paused guard and no quorum, elect kills the command; failover follows once the quorum returns",
      async () => {
        const { notes } = contenders.get(holder.name)!;
        const { length } = notes;
        Deno.kill(holder.guardPid, "SIGSTOP");
        await cluster.kill(["A", "B"]);
        // The command must stop within the TTL. The note may be later, because it follows several process scans.
        await sleep(TTL_MS);
        const { length: last } = ticks();
        await until("elect reports the stop", () => notes.slice(length).some((note) => /was stopped/.test(note)));
        // This is checked before the restart, because the first node to return already completes a quorum.
        await sleep(QUIET_MS);
        assertEquals(ticks().length, last, "a command ran without a quorum");
        await cluster.start("A", "B");
        holder = await next(holder.fence);
        assertEquals(ticks()[last], holder, "the stopped command ticked again");
      },
    );

    await step("a second signal kills a command that ignores SIGTERM, and elect exits with code 0", async () => {
      for (const { child } of contenders.values()) child.kill("SIGINT");
      const codes = await Promise.all([...contenders.values()].map((contender) => contender.end("SIGTERM")));
      assertEquals(codes, [0, 0]);
      contenders.clear();
    });

    const fences = ticks().map(({ fence }) => fence);
    assertEquals(fences, fences.toSorted((a, b) => a - b), "two commands ran concurrently");
    assertEquals(new Set(fences).size, 5);
    assert(fences.length > 100, `${fences.length} ticks`);
  } finally {
    for (const { child } of contenders.values()) {
      try {
        child.kill("SIGKILL");
      } catch { /* Already exited. */ }
    }
    // Guards normally exit on their own; this cleans up after a failure.
    for (const guardPid of new Set(ticks().map((tick) => tick.guardPid))) {
      try {
        Deno.kill(-guardPid, "SIGKILL");
      } catch { /* Already exited. */ }
    }
    for (const contender of contenders.values()) await contender.exited();
  }
});

systemTest(
  "elect passes standard input and PAXOS_* variables to the command, and uses the exit codes of timeout(1)",
  async () => {
    await using servers = await startStore();
    const configFile = `${servers.directory}/paxos.json`;
    const run = async (command: readonly string[], input = "") => {
      const options = ["--config", configFile, "--key", crypto.randomUUID(), "--once", "1h"];
      const elect = ["elect", ...options, "--", ...command];
      const { command: self, args } = selfCommand(elect, ["--allow-run"]);
      const child = new Deno.Command(self, { args: [...args], stdin: "piped", stdout: "piped", stderr: "piped" })
        .spawn();
      const writer = child.stdin.getWriter();
      await writer.write(new TextEncoder().encode(input));
      await writer.close();
      const { code, stdout, stderr } = await child.output();
      return [code, new TextDecoder().decode(stdout), new TextDecoder().decode(stderr)];
    };
    const script = 'cat; echo "$PAXOS_NAME $PAXOS_RUN $PAXOS_FENCE"; exit 3';
    const host = new TextDecoder().decode((await new Deno.Command("uname", { args: ["-n"] }).output()).stdout).trim();
    const [code, printed, noted] = await run(["sh", "-c", script], "some input\n");
    assertEquals(code, 3);
    assertEquals(noted, "", "a job prints nothing of its own");
    assertMatch(String(printed), new RegExp(`^some input\n${RegExp.escape(host)} \\d{4}-\\S+Z \\d+\n$`));
    const codes = [["sh", "-c", "kill -9 $$"], ["/nowhere"], [configFile]].map(async (command) => {
      return (await run(command))[0];
    });
    assertEquals(await Promise.all(codes), [137, 127, 126]);
  },
);

systemTest("elect exits with code 125 on the key of another job, and on an ordinary value", async () => {
  await using servers = await startStore();
  await (await servers.client()).kv.put("data", "my data");
  const run = async (key: string, word: string) => {
    const line = ["elect", "--config", `${servers.directory}/paxos.json`, "--key", key, "--once", "1h"];
    const { command, args } = selfCommand([...line, "--", "echo", word], ["--allow-run"]);
    const { code, stdout } = await new Deno.Command(command, { args: [...args] }).output();
    return [code, new TextDecoder().decode(stdout)];
  };
  assertEquals(await run("nightly", "backup"), [0, "backup\n"]);
  assertEquals(await Promise.all([run("nightly", "invoices"), run("data", "backup")]), [[125, ""], [125, ""]]);
});

Deno.test("elect exits with code 2 on a missing command or key, an invalid duration or an oversized name", async () => {
  for (
    const [args, message] of [
      [["elect", "x"], "COMMAND is missing: write it after --"],
      [["elect", "x", "--ttl", "0.9", "--", "true"], '--ttl is "0.9": use a time from 1 s'],
      [["elect", "x", "--once", "soon", "--", "true"], '--once is "soon"'],
      [["elect", "--once", "1h", "--", "true"], "--key is missing"],
      [["elect", "\u0001".repeat(400_000), "--key=k", "--", "true"], "is the limit"],
    ] as const
  ) {
    const { code, noted } = await paxos(args);
    assertEquals([code, noted[0]!.includes(message)], [2, true], noted[0]);
  }
});
