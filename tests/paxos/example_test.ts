// Runs src/paxos/example.ts as real processes, with the permissions of its task.
import { freePorts } from "../../src/cli/shared/local_cluster.ts";
import deno from "../../deno.json" with { type: "json" };
import { fileURLToPath } from "node:url";
import { linesOf } from "../../src/cli/shared/child.ts";
import { assert, assertEquals, assertMatch } from "../assert.ts";
import { longTest, systemTest } from "../permissions.ts";
import { hasLines } from "../support/doc_steps.ts";

const NAMES = ["A", "B", "C"];
/** Only a failing test waits this long. */
const TIMEOUT_MS = 30_000;

/** A line that a node has printed. */
interface Line {
  readonly node: string;
  readonly text: string;
}

/** Three nodes on reserved ports, in a temporary directory. */
class Example implements AsyncDisposable {
  readonly directory = Deno.makeTempDirSync({ prefix: "paxos-example-" });
  /** What the nodes have printed, including those that were killed. */
  readonly lines: Line[] = [];
  readonly #ports = freePorts(NAMES.length);
  portList = this.#ports.join(",");
  readonly #socket = Deno.listenDatagram({ transport: "udp", hostname: "127.0.0.1", port: 0 });
  readonly #running = new Map<string, { child: Deno.ChildProcess; ended: Promise<unknown> }>();
  #onLine = () => {};

  #spawn(args: string[], stderr: "piped" | "inherit"): Deno.ChildProcess {
    const pathOf = (path: string) => fileURLToPath(new URL(`../../${path}`, import.meta.url));
    // The task names files relative to the checkout, but the nodes run elsewhere.
    const [, ...words] = deno.tasks.example.command.split(" ").map((word) => word.replace(/src\/.*/, pathOf));
    const script = words.pop()!;
    return new Deno.Command(Deno.execPath(), {
      args: [...words, "--quiet", `--config=${pathOf("deno.json")}`, script, ...args],
      cwd: this.directory,
      env: { EXAMPLE_PORTS: this.portList, NO_COLOR: "1" },
      stdin: "null",
      stdout: "piped",
      stderr,
    }).spawn();
  }

  /** Runs a command that should exit by itself. */
  async run(...args: string[]): Promise<{ code: number; stderr: string }> {
    const child = this.#spawn(args, "piped");
    const timer = setTimeout(() => child.kill("SIGKILL"), TIMEOUT_MS);
    const { code, stderr } = await child.output();
    clearTimeout(timer);
    return { code, stderr: new TextDecoder().decode(stderr) };
  }

  async start(...names: string[]): Promise<void> {
    const since = this.lines.length;
    for (const name of names) {
      const child = this.#spawn([name], "inherit");
      this.#running.set(name, { child, ended: Promise.all([child.status, this.#collect(name, child)]) });
    }
    for (const name of names) {
      await this.until(`${name} starts`, ({ text }) => text.startsWith(`node ${name} `), since);
    }
  }

  async #collect(node: string, child: Deno.ChildProcess): Promise<void> {
    for await (const text of linesOf(child.stdout)) {
      this.lines.push({ node, text });
      this.#onLine();
    }
  }

  /** Sends SIGKILL to all these nodes at once, and reads the rest of their output. */
  async kill(...names: string[]): Promise<void> {
    await Promise.all(names.map((name) => {
      const { child, ended } = this.#running.get(name)!;
      this.#running.delete(name);
      try {
        child.kill("SIGKILL");
      } catch {
        // It has already exited.
      }
      return ended;
    }));
  }

  /** Sends what `example NAME VALUE` sends, without the delay of starting a process. */
  request(name: string, value: string): Promise<void> {
    return this.send(name, { kind: "request", from: "client", request: value });
  }

  async send(name: string, input: unknown): Promise<void> {
    const bytes = new TextEncoder().encode(JSON.stringify(input));
    const port = this.#ports[NAMES.indexOf(name)]!;
    await this.#socket.send(bytes, { transport: "udp", hostname: "127.0.0.1", port });
  }

  /** Returns the first matching line at or after the index `since`, as soon as it is printed. */
  async until(what: string, matches: (line: Line) => boolean, since = 0): Promise<Line> {
    const { promise, resolve, reject } = Promise.withResolvers<Line>();
    const timer = setTimeout(() => {
      const latest = this.lines.slice(-40).map((line) => JSON.stringify(line));
      reject(new Error(`timed out waiting until ${what}. The latest output:\n${latest.join("\n")}`));
    }, TIMEOUT_MS);
    this.#onLine = () => {
      for (; since < this.lines.length; since++) if (matches(this.lines[since]!)) return resolve(this.lines[since]!);
    };
    this.#onLine();
    return await promise.finally(() => clearTimeout(timer));
  }

  /** Waits until each of these nodes has the value, from a decision or a snapshot. */
  async untilKnown(value: string, names = NAMES): Promise<void> {
    for (const name of names) {
      await this.until(`${name} has "${value}"`, (line) => line.node === name && decisionIn(line)?.entry === value);
    }
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.kill(...this.#running.keys());
    this.#socket.close();
    Deno.removeSync(this.directory, { recursive: true });
  }
}

/** Returns the decision that a line reveals. A node's value is the entry of the instance before its current one. */
function decisionIn({ text }: Line): { instance: number; entry: string } | null {
  const chosen = /^chosen (\d+) "(.*)"$/.exec(text);
  if (chosen !== null) return { instance: Number(chosen[1]), entry: chosen[2]! };
  const held = /^(?:node .* is at|caught up to|saved) @(\d+), value "(.*?)"/.exec(text);
  return held && { instance: Number(held[1]) - 1, entry: held[2]! };
}

