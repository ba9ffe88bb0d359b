// Secret rotation and its failure modes, with real nodes that each have their own secret file.
import type { Finding } from "../../src/client/diagnosis/findings.ts";
import { fingerprintsOf } from "../../src/cli/secret/steps.ts";
import { PaxosClient, type StatusResult } from "../../src/client/client.ts";
import { linesOf } from "../../src/cli/shared/child.ts";
import { platform } from "../../src/system/platform/platform.ts";
import { MessageSecurity } from "../../src/system/security/message_security.ts";
import { newSecret, readSecrets } from "../../src/system/security/secret.ts";
import { assert, assertEquals, assertStringIncludes } from "../assert.ts";
import { longTest, systemTest } from "../permissions.ts";
import { Servers } from "../support/servers.ts";
import { until } from "../support/until.ts";
import { signedProtectionOf } from "../system/security/secrets.ts";
import { paxos } from "./fake_terminal.ts";

const NAMES = ["A", "B", "C"];
const TIMEOUT_MS = 20_000;

/** Three nodes and an operator's host, whose files are named `paxos`. */
class Site extends Servers {
  static async withSecret(): Promise<Site> {
    const site = new Site();
    site.write("paxos", newSecret());
    site.configure("paxos");
    site.copy(...NAMES);
    await Promise.all(NAMES.map((name) => site.startWithSecret(name)));
    await site.admitted(...NAMES);
    return site;
  }

  fileOf(host: string): string {
    return `${this.directory}/${host}.secret`;
  }

  get fingerprints(): string[] {
    return fingerprintsOf(readSecrets(this.fileOf("paxos")));
  }

  write(host: string, text: string): void {
    Deno.writeTextFileSync(this.fileOf(host), text, { mode: 0o600 });
  }

  copy(...hosts: string[]): void {
    for (const host of hosts) this.write(host, Deno.readTextFileSync(this.fileOf("paxos")));
  }

  /** Writes a host's configuration, and returns its path. */
  configure(host: string, change: Record<string, unknown> = {}): string {
    const { cluster, nodes, directory } = this;
    const path = `${directory}/${host}.json`;
    // Hide the nodes' state files, as if they were on other hosts.
    const stateDir = `${directory}/empty`;
    Deno.writeTextFileSync(
      path,
      JSON.stringify({ cluster, nodes, stateDir, secretFile: this.fileOf(host), ...change }),
    );
    return path;
  }

  async startWithSecret(name: string): Promise<void> {
    await this.start(name, { config: { secretFile: this.fileOf(name) } });
  }

  /** Runs a command as the operator, checks its exit code, and returns its output. */
  async run(code: number, ...args: string[]): Promise<string> {
    const output = await paxos([...args, "--config", `${this.directory}/paxos.json`]);
    const text = [...output.printed, ...output.noted].join("\n");
    assertEquals(output.code, code, text);
    return text;
  }

  async reports(name: string, holds: (status: StatusResult) => boolean): Promise<void> {
    const client = await PaxosClient.fromConfig(`${this.directory}/paxos.json`);
    await until(`the status of ${name} satisfies ${holds}`, () => client.status(name), {
      holds: (status) => status !== null && holds(status),
    }).finally(() => client.close());
  }

  /** Copies the operator's secret file to the nodes, and waits until they reload it. */
  async distribute(...names: string[]): Promise<void> {
    this.copy(...names);
    const { allowsSigned } = readSecrets(this.fileOf("paxos"));
    for (const name of names) {
      await this.reports(
        name,
        ({ secrets }) =>
          `${secrets?.fingerprints}` === `${this.fingerprints}` && secrets?.allowsSigned === allowsSigned,
      );
    }
  }

  async step(...args: string[]): Promise<void> {
    await this.run(0, "secret", ...args);
    await this.distribute(...NAMES);
  }
}

async function diagnosis(config: string): Promise<string[]> {
  const { findings }: { findings: Finding[] } = JSON.parse(
    (await paxos(["doctor", "--json", "--config", config])).printed[0]!,
  );
  // Ignore findings caused by load on the test host.
  return findings.filter(({ kind }) => kind !== "slow_disk" && kind !== "stood_still").map(({ kind, text }) =>
    `${kind}: ${text}`
  );
}

longTest(
  "a rotation step is refused until all hosts have the previous file, and a client with a retired secret is told why",
  async () => {
    await using site = await Site.withSecret();
    site.copy("late");
    const config = site.configure("late");
    assertStringIncludes(await site.run(1, "secret", "promote"), "the file has only");
    assertStringIncludes(await site.run(2, "secret", "toString"), "use one of add, promote");
    await site.run(0, "secret", "add");
    const [old, next] = site.fingerprints as [string, string];
    assertStringIncludes(await site.run(1, "secret", "add"), "a rotation is in progress");
    assertStringIncludes(await site.run(1, "secret", "retire", old), "is still the first one");
    await site.distribute("A", "B");
    assertStringIncludes(await site.run(1, "secret", "promote"), `node C does not have ${next} yet`);
    await site.distribute("C");
    for (let count = 0; count < 2; count++) await site.run(0, "secret", "promote", next);
    await site.distribute("A", "B");
    assertStringIncludes(await site.run(1, "secret", "retire"), `node C still has ${old}`);
    const status = (await paxos(["status", "--config", config])).printed.join("\n");
    assertStringIncludes(
      status,
      `of A, B: encrypts with ${next}, also decrypts ${old}\nsecret file of C: encrypts with ${old},`,
    );
    assertStringIncludes(status, `a client at 127.0.0.1 encrypted with ${old}`);
    await site.distribute("C");
    assertStringIncludes(await site.run(1, "secret", "retire"), "a client at 127.0.0.1");
    await site.step("retire", "--force");
    assertEquals(site.fingerprints, [next]);

    const why = `has given up the secret of this configuration, ${old}`;
    assertEquals(await diagnosis(config), NAMES.map((name) => `wrong_secret: node ${name} ${why}`));
    assert(site.events.some(([, event]) => event.kind === "trouble" && event.text.includes(`the old secret ${old}`)));
    const late = await PaxosClient.fromConfig(config);
    await until("the client reports the retired secret", () => late.propose("x", { timeoutMs: 600 }), {
      holds: (result) => result.outcome === "unknown" && result.reason.includes(why),
    });
    site.copy("late");
    assertEquals((await late.propose("x")).outcome, "chosen");
    late.close();
  },
);

