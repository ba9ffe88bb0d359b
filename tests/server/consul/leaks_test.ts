// Token a leaks one resource after the other on real nodes, while token b holds a lock.
import { LocalCluster } from "../../../src/cli/shared/local_cluster.ts";
import type { NodeFinding } from "../../../src/server/http/findings.ts";
import { MAX_LONG_POLLS } from "../../../src/server/http/shares.ts";
import { instanceOf } from "../../../src/store/steps.ts";
import { assert, assertEquals, assertMatch, assertStringIncludes } from "../../assert.ts";
import { longTest } from "../../permissions.ts";
import { runPaxos } from "../../support/paxos_process.ts";
import { sleep, until } from "../../support/until.ts";
import { Caller, leakSockets, LockHolder, SLOW_DISK, type SocketLeak } from "./leaks.ts";
import { Programs } from "./programs.ts";

const MEGABYTE = "x".repeat(1_000_000);
const POLLS = { count: MAX_LONG_POLLS + 20, repeats: true };
/** The table of leases takes about 800 writes to fill. */
const MAX_WRITES = 5000;

interface Phase {
  readonly name: string;
  /** A node reports a refusal for a minute, so phases with the same code use different nodes. */
  readonly node: string;
  /** The findings to expect. The first one names token a. */
  readonly codes: readonly string[];
  /** Disposal ends the leak. */
  readonly leak: (node: string) => Promise<AsyncDisposable>;
}

class Scene {
  readonly log: { readonly node: string; readonly line: string }[] = [];
  readonly tokens = { a: "", b: "" };
  readonly cluster: LocalCluster;

  constructor(private readonly programs: Programs) {
    const serveArgs = ["--quiet", "--http", "0", "--http-tokens", `${programs.directory}/tokens`];
    const printed = (node: string, line: string) => this.log.push({ node, line });
    this.cluster = new LocalCluster({ count: 3, secret: true, serveArgs, printed });
  }

  async start(): Promise<void> {
    for (const name of ["a", "b"] as const) {
      const file = `${this.programs.directory}/tokens`;
      this.tokens[name] = (await runPaxos(["token", "add", name, "--write", `${name}/`, "--file", file])).stdout.trim();
    }
    await this.cluster.start();
    await until("the quota is set", async () => (await this.paxos("quota", "20MB")).code === 0);
    for (const node of this.cluster.names) {
      await until("the node serves HTTP", () => this.url(node));
      using caller = this.caller("b", node);
      await until("the node is ready", () => caller.expect("GET /readyz"), { retryErrors: true, intervalMs: 100 });
    }
    // Both lists are too large for one read.
    for (const [token, megabytes] of [["a", 10], ["b", 3]] as const) {
      using caller = this.caller(token, "A");
      for (let key = 0; key < megabytes; key++) await caller.expect(`PUT /values/${token}/big/${key}`, MEGABYTE);
    }
  }

  url(node: string): string {
    const line = this.log.find((one) => one.node === node && one.line.includes("serves HTTP"))?.line;
    return /http:\/\/127\.0\.0\.1:\d+/.exec(line ?? "")?.[0] ?? "";
  }

  caller(token: "a" | "b", node: string): Caller {
    return new Caller(this.url(node), this.tokens[token]);
  }

  paxos(...args: string[]): ReturnType<typeof runPaxos> {
    return runPaxos([...args, "--timeout", "30", "--config", this.cluster.configFile]);
  }

  sockets(leak: SocketLeak): Phase["leak"] {
    return (node) => leakSockets(Number(new URL(this.url(node)).port), this.tokens.a, leak);
  }

  withFewFiles(leak: Phase["leak"]): Phase["leak"] {
    return async (node) => {
      const prlimit = (...args: string[]) => this.programs.run("prlimit", `-p${this.cluster.pids.get(node)}`, ...args);
      const before = await prlimit("--nofile", "--output=SOFT", "--noheadings");
      await prlimit("--nofile=256:");
      await using stack = new AsyncDisposableStack();
      stack.defer(async () => void await prlimit(`--nofile=${before}:`));
      stack.use(await leak(node));
      return stack.move();
    };
  }