/** Returns the entry of each instance, and fails if one was printed with two. */
function agreedEntries(lines: readonly Line[]): Map<number, unknown> {
  const entries = new Map<number, unknown>();
  for (const { instance, entry } of lines.flatMap((line) => decisionIn(line) ?? [])) {
    if (entries.has(instance)) assertEquals(entry, entries.get(instance), `instance ${instance} has two entries`);
    entries.set(instance, entry);
  }
  return entries;
}

systemTest("the example prints its traffic, and needs no prepare for the second value at a node", async () => {
  await using example = new Example();
  await example.start(...NAMES);
  for (const value of ["one", "two"]) {
    assertEquals(await example.run("A", value), { code: 0, stderr: "" });
    await example.untilKnown(value);
  }
  assertEquals([...agreedEntries(example.lines)], [[0, "one"], [1, "two"]]);

  const assertShows = (name: string, wanted: readonly string[]) => {
    const printed = example.lines.filter(({ node }) => node === name).map(({ text }) => text);
    assert(hasLines(printed, wanted), printed.join("\n"));
  };
  assertShows("A", [
    '<- client request to set "one"',
    "-> B prepare 1.A @0",
    "<- ... promise 1.A @0, accepted none",
    '-> B accept 1.A @0 "one"',
    "<- ... accepted 1.A @0",
    'chosen 0 "one"',
    '-> B accept 1.A @1 "two"; @0 chose 1.A',
  ]);
  assertShows("B", [
    '<- A accept 1.A @0 "one"',
    'saved @0, value null, promised 1.A, accepted 1.A "one"',
    "-> A accepted 1.A @0",
  ]);
  assertEquals(example.lines.filter(({ text }) => /(prepare|promise) \S+ @1/.test(text) || text.length > 80), []);
});

systemTest("the example carries on when one node is killed, which catches up after its restart", async () => {
  await using example = new Example();
  await example.start(...NAMES);
  await example.request("A", "one");
  await example.untilKnown("one");

  await example.kill("A");
  await example.request("B", "two");
  await example.untilKnown("two", ["B", "C"]);
  await example.start("A");
  await example.until("A catches up", ({ node, text }) => node === "A" && text === 'caught up to @2, value "two"');

  // Every quorum now includes the restarted node.
  await example.kill("B");
  await example.request("C", "three");
  await example.untilKnown("three", ["A", "C"]);
  assertEquals([...agreedEntries(example.lines)], [[0, "one"], [1, "two"], [2, "three"]]);
});

longTest("the example keeps every decision when all nodes are killed during proposals", async () => {
  await using example = new Example();
  await example.start(...NAMES);
  for (const type of ["promise", "accept", "accepted"]) {
    // Each node gets two values, so the nodes compete before and after the first decision.
    let since = example.lines.length;
    await Promise.all(NAMES.map((name) => example.request(name, `first at ${name} before ${type}`)));
    await example.until("a value is chosen", ({ text }) => text.startsWith("chosen "), since);
    since = example.lines.length;
    await Promise.all(NAMES.map((name) => example.request(name, `second at ${name} before ${type}`)));
    await example.until(`a node sends ${type}`, ({ text }) => new RegExp(`^-> . ${type} `).test(text), since);
    await example.kill(...NAMES);
    const latest = Math.max(...agreedEntries(example.lines).keys());

    await example.start(...NAMES);
    await example.request("A", `after ${type}`);
    await example.untilKnown(`after ${type}`);
    // If the nodes had lost a decision, they would have used its instance for another entry.
    const [instance] = [...agreedEntries(example.lines)].find(([, entry]) => entry === `after ${type}`)!;
    assert(instance > latest, `instance ${instance} does not follow ${latest}`);
  }
});

systemTest("the example prints a message of an unknown type as JSON, and keeps running", async () => {
  await using example = new Example();
  await example.start("A");
  await example.send("A", { kind: "message", from: "B", message: { type: "mine", instanceNumber: 0 } });
  await example.until("A prints it", ({ text }) => text === '<- B {"type":"mine","instanceNumber":0}');
  await example.request("A", "one");
  await example.until("A proposes", ({ text }) => text.startsWith("-> B prepare "));
});

systemTest("the example exits with code 2 on invalid arguments", async () => {
  await using example = new Example();
  for (const args of [[], ["D"], ["A", "two", "values"], ["A", "x".repeat(1001)]]) {
    const { code, stderr } = await example.run(...args);
    assertEquals(code, 2, stderr);
    assertMatch(stderr, /^Usage: deno task example|too long/);
  }
  assertEquals([...Deno.readDirSync(example.directory)], []);
});

systemTest("the example exits with code 2 on a damaged state file, and leaves it unchanged", async () => {
  await using example = new Example();
  const file = `${example.directory}/example-A.json`;
  for (const content of ["", '{"instanceNumber":1,"snap', "null", "{}"]) {
    Deno.writeTextFileSync(file, content);
    const { code, stderr } = await example.run("A");
    assertEquals(code, 2, stderr);
    assertMatch(stderr, /^Cannot read example-A\.json/);
    assertEquals(Deno.readTextFileSync(file), content);
  }
});

systemTest("the example exits with code 2 if its port is in use, or the list of ports is invalid", async () => {
  await using example = new Example();
  await example.start("A");
  const second = await example.run("A");
  assertEquals(second.code, 2, second.stderr);
  assertMatch(second.stderr, /^Cannot use port/);
  const [a, b, c] = example.portList.split(",");
  for (example.portList of ["", "abc", `${a},${b}`, `${a},${b},${b}`, `0,${b},${c}`, `70000,${b},${c}`]) {
    const { code, stderr } = await example.run("B");
    assertEquals(code, 2, stderr);
    assertMatch(stderr, /^EXAMPLE_PORTS must be/);
  }
});
