// Indexes that would end, block or exhaust a real process.
import { encodeKey } from "../../src/machine/define/key_encoding.ts";
import { assert, assertEquals, assertMatch, assertStringIncludes } from "../assert.ts";
import { longTest } from "../permissions.ts";
import { freePorts } from "../../src/cli/shared/local_cluster.ts";
import { Cluster } from "../support/cluster.ts";
import { PaxosProcess, runPaxos } from "../support/paxos_process.ts";
import { HANG_MS, until } from "../support/until.ts";

const BATCH = 500;
const ITEMS = 5000;
const BAD_RANK = 2750;
const BAD_KEY = `_machine/cards/${encodeKey(BAD_RANK)}`;
const SMALL_HEAP = { DENO_V8_FLAGS: "--max-old-space-size=128" };
const NAMES = ["A", "B"] as const;
type Name = typeof NAMES[number];
const MAX_RESTARTS = 4;
const PATIENT = { timeoutMs: HANG_MS };

/** `body` is that of the function of the index `risky`. */
const machineWith = (body: string) =>
  `import { collection, machine } from "@paxos/paxos/machine";
export default machine({
  name: "board",
  collections: { cards: collection().index("risky", ({ rank }) => { ${body} }).index("plain", ({ rank }) => [-rank]) },
  commands: {
    fill({ cards }, from) {
      for (let rank = from; rank < from + ${BATCH}; rank++) cards.set(rank, { rank });
    },
  },
  queries: { count: ({ cards }, index) => cards[index].count() },
});`;

/** The smallest cluster. Both nodes have the same file, and are restarted if they exit by themselves. */
class Board implements AsyncDisposable {
  readonly deaths = { A: 0, B: 0 };
  items = 0;
  readonly #healthPorts = { A: freePorts(1)[0]!, B: freePorts(1)[0]! };

  static async start(body: string, env: Record<string, string> = {}): Promise<Board> {
    const board = new Board(await Cluster.create({ names: NAMES }), env);
    await board.deploy(body);
    return board;
  }

  private constructor(private readonly cluster: Cluster, private readonly env: Record<string, string>) {}

  async deploy(body: string): Promise<void> {
    await this.cluster.kill(NAMES, "SIGTERM");
    const file = `${this.cluster.directory}/board.ts`;
    Deno.writeTextFileSync(file, machineWith(body));
    for (const name of NAMES) this.#supervise(name, file);
  }

