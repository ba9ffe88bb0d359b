// Calls that end or hang a real process, which a supervisor restarts.
import { freePorts } from "../../src/cli/shared/local_cluster.ts";
import { assertEquals, assertStringIncludes } from "../assert.ts";
import { withFiles } from "../cli/user_files.ts";
import { longTest } from "../permissions.ts";
import { PaxosProcess, runPaxos } from "../support/paxos_process.ts";

const MACHINE = `import { collection, machine } from "${import.meta.resolve("../../src/machine/machine.ts")}";
import { help } from "./helper.ts";
const spin = async (ms) => { for (const end = Date.now() + ms; Date.now() < end;) await null; };
export default machine({
  name: "fatal",
  timeLimitMs: 500,
  collections: { notes: collection() },
  commands: {
    note: ({ notes }, key) => notes.set(key, true),
    tick(_, count, { now, timers }) {
      timers.schedule(now + 500, "note", "before " + count);
      timers.schedule(now + 500, "tick", count + 1);
      timers.schedule(now + 500, "note", "after " + count);
      if (count > 0) spin(Infinity);
    },
    block: () => queueMicrotask(() => Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 8000)),
    work() {
      console.log("working");
      spin(1000);
    },
  },
  queries: { help: () => help(), count: ({ notes }) => notes.scan().length },
});`;

const REFUSED_MS = 60_000;

class Supervisor {
  readonly #deaths = { A: 0, B: 0 };
  readonly #nodes = new Map<string, PaxosProcess>();
  #log = "";
  #isStopped = false;

  constructor(readonly dir: string) {
    this.#start("A");
    this.#start("B");
  }

  #start(name: "A" | "B"): void {
    const node = new PaxosProcess(["serve", name, "--config", `${this.dir}/paxos.json`], (line) => this.#log += line);
    this.#nodes.set(name, node);
    node.exited.then(() => {
      if (this.#isStopped) return;
      this.#deaths[name]++;
      this.#start(name);
    });
  }

  /** The most deaths of any one node. */
  get deaths(): number {
    return Math.max(...Object.values(this.#deaths));
  }

  /**
   * Like `deaths`, but only those that the first refusal must prevent or has needed. A node does not count a first
   * trial that has shared its turn. Later, it may try the timer's next call, or the same one after the refusal.
   */
  get countedDeaths(): number {
    return Math.max(
      ...Object.entries(this.#deaths).map(([name, deaths]) => {
        const [history] = Deno.readTextFileSync(`${this.dir}/state/fatal/${name}.calls`).split("\n");
        const trials: { id: number; atMs: number; isShared?: boolean }[] = JSON.parse(history!).deaths;
        const shared = trials[0]?.isShared ? 1 : 0;
        const [first, ...later] = trials.slice(shared);
        const allowed = later.filter(({ id, atMs }) => id !== first!.id || atMs >= first!.atMs + REFUSED_MS);
        return deaths - shared - allowed.length;
      }),
    );
  }

  kill(signal?: Deno.Signal): Promise<unknown> {
    return Promise.all([...this.#nodes.values()].map((node) => node.kill(signal)));
  }

  /** Waits 90 s, and as long again for each death, because a timer may kill both nodes twice before it is refused. */
  async logged(text: string): Promise<void> {
    const maxWaits = () => 900 * (1 + Math.min(4, this.#deaths.A + this.#deaths.B));
    for (let waits = 0; waits < maxWaits() && !this.#log.includes(text); waits++) await sleep(100);
    assertStringIncludes(this.#log, text);
  }

  async run(...args: string[]): Promise<string> {
    const { stdout, stderr } = await runPaxos([...args, "--timeout", "60", "--config", `${this.dir}/paxos.json`]);
    return stdout + stderr;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#isStopped = true;
    await this.kill();
  }
}

function supervisedTest(title: string, test: (supervisor: Supervisor) => Promise<void>): void {
  longTest(title, () => {
    const [A, B] = freePorts(2).map((port) => ({ host: "127.0.0.1", port }));
    return withFiles({
      "m.ts": MACHINE,
      "helper.ts": "export const help = () => Deno.exit(1);",
      "paxos.json": JSON.stringify({ cluster: "fatal", nodes: { A, B }, node: "m.ts", stateDir: "state" }),
    }, async (dir) => {
      await using supervisor = new Supervisor(dir);
      await supervisor.logged("is ready");
      await test(supervisor);
    });
  });
}

const sleep = (ms: number) => new Promise((resolve) => setTimeout(resolve, ms));

supervisedTest("a query that ends the process is refused after two crashes, until it is fixed", async (supervisor) => {
  assertStringIncludes(await supervisor.run("get", "--key", '["help"]'), "a call of the query help is refused");
  assertEquals(supervisor.deaths, 2);
  assertStringIncludes(await supervisor.run("doctor"), "fatal_call");
  Deno.writeTextFileSync(`${supervisor.dir}/helper.ts`, 'export const help = () => "fixed";');
  await supervisor.kill();
  assertStringIncludes(await supervisor.run("get", "--key", '["help"]'), "fixed");
});

supervisedTest("a repeating timer with endless promise chains is refused, and others run", async (supervisor) => {
  await supervisor.run("propose", '["tick",0]');
  await supervisor.logged("a call of the command tick is refused");
  await supervisor.run("propose", '["note","last"]');
  const notes = await supervisor.run("kv", "list", "_machine/notes/");
  assertEquals(notes.match(/after/g)!.length, notes.match(/before/g)!.length);
  assertEquals(supervisor.countedDeaths, 2);
});

supervisedTest("the watchdog spares a process that is blocked or paused during a call", async (supervisor) => {
  await supervisor.run("propose", "block");
  const work = supervisor.run("propose", "work");
  await supervisor.logged("working");
  supervisor.kill("SIGSTOP");
  await sleep(8000);
  supervisor.kill("SIGCONT");
  await work;
  assertEquals([(await supervisor.run("get", "--key", '["count"]')).trim(), supervisor.deaths], ["0", 0]);
});