  /** Writes until each size is refused, and goes on trying the last. Disposal revokes the token's leases. */
  filling(sizes: readonly number[], write: (size: number) => [request: string, body: string]): Phase["leak"] {
    return async (node) => {
      await using stack = new AsyncDisposableStack();
      const caller = stack.use(this.caller("a", node));
      stack.defer(async () => {
        const beganMs = performance.now();
        const { code, stderr } = await this.paxos("lease", "revoke", "--granted-by", "a");
        assertEquals(code, 0, stderr);
        console.log(`${stderr.trim()} in ${(performance.now() - beganMs).toFixed()} ms`);
      });
      for (const size of sizes) {
        for (let writes = 1; (await caller.ask(...write(size))).status !== 507; writes++) {
          assert(writes < MAX_WRITES, `none of ${writes} writes was refused`);
        }
      }
      // A node reports a refusal for a minute, and a slow host may need longer to check every view.
      let isOver = false;
      const trickle = (async () => {
        while (!isOver) await Promise.all([caller.ask(...write(sizes.at(-1)!)), sleep(500)]);
      })();
      // Disposal reports the error.
      trickle.catch(() => {});
      stack.defer(() => (isOver = true, trickle));
      return stack.move();
    };
  }
}

function phasesOf(scene: Scene, revision: number): Phase[] {
  const instance = instanceOf(revision);
  // A watch from an old instance would be answered at once, with a new position.
  const watch = { operation: "watch", key: "a/big/0", from: instance + 100_000, timeoutMs: 30_000, requestId: "1" };
  // JSON takes six bytes for each of these characters.
  const text = "\x01".repeat(190);
  const grant = () => ({ op: "grant", lease: crypto.randomUUID(), name: text, note: text });
  const phases: [name: string, node: string, codes: string, leak: Phase["leak"]][] = [
    [
      "native polls",
      "A",
      "out_of_polls",
      scene.sockets({ ...POLLS, request: `GET /values/a/big/0?after=${instance}` }),
    ],
    ["Consul polls", "B", "out_of_polls", scene.sockets({ ...POLLS, request: `GET /v1/kv/a/big/0?index=${revision}` })],
    ["/rpc polls", "C", "out_of_polls", scene.sockets({ ...POLLS, request: "POST /rpc", body: JSON.stringify(watch) })],
    ["uploads", "A", "out_of_upload_bytes", scene.sockets({ count: 20, request: "PUT /values/a/k", bodyBytes: 1e6 })],
    [
      "downloads",
      "B",
      "out_of_download_bytes",
      scene.sockets({ count: 9, request: "GET /values/a/big/0", copies: 20 }),
    ],
    ["streamed lists", "C", "out_of_lists", scene.sockets({ count: 36, request: "GET /v1/kv/a/big/?recurse" })],
    ["/events readers", "A", "out_of_redacted_event_readers", scene.sockets({ count: 20, request: "GET /events" })],
    // The node notices only after a second that it has its files back, so no other leak of sockets follows.
    [
      "connections",
      "A",
      "out_of_connections",
      scene.withFewFiles(scene.sockets({ count: 400, request: "GET /token" })),
    ],
    [
      ...["keys with a TTL", "B", "token_reserve full_store"] as const,
      scene.filling([1e6, 30_000, 1000, 1], (size) => [
        `PUT /values/a/${crypto.randomUUID()}?ttl=1h`,
        MEGABYTE.slice(0, size),
      ]),
    ],
    [
      ...["leases", "C", "token_reserve full_leases"] as const,
      scene.filling([20, 1], (length) => ["POST /txn", JSON.stringify(Array.from({ length }, grant))]),
    ],
  ];
  return phases.map(([name, node, codes, leak]) => ({ name, node, codes: codes.split(" "), leak }));
}

