import { runNode } from "../../../src/embed/run_node.ts";
import { machine } from "../../../src/machine/machine.ts";
import { FatalCalls } from "../../../src/server/host/fatal_calls.ts";
import { statePath } from "../../../src/system/storage/state_store.ts";
import { temporaryDirectory } from "../../../src/system/storage/temporary_directory.ts";
import { assert, assertEquals } from "../../assert.ts";
import { systemTest } from "../../permissions.ts";

const BAD = '["plan",0]';
const GOOD = '["plan",10]';

/** The successive processes of one node. */
class Host {
  readonly #directory = temporaryDirectory("paxos-test-");
  nowMs = 0;
  guard!: FatalCalls;

  constructor() {
    this.write("main.ts", 'import "./machine.ts";');
    this.write("machine.ts", 'require("./helper");');
    this.write("helper.js", "broken");
    this.start();
  }

  write(name: string, text: string): void {
    Deno.writeTextFileSync(`${this.#directory.path}/${name}`, text);
  }

  start(): void {
    this.guard = new FatalCalls("A", `${this.#directory.path}/A.json`, () => this.nowMs);
    this.guard.open(`${this.#directory.path}/main.ts`, null);
  }

  #run(calls: string[]): void {
    this.guard.announce("command", calls, 1000);
    for (const call of calls) if (!this.guard.isOnTrial) this.guard.starts("command", call);
  }

  async survive(...calls: string[]): Promise<void> {
    this.#run(calls);
    await new Promise((resolve) => setImmediate(resolve));
  }

  dieIn(...calls: string[]): void {
    this.#run(calls);
    this.#die();
  }

  async dieInPromisesOf(...calls: string[]): Promise<void> {
    this.#run(calls);
    await null;
    this.#die();
  }

  #die(): void {
    const left = Deno.readTextFileSync(`${this.#directory.path}/A.calls`);
    this.guard.close();
    this.write("A.calls", left);
    this.start();
  }

  refuses(call: string): boolean {
    return this.guard.refusalOf("command", call) !== null;
  }

  [Symbol.dispose](): void {
    this.guard.close();
    this.#directory[Symbol.dispose]();
  }
}

systemTest("a call is refused after two crashes, but not with other arguments or as a query", async () => {
  using host = new Host();
  host.dieIn(GOOD, BAD, "other");
  assert(!host.refuses(BAD));
  await host.survive(GOOD, BAD, "other");
  host.dieIn(BAD, "other");
  assertEquals([BAD, GOOD, "other"].map((call) => host.refuses(call)), [true, false, false]);
  assertEquals([host.guard.refusalOf("query", BAD), host.guard.isSuspended("command", BAD)], [null, false]);
  assertEquals(host.guard.findings.map(({ text }) => text.split(",")[0]), [
    "node A refuses a call of the command plan",
  ]);
});

systemTest("a call that completes between two crashes is never refused", async () => {
  using host = new Host();
  for (let kills = 0; kills < 5; kills++) {
    host.dieIn(GOOD);
    assert(!host.refuses(GOOD));
    await host.survive(GOOD);
  }
});

systemTest("a crashing call's refusal expires despite other crashes, and grows if it crashes again", async () => {
  using host = new Host();
  host.dieIn(BAD);
  for (const minutes of [1, 10, 60]) {
    host.dieIn(BAD);
    host.nowMs += minutes * 60_000 - 1;
    await host.survive("other");
    host.dieIn("other");
    assert(host.refuses(BAD) && !host.refuses(GOOD));
    host.nowMs++;
    assertEquals([host.refuses(BAD), host.guard.findings], [false, []]);
  }
});

systemTest("crashes with changing arguments suspend all calls of that name for a minute", () => {
  using host = new Host();
  host.dieIn('["plan",1]');
  host.dieIn('["plan",2]');
  assert(host.refuses('["plan",2]') && !host.refuses(GOOD));
  host.dieIn('["plan",3]');
  assert(host.refuses(GOOD) && host.guard.isSuspended("command", GOOD));
  host.nowMs += 60_000;
  assert(!host.refuses(GOOD));
});

systemTest("a changed import or a clean restart lets a crashing call run again, until its next crash", () => {
  using host = new Host();
  host.dieIn(BAD);
  host.write("helper.js", "fixed");
  host.dieIn(BAD);
  assert(!host.refuses(BAD));
  host.dieIn(BAD);
  assert(host.refuses(BAD));
  host.guard.close();
  host.start();
  assert(!host.refuses(BAD));
  host.dieIn(BAD);
  assert(host.refuses(BAD));
});

systemTest("a damaged marker file is ignored", () => {
  using host = new Host();
  for (const text of ["", "\0\0\0", '{"source":', "null\n 1\n", "{}\n x\n"]) {
    host.guard.close();
    host.write("A.calls", text);
    host.start();
    assert(!host.refuses(BAD));
  }
});

systemTest("a single node runs calls suspected of a crash one at a time, and answers them all", async () => {
  using directory = temporaryDirectory("paxos-test-");
  const path = statePath(directory.path, "embedded", "A").replace(/json$/, "calls");
  const marks: string[] = [];
  const mark = (_: unknown, _index: number) => void marks.push(Deno.readTextFileSync(path));
  const Marks = machine({ name: "marks", collections: {}, commands: { mark }, queries: { look: mark } });
  for (const hasDied of [false, true]) {
    if (hasDied) Deno.writeTextFileSync(path, marks.at(-1)!);
    await using node = await runNode({ machine: Marks, stateDir: directory.path });
    const results = [1, 2].flatMap((
      index,
    ) => [node.client.getOrQuery({ key: `["look",${index}]`, local: true }), node.client.propose(`["mark",${index}]`)]);
    assertEquals((await Promise.all(results)).map(({ outcome }) => outcome), ["value", "chosen", "value", "chosen"]);
    assertEquals(marks.some((text) => JSON.parse(text.split("\n")[0]!).trial !== null), hasDied);
  }
});

systemTest("a call is not blamed for a crash in an earlier call's promises, unless that keeps happening", async () => {
  using host = new Host();
  host.dieIn(BAD);
  await host.dieInPromisesOf("other", GOOD);
  assert(!host.refuses(GOOD));
  await host.survive("other");
  await host.dieInPromisesOf("other", GOOD);
  assert(host.refuses(GOOD));
});

systemTest("a marker that is JSON of another shape is ignored", () => {
  using host = new Host();
  for (const header of ['{"suspects":5}', "null", '{"source":1,"suspects":[],"deaths":[null],"trial":null}']) {
    host.guard.close();
    host.write("A.calls", `${header}\n 1\n`);
    host.start();
    host.dieIn(BAD);
    assert(!host.refuses(BAD));
    host.dieIn(BAD);
    assert(host.refuses(BAD));
  }
});
