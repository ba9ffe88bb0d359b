// Output and exit codes of the commands, against in-process nodes.
import { programName } from "../../src/cli/shared/self.ts";
import { join } from "../../src/system/platform/paths.ts";
import { assert, assertEquals, assertMatch, assertStringIncludes } from "../assert.ts";
import { systemTest } from "../permissions.ts";
import { Servers } from "../support/servers.ts";
import { type CommandResult, FakeTerminal, paxos } from "./fake_terminal.ts";
import { VERSION } from "../../src/version.ts";

/** Runs a command against the nodes. Passes the configuration through PAXOS_CONFIG, to cover that path too. */
async function ask(
  servers: Servers,
  args: readonly string[],
  input: string | Uint8Array | null = "",
): Promise<CommandResult> {
  const file = join(servers.directory, "paxos.json");
  Deno.writeTextFileSync(file, JSON.stringify({ cluster: servers.cluster, nodes: servers.nodes, join: true }));
  const bytes = typeof input === "string" ? new TextEncoder().encode(input) : input;
  return await paxos(args, new FakeTerminal(bytes, { PAXOS_CONFIG: file }));
}

async function bootstrap(): Promise<Servers> {
  const servers = new Servers();
  await Promise.all(["A", "B", "C"].map((name) => servers.start(name)));
  await servers.admitted("A", "B", "C");
  return servers;
}