longTest(
  "a running cluster adopts its first secret one node at a time, and a reload cannot disable it",
  async () => {
    await using site = new Site();
    await Promise.all(NAMES.map((name) => site.start(name)));
    await site.admitted(...NAMES);
    site.configure("paxos", { secretFile: undefined });
    await site.run(0, "secret", "add");
    const open = Deno.readTextFileSync(site.fileOf("paxos"));
    assertStringIncludes(await site.run(2, "secret", "add"), 'put "secretFile": "paxos.secret" into it');
    site.configure("paxos");
    const everywhere = async () => {
      for (const name of NAMES) await site.run(0, "propose", name, "x");
    };
    for (const name of NAMES) {
      assertStringIncludes(await site.run(1, "secret", "promote"), `node ${name} does not have`);
      site.copy(name);
      await site.stop(name);
      await site.startWithSecret(name);
      await site.reports(name, ({ votes }) => votes);
      await everywhere();
    }
    for (const step of ["promote", "retire"]) {
      await site.run(0, "secret", step);
      await site.run(1, "secret", step);
      for (const name of NAMES) {
        await site.distribute(name);
        await everywhere();
      }
    }
    site.write("A", open);
    await site.reports("A", ({ troubles }) => troubles.some(({ text }) => text.includes("lets everybody in")));
    assertEquals(await (await site.client()).status("A", { timeoutMs: 200 }), null);
    site.copy("A");
    await site.reports("A", ({ troubles }) => troubles.every(({ kind }) => kind !== "other"));
  },
);

systemTest("a client that only signs gets signed replies, except under forbid-signed", async () => {
  await using site = await Site.withSecret();
  const seal = await MessageSecurity.create("@small", readSecrets(site.fileOf("paxos")));
  const request = new TextEncoder().encode('{"cluster":"test","requests":[{"operation":"open","requestId":"r"}]}');
  const ask = async () => {
    const connection = await Deno.connect({ hostname: "127.0.0.1", port: site.nodes.A!.port });
    await connection.write(Uint8Array.of(...seal.seal("A", request, signedProtectionOf(seal))!, 0x0a));
    for await (const line of linesOf(connection.readable)) return line;
    return "";
  };
  assertStringIncludes(await ask(), "sealed A ");
  assertStringIncludes(await site.run(1, "secret", "forbid-signed"), "a client at 127.0.0.1 only signed");
  await site.step("forbid-signed", "--force");
  assertStringIncludes(await ask(), "this message has only a signature");
  assertStringIncludes(await site.run(0, "secret"), "refuses messages that are only signed");
  await site.run(0, "propose", "A", "x");
  await site.step("allow-signed");
  assertStringIncludes(await ask(), "sealed A ");
});

systemTest("a watch over TCP continues after its secret is retired", async () => {
  await using site = await Site.withSecret();
  const { listen } = platform;
  platform.listen = (address) => Object.assign(listen(address), { send: () => Promise.resolve(0) });
  const client = await PaxosClient.fromConfig(site.configure("paxos")).finally(() => platform.listen = listen);
  const event = client.watch({ node: "A", from: 0, signal: AbortSignal.timeout(TIMEOUT_MS) }).next();
  // Both watches share one connection. Once the second one returns, the first is known to be using TCP.
  await client.status("A");
  await client.watch({ node: "A", key: "other", signal: AbortSignal.timeout(600) }).next();
  for (const step of ["add", "promote", "retire"]) await site.step(step, "--force");
  await site.run(0, "propose", "A", "x");
  const { value } = await event.finally(() => client.close());
  assertEquals(value?.kind, "update");
});

longTest(
  "doctor distinguishes a wrong secret, a missing secret, a stopped node and a stale address",
  async () => {
    await using site = await Site.withSecret();
    site.write("other", newSecret());
    const [other] = fingerprintsOf(readSecrets(site.fileOf("other")));
    const { A, B, C } = site.nodes;
    await site.stop("C");
    const down = `not_running: node C is not running, and ${site.directory}/empty has no state file for it`;
    const both = (text: string) => [`wrong_secret: node A ${text}`, `wrong_secret: node B ${text}`, down];
    assertEquals(
      await diagnosis(site.configure("other")),
      both(`does not have the secret of this configuration, ${other}`),
    );
    assertEquals(
      await diagnosis(site.configure("open", { secretFile: undefined })),
      both("has a secret, and this configuration has none"),
    );
    assertEquals(await diagnosis(site.configure("paxos", { nodes: { A: B, B: A, C } })), [
      "other_configuration: node B is at the address of node A",
      "other_configuration: node A is at the address of node B",
      down,
    ]);
    site.write("C", newSecret());
    await site.startWithSecret("C");
    assertEquals(await diagnosis(site.configure("paxos")), [
      `wrong_secret: node C does not have the secret of this configuration, ${site.fingerprints}`,
    ]);
  },
);