/** Uses each resource once, on new connections. */
async function actAsNewcomer(scene: Scene, node: string): Promise<void> {
  using caller = scene.caller("b", node);
  // A newcomer that has failed still holds its lock.
  const key = `b/newcomer/${crypto.randomUUID()}`;
  const session = await caller.lock(key);
  assertStringIncludes(await caller.expect("GET /v1/session/list"), session);
  const { index } = await caller.ask(`GET /v1/kv/${key}`);
  await caller.expect(`GET /v1/kv/${key}?index=${index}&wait=100ms`);
  await caller.expect("PUT /values/b/big/0", MEGABYTE);
  assert(await caller.expect("GET /values/b/big/0") === MEGABYTE);
  assertEquals(JSON.parse(await caller.expect("GET /v1/kv/b/big/?recurse")).length, 3);
  const events = await caller.fetch("GET /events");
  await events.body!.cancel();
  assertEquals(events.status, 200);
  await caller.expect(`PUT /v1/session/destroy/${session}`);
}

async function awaitFindings(scene: Scene, { node, codes }: Phase): Promise<NodeFinding[]> {
  using caller = scene.caller("b", node);
  const read = async (): Promise<NodeFinding[]> => JSON.parse(await caller.expect("GET /status")).findings;
  const find = (all: NodeFinding[], code: string) =>
    all.find((one) => one.code === code && (code !== codes[0] || one.token === "a"));
  const holds = (all: NodeFinding[]) => codes.every((code) => find(all, code));
  const all = await until(`/status shows ${codes}`, read, { holds, intervalMs: 200 });
  return codes.map((code) => find(all, code)!);
}

async function assertShownEverywhere(scene: Scene, node: string, findings: readonly NodeFinding[]): Promise<void> {
  using caller = scene.caller("b", node);
  const metrics = await caller.expect("GET /metrics");
  const status = await scene.paxos("status");
  const doctor = await scene.paxos("doctor");
  assertEquals([status.code, doctor.code], [SLOW_DISK.test(status.stdout) ? 1 : 0, 1], status.stdout + doctor.stdout);
  for (const { code, token = "", text } of findings) {
    assertStringIncludes(metrics, `paxos_findings{code="${code}",level="warning",token="${token}"} 1`);
    // The amounts change, and the log has a full store from when it was nearly full.
    const start = code.startsWith("full_") ? text.replace(/\d.*/, "") : text;
    const pattern = new RegExp(start.replace(/[()]/g, ".").replace(/\d+/g, "\\d+").replaceAll(" ", "\\s+"), "i");
    for (const { stdout } of [status, doctor]) assertMatch(stdout, pattern);
    await until(`the log has ${pattern}`, () => scene.log.some((one) => one.node === node && pattern.test(one.line)));
  }
}

longTest("a lock holder is unaffected while another token leaks, and all reports say what has run out", async (t) => {
  await using programs = new Programs();
  const scene = new Scene(programs);
  await using cluster = scene.cluster;
  await scene.start();
  using a = scene.caller("a", "A");
  using b = scene.caller("b", "A");
  const { revision } = JSON.parse(await a.expect("GET /values/a/big/9?json"));
  const session = await b.lock("b/leader");
  await using holder = new LockHolder(
    cluster.names.map((node) => scene.url(node)),
    scene.tokens.b,
    "b/leader",
    session,
  );

  for (const phase of phasesOf(scene, revision)) {
    await t.step(phase.name, async () => {
      let tally;
      try {
        await using _leak = await phase.leak(phase.node);
        const findings = await awaitFindings(scene, phase);
        assertStringIncludes(findings[0]!.text, "token a");
        await actAsNewcomer(scene, phase.node);
        await assertShownEverywhere(scene, phase.node, findings);
        await actAsNewcomer(scene, phase.node);
        console.log(findings[0]!.text);
      } finally {
        // Otherwise the next step would be blamed for the failures during this one.
        tally = holder.takeTally();
      }
      const { requests, slowestMs, failures } = tally;
      console.log(`token b and the probes: ${requests} requests, the slowest took ${slowestMs.toFixed()} ms`);
      assert(
        requests > 0 && failures.length === 0,
        [...failures, ...scene.log.slice(-20).map(({ line }) => line)].join("\n"),
      );
    });
  }
}, { needs: ["prlimit"] });