systemTest("propose, get, watch and explain have the documented output and exit codes", async (t) => {
  await using servers = await bootstrap();
  const run = (...args: string[]) => ask(servers, args);
  const first = servers.running.get("A")!.node.instanceNumber;

  await t.step("get exits with code 1 if no value is set", async () => {
    assertEquals(await run("get", "A"), { code: 1, printed: [], noted: ["there is no value"] });
    const { code, printed: [json] } = await run("get", "B", "--json");
    const nothing = {
      value: null,
      instance_number: null,
      node_instance_number: first,
      node: "B",
      read: "linearizable",
    };
    assertEquals([code, json], [1, JSON.stringify(nothing)]);
  });

  await t.step("propose prints the instance and the value", async () => {
    assertEquals((await run("propose", "A", "hello")).printed, [`chosen ${first} hello`]);
    assertEquals((await run("propose", "B", "a b", "--json")).printed, [
      `{"outcome":"chosen","instance_number":${first + 1},"value":"a b","node":"B","reason":null}`,
    ]);
    assertEquals(await run("get"), { code: 0, printed: ["a b"], noted: [] });
    assertEquals(JSON.parse((await run("get", "C", "--local", "--json")).printed[0]!).read, "local");
  });

  await t.step("a conditional write that fails prints the reason and exits with code 1", async () => {
    assertEquals((await run("propose", "C", "v2", "--expect", "a b")).code, 0);
    assertEquals(await run("propose", "C", "v3", "--expect", "a b"), {
      code: 1,
      printed: ['not chosen: the value is "v2", not "a b"'],
      noted: [],
    });
    assertEquals((await run("propose", "A", "v3", "--expect-none")).code, 1);
    assertEquals((await run("propose", "A", "v3", "--expect-instance", String(first + 2))).code, 0);
    assertEquals((await run("propose", "A", "v4", "--expect-instance", String(first + 2))).code, 1);
  });

  await t.step("values are stored verbatim, and propose escapes control characters in its output", async () => {
    for (const [value, shown] of [["007", "007"], ["", ""], ["-5", "-5"], ["a\n\x1b[31mb", "a\\n\\u001b[31mb"]]) {
      const { printed } = await run("propose", "C", "--", value!);
      assertEquals(printed[0]!.replace(/^chosen \d+ /, ""), shown);
      assertEquals((await run("get")).printed, [value!]);
    }
    for (const value of ["two\nlines\n", "a \ufeffmark inside", ""]) {
      assertEquals((await ask(servers, ["propose", "A", "-"], value)).code, 0);
      assertEquals((await run("get")).printed, [value]);
    }
    assertMatch((await ask(servers, ["propose", "A", "-"], null)).noted[0]!, /standard input is closed/);
  });

  await t.step("standard input must be UTF-8, and a byte-order mark is stripped", async () => {
    const marked = await ask(servers, ["propose", "A", "-"], "\ufefföl");
    assertEquals([marked.code, marked.noted], [0, ["removed the byte-order mark at the start of standard input"]]);
    assertEquals((await run("get")).printed, ["öl"]);
    for (
      const [bytes, message] of [
        [[0xff, 0xfe, 0xf6, 0], /is UTF-16 text; convert it first, for example: iconv -f UTF-16 -t UTF-8 /],
        [[0xfe, 0xff, 0, 0xf6], /is UTF-16 text; /],
        [[0xf6, 0x6c], /is not UTF-8 text; convert it first, for example: iconv -f ISO-8859-1 -t UTF-8 /],
      ] as const
    ) {
      const { code, noted } = await ask(servers, ["propose", "A", "-"], new Uint8Array(bytes));
      assertEquals(code, 2);
      assertMatch(noted[0]!, message);
    }
  });

  await t.step("keys can be set, listed and deleted", async () => {
    assertEquals((await run("propose", "A", "on", "--key", "dark-mode")).code, 0);
    assertEquals((await run("propose", "A", "db-1", "--key", "primary", "--expect-none")).code, 0);
    assertEquals((await run("get", "--key", "primary")).printed, ["db-1"]);
    assertEquals((await run("get", "--all")).printed, ["dark-mode on", "primary db-1"]);
    assertEquals((await run("get", "--all", "--json")).printed, ['{"dark-mode":"on","primary":"db-1"}']);
    assertMatch((await run("propose", "B", "--delete", "--key", "primary")).printed[0]!, /^chosen \d+ \(deleted\)$/);
    assertEquals((await run("get", "--key", "primary")).code, 1);
    assertEquals((await run("propose", "A", "x", "--key", "*")).code, 1, "the key * is reserved for reading all keys");
  });

  await t.step("watch prints changes until its output is closed", async () => {
    const terminal = new FakeTerminal(null, { PAXOS_CONFIG: join(servers.directory, "paxos.json") });
    const seen: string[] = [];
    terminal.print = (line) => seen.push(line) < 2;
    assertEquals((await paxos(["watch", "A", "--from", String(first)], terminal)).code, 0);
    assertEquals(seen, [`${first} hello`, `${first + 1} a b`]);
  });

  await t.step("explain reports the value that an instance chose", async () => {
    const { code, printed } = await run("explain", String(first));
    assertEquals(code, 0);
    assertStringIncludes(printed[0]!, `Instance ${first} chose: hello.`);
    assertEquals(JSON.parse((await run("explain", `@${first}`, "--json")).printed[0]!).chose, "hello");
    assertMatch((await run("explain", "999")).noted[0]!, /^instance 999 is not decided yet: [^.]*$/);
  });

  await t.step("explain names the instance of a revision, and still exits with code 1", async () => {
    const written = JSON.parse((await run("kv", "put", "explained", "on", "--json")).printed[0]!);
    const { code, printed, noted } = await run("explain", String(written.revision));
    assertEquals([code, printed], [1, []]);
    assertStringIncludes(noted[0]!, `is a revision, instance ${written.instance_number} chose it`);
    assertEquals((await run("kv", "del", "explained")).code, 0);
  });

  await t.step("invalid arguments and unknown nodes exit with code 2", async () => {
    for (
      const args of [
        ["propose", "A"],
        ["propose", "A", "x", "--delete"],
        ["propose", "A", "x", "--expect", "y", "--expect-none"],
        ["propose", "A", "\u0001".repeat(340_000)],
        ["propose", "D", "x"],
        ["get", "--timeout", "0"],
        ["get", "--all", "--key", "x"],
        ["status", "D"],
      ]
    ) assertEquals((await run(...args)).code, 2, args.join(" ").slice(0, 50));
  });
});

