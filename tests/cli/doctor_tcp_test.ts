import { tcpFindings } from "../../src/cli/doctor/tcp.ts";
import type { StatusOptions, StatusResult } from "../../src/client/client.ts";
import { platform } from "../../src/system/platform/platform.ts";
import { TCP_RESULT_MS, TcpCheck } from "../../src/server/host/tcp_check.ts";
import { assert, assertEquals } from "../assert.ts";
import { Scheduler } from "../support/scheduler.ts";

const NAMES = ["A", "B", "C"];
type Condition = "runs" | "is down" | "stops" | "has no listener";

/** Three nodes with real checks on a scripted network. Only C's condition varies. */
class Fixture extends Scheduler {
  attempts = 0;
  /** A host name is the link to it, such as `AB`. */
  readonly #checks = new Map(
    NAMES.map((from) => [from, new TcpCheck((to) => [{ transport: "udp", hostname: from + to, port: 1234 }])]),
  );

  constructor(public blocked: readonly string[], readonly condition: Condition = "runs") {
    super(1);
    this.replace(platform, {
      connect: ({ hostname }: Deno.NetAddr, signal: AbortSignal) => {
        this.attempts++;
        if (!this.blocked.includes(hostname)) return Promise.resolve({ close: () => {} });
        return new Promise((_, reject) => signal.addEventListener("abort", () => reject(signal.reason)));
      },
    });
  }

  #status(self: string, { tcp, reach }: StatusOptions = {}): StatusResult | null {
    const condition = self === "C" ? this.condition : "runs";
    if (condition === "is down" || (condition === "stops" && !reach)) return null;
    const peers = NAMES.filter((name) => name !== self);
    return {
      members: NAMES.map((name) => ({ name, address: `${name}:1234` })),
      peers: peers.map((name) => ({ name, answers: name !== "C" || this.condition !== "is down" })),
      tcp: { listens: condition !== "has no listener", links: tcp ? this.#checks.get(self)!.report(peers) : [] },
    } as unknown as StatusResult;
  }

  async advice(): Promise<string[]> {
    const client = { status: (name: string, options?: StatusOptions) => Promise.resolve(this.#status(name, options)) };
    const reports = NAMES.map((name) => ({ name, status: this.#status(name, { reach: true }) }));
    return (await this.run(tcpFindings(client, reports))).map(({ next }) => next.split(",")[0]!);
  }
}

Deno.test("doctor names each blocked direction, reuses a recent test, and notices the repair", async () => {
  using fixture = new Fixture(["AB", "AC", "BC"]);
  const expected = ["allow TCP from A to port 1234 of B", "allow TCP from A and B to port 1234 of C"];
  assertEquals([await fixture.advice(), fixture.attempts], [expected, 6]);
  fixture.blocked = [];
  fixture.nowMs += TCP_RESULT_MS;
  assertEquals([await fixture.advice(), await fixture.advice(), fixture.attempts], [[], [], 12]);
});

Deno.test("doctor blames a firewall only if the node runs and listens for TCP", async () => {
  const cases: readonly [Condition, string[]][] = [
    ["is down", []],
    ["stops", []],
    ["has no listener", ["move --http or the other program off that port"]],
  ];
  for (const [condition, expected] of cases) {
    using fixture = new Fixture(["AC", "BC"], condition);
    assertEquals(await fixture.advice(), expected, condition);
    if (condition === "is down") assert(fixture.nowMs < 100, "doctor does not wait for a node that is down");
  }
});