  #supervise(name: Name, file: string): void {
    const { configFile, running } = this.cluster;
    const args = ["serve", name, "--quiet", "--config", configFile, "--node", file];
    const node = new PaxosProcess([...args, "--metrics", `${this.#healthPorts[name]}`], console.log, this.env);
    running.set(name, node);
    node.exited.then(() => {
      if (running.get(name) === node && ++this.deaths[name] <= MAX_RESTARTS) this.#supervise(name, file);
    });
  }

  /** Adds items until there are that many, or else returns the cause of the refusal. */
  async fill(items: number): Promise<string | undefined> {
    for (; this.items < items; this.items += BATCH) {
      const result = await this.cluster.client.propose(JSON.stringify(["fill", this.items]), PATIENT);
      if (result.outcome === "not_chosen") return result.cause ?? result.reason;
      assertEquals(result.outcome, "chosen");
    }
  }

  /** Returns the number of entries, or why there is none. */
  async count(index: "risky" | "plain"): Promise<unknown> {
    const result = await this.cluster.client.getOrQuery({ key: JSON.stringify(["count", index]) });
    return result.outcome === "value" ? Number(result.value) : result.reason;
  }

  /** Waits until the node is ready, and returns its findings about indexes. */
  async findings(name: Name): Promise<string[]> {
    await until(`node ${name} is ready`, async () => {
      return await (await fetch(`http://127.0.0.1:${this.#healthPorts[name]}/readyz`)).text();
    }, { holds: (text) => text.trim() === "ok", retryErrors: true, intervalMs: 100 });
    const { troubles } = (await this.cluster.client.status(name, PATIENT))!;
    return troubles.map(({ code, text }) => `${code}: ${text}`).filter((line) => line.includes("index"));
  }

  /** Checks that only `risky` is out of service, and that each node's finding has these details. */
  async assertHalted(...details: string[]): Promise<void> {
    for (const name of NAMES) {
      const findings = await this.findings(name);
      const halts = findings.filter((line) => line.startsWith("index_halted"));
      assertEquals(halts.length, 1, findings.join("\n"));
      for (const detail of ["cards.risky", ...details]) assertStringIncludes(halts[0]!, detail);
    }
    assertMatch(String(await this.count("risky")), /the index cards.risky has failed/);
    assertEquals(await this.count("plain"), this.items);
  }

  async repair(): Promise<void> {
    const expect = ["--expect", JSON.stringify({ rank: BAD_RANK })];
    const args = ["kv", "put", "--repair", BAD_KEY, '{"rank":-1}', ...expect, "--config", this.cluster.configFile];
    const { code, stderr } = await runPaxos(args);
    assertEquals(code, 0, stderr);
    for (const name of NAMES) {
      const holds = (findings: string[]) => findings.length === 0;
      await until(`node ${name} has rebuilt the index`, () => this.findings(name), { holds, intervalMs: 100 });
    }
  }

  async assertComplete(): Promise<void> {
    for (const name of NAMES) assertEquals(await this.findings(name), []);
    assertEquals(await this.count("risky"), this.items);
    assertEquals(await this.count("plain"), this.items);
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.cluster[Symbol.asyncDispose]();
  }
}

const HARMS = [
  { what: "ends the process", code: "Deno.exit(1)", cause: "ended the process twice", deaths: 2 },
  { what: "loops", code: "while (true)", cause: "run for more than", deaths: 0 },
];

for (const { what, code, cause, deaths } of HARMS) {
  longTest(`an index function that ${what} on one item halts only its index, until a repair`, async () => {
    await using board = await Board.start("return [rank];");
    assertEquals(await board.fill(ITEMS), undefined);
    await board.deploy(`if (rank === ${BAD_RANK}) ${code}; return [rank];`);
    await board.assertHalted(BAD_KEY, cause);
    assertEquals(await board.fill(ITEMS + BATCH), undefined);
    await board.repair();
    await board.assertComplete();
    assertEquals(board.deaths, { A: deaths, B: deaths });
  });
}

for (const [script, letter] of [["Latin-1", "x"], ["text beyond Latin-1", "€"]]) {
  longTest(`an index with keys of ${script} halts before it exceeds the heap, and the node stays up`, async () => {
    await using board = await Board.start("return [rank];", SMALL_HEAP);
    assertEquals(await board.fill(80_000), undefined);
    await board.deploy(`return ["${letter}".repeat(1900), rank];`);
    await board.assertHalted("does not fit in the node's memory");
    await board.deploy("return [rank];");
    await board.assertComplete();
    assertEquals(board.deaths, { A: 0, B: 0 });
  });
}

for (const [size, body] of [["short", "return [rank];"], ["long", 'return ["x".repeat(1000), rank];']] as const) {
  longTest(`a node that writes have filled rebuilds its indexes with ${size} keys after a restart`, async () => {
    await using board = await Board.start(body, SMALL_HEAP);
    // A refusal can rest on garbage, so the node is full only once a further attempt adds nothing.
    await until("the node is full", async () => {
      const { items } = board;
      assertEquals(await board.fill(Infinity), "no_room");
      return board.items === items;
    }, { intervalMs: 2000 });
    assert(board.items >= 20_000, `the node has taken only ${board.items} items`);
    await board.deploy(body);
    await board.assertComplete();
    assertEquals(board.deaths, { A: 0, B: 0 });
  });
}