systemTest("status reports the members and the quorum, and a blocked propose prints the reason", async () => {
  await using servers = await bootstrap();
  const healthy = await ask(servers, ["status"]);
  assertEquals([healthy.code, healthy.printed.slice(4)], [0, [
    "quorum: yes, 3 of 3 members vote and 2 are needed",
    `version: ${VERSION} on A, B, C`,
  ]]);
  assertMatch(healthy.printed[0]!, /^NODE +STATE +INSTANCE +PROMISED +ACCEPTED +MASTER +PID +UP +VALUE$/);
  assertMatch(healthy.printed[1]!, /^A +member +\d+ +none +none +- +\d+ +\d+ s +\(none\)$/);

  const stopped = ["B", "C"].map((name) => servers.running.get(name)!);
  for (const server of stopped) server.stop();
  await Promise.all(stopped.map(({ finished }) => finished));
  const late = await ask(servers, ["propose", "A", "x", "--timeout", "1.5"]);
  assertEquals([late.code, late.printed], [3, [
    "unknown: no quorum has answered in time; the value may still be chosen",
  ]]);
  assertEquals(late.noted, [
    "waiting: 2 of 3 nodes do not answer (B, C)",
    `waiting: the remaining nodes need a majority to serve this request; \`${programName()} doctor\` says what to do`,
  ]);

  const { code, printed: [json], noted } = await ask(servers, ["status", "--json"]);
  const [a, b] = JSON.parse(json!);
  assertEquals([code, a.uid, a.reachable, a.votes, b.uid, b.reachable], [1, "A", true, true, "B", false]);
  assertEquals(Object.keys(a), Object.keys(b));
  assert("node_instance_number" in a && "instance_number" in a && "master_uid" in a);
  assertEquals(noted.slice(0, 3), [
    "quorum: no, as far as A can see: 1 of 3 members votes and 2 are needed",
    "node B does not answer",
    "node C does not answer",
  ]);
});

systemTest("remove takes a node out of the membership, and the node exits", async () => {
  await using servers = await bootstrap();
  const { code, printed, noted } = await ask(servers, ["remove", "C"]);
  assertEquals(code, 0);
  assertMatch(noted[0]!, /^note: disable the service of C/);
  assertMatch(printed[0]!, /^removed C by instance \d+: its host may be switched off$/);
  assertEquals(await servers.running.get("C")!.finished, null);
  const again = await ask(servers, ["remove", "C"]);
  assertEquals([again.code, again.printed], [1, ["not chosen: C is no member: the members are A, B"]]);
  assertStringIncludes((await ask(servers, ["status"])).printed.join("\n"), "out of date: C is not a member");
});

systemTest("init writes a configuration and a secret, and never overwrites a file", async () => {
  const directory = Deno.makeTempDirSync();
  const before = Deno.cwd();
  try {
    Deno.chdir(directory);
    assertEquals((await paxos(["init", "--secret"])).code, 0);
    const written = Deno.readTextFileSync("paxos.json");
    const { cluster, nodes, secretFile } = JSON.parse(written);
    assertMatch(cluster, /^cluster-\w{8}$/);
    assertEquals([Object.keys(nodes), secretFile], [["A", "B", "C"], "paxos.secret"]);
    if (Deno.build.os !== "windows") assertEquals(Deno.statSync("paxos.secret").mode! & 0o777, 0o600);
    for (const args of [["init"], ["init", "--secret"]]) {
      const { code, noted } = await paxos(args);
      assertEquals(code, 1);
      assertMatch(noted[0]!, /^error: cannot write paxos\.\w+: EEXIST, .*: edit it, or move it away first$/);
    }
    assertEquals(Deno.readTextFileSync("paxos.json"), written);
    Deno.removeSync("paxos.json");
    assertEquals((await paxos(["init", "--wait-for-all"])).code, 0);
    assertEquals([written, Deno.readTextFileSync("paxos.json")].map((text) => JSON.parse(text).waitForAll), [
      undefined,
      true,
    ]);
  } finally {
    Deno.chdir(before);
    Deno.removeSync(directory, { recursive: true });
  }
});
