// The `kv` commands, and backups of what they store.
import { assert, assertEquals, assertMatch } from "../assert.ts";
import { longTest, systemTest } from "../permissions.ts";
import { PaxosProcess } from "../support/paxos_process.ts";
import { Servers } from "../support/servers.ts";
import { startStore } from "../support/store.ts";
import { until } from "../support/until.ts";
import { type CommandResult, FakeTerminal, paxos } from "./fake_terminal.ts";

const BYTES = Uint8Array.of(0xff, 0xfe, 0, 10);

function terminalFor({ directory }: Servers, input: string | Uint8Array = ""): FakeTerminal {
  const bytes = typeof input === "string" ? new TextEncoder().encode(input) : input;
  return new FakeTerminal(bytes, { PAXOS_CONFIG: `${directory}/paxos.json` });
}

/** Runs a command line whose words are separated by spaces. */
function commandsFor(servers: Servers): (line: string, input?: string | Uint8Array) => Promise<CommandResult> {
  return (line, input) => paxos(line.split(" "), terminalFor(servers, input));
}

systemTest("kv refuses bad arguments before it contacts a node", async () => {
  await using servers = new Servers();
  const run = commandsFor(servers);
  const errors = {
    "kv": /one of: put, get/,
    "kv keys": /did you mean .*paxos kv list/,
    "kv constructor": /one of/,
    "kv put k": /VALUE is missing/,
    "kv put * v": /reserved/,
    "kv put k v --ttl soon": /use a time/,
    "kv put k v --keep-alive": /needs --ttl/,
    "kv get flags/ --recurse": /paxos kv list PREFIX/,
    "kv watch k --from soon": /--from takes the revision/,
    "kv watch k --from 1 -- true": /only one of --from and COMMAND/,
    "kv del  --prefix": /KEY is empty/,
    "kv del k --prefix --expect v": /no condition/,
  };
  for (const [line, error] of Object.entries(errors)) {
    const { code, noted } = await run(line);
    assertEquals(code, 2, line);
    assertMatch(noted[0]!, error);
  }
  const check = '[{"op":"check","key":"k",';
  for (
    const steps of ["", "{}", `${check}"ifvalue":"x"}]`, `${check}"key":"j"}]`, '[{"op":"set","key":"k","value":1}]']
  ) {
    assertMatch((await run("kv txn", steps)).noted[0]!, /^error: standard input/, steps);
  }
  assertEquals((await run("kv put --help")).printed, (await run("help kv put")).printed);
  assertEquals((await run("completion-words -- kv")).printed, [
    "put",
    "get",
    "del",
    "list",
    "watch",
    "txn",
    "import",
    "export",
    "history",
    "rollback",
    "reopen",
  ]);
});

longTest("the kv commands work while the first node is down", async (t) => {
  await using servers = await startStore();
  const run = commandsFor(servers);
  await servers.stop("A");

  await t.step("put returns a revision that works once as a condition", async () => {
    const { revision } = JSON.parse((await run("kv put f/b 1 --json")).printed[0]!);
    assertEquals(JSON.parse((await run("kv get f/b --json")).printed[0]!).revision, revision);
    assertMatch((await run(`kv put f/b 2 --expect-revision ${revision}`)).printed[0]!, /^chosen revision \d+$/);
    for (const condition of [`--expect-revision ${revision}`, "--expect-none", "--expect 1"]) {
      const { code, printed } = await run(`kv put f/b 3 ${condition}`);
      assertMatch(`${code} ${printed}`, /^1 not chosen: the key "f\/b" /);
    }
    assertEquals(await run("kv get f/b"), { code: 0, printed: ["2"], noted: [] });
  });

  await t.step("list is sorted, escapes text and omits the unnamed value, and get --all keeps its order", async () => {
    await run("kv put f/a -", "x\ny");
    await run("kv put f/c -", BYTES);
    await run("propose B unnamed");
    assertEquals((await run("kv list")).printed, ["f/a x\\ny", "f/b 2", "f/c (4 bytes)"]);
    await run("kv put dom\\bob v");
    assertEquals((await run("kv list dom --keys")).printed, ["dom\\bob"]);
    await run("kv del dom\\bob");
    assertEquals((await run("kv list f/ --keys")).printed, ["f/a", "f/b", "f/c"]);
    const all = await run("get --all");
    assertEquals(all.printed, ["f/b 2", "f/a x\\ny"]);
    assertMatch(all.noted[0]!, /^left out 1 binary value; .* kv list$/);
    assertEquals<unknown>((await run("kv get f/c")).printed, [BYTES]);
    assertEquals((await run("get B --key f/c")).code, 1);
  });

  await t.step("txn reports the step that failed", async () => {
    const { code, printed } = await run(
      "kv txn --json",
      '[{"op":"delete","key":"f/a"},{"op":"check","key":"f/b","ifValue":"1"}]',
    );
    assertEquals([code, JSON.parse(printed[0]!).failed_step, (await run("kv get f/a")).code], [1, 1, 0]);
  });

  await t.step("del exits with 1 if nothing matches, and watch sees what it deletes", async () => {
    const missing = await run("kv del f/*");
    assertEquals([missing.code, missing.printed], [1, ["not chosen: there is no key f/*"]]);
    assertMatch(missing.noted[0]!, /kv del f\/ --prefix$/);
    const terminal = terminalFor(servers);
    const started = Promise.withResolvers<void>();
    terminal.print = (line) => (started.resolve(), terminal.printed.push(line) < 6);
    const watching = paxos(["kv", "watch", "f/", "--prefix"], terminal);
    await started.promise;
    assertEquals((await run("kv del f/ --prefix")).code, 0);
    assertEquals((await watching).printed.slice(2), [
      "put f/c (4 bytes)",
      "del f/a",
      "del f/b",
      "del f/c",
    ]);
    assertEquals([(await run("kv del f/ --prefix")).code, (await run("kv list f/")).code], [1, 1]);
  });

  await t.step("watch --from prints each transaction with its revision", async () => {
    const put = async (value: number) => JSON.parse((await run(`kv put g ${value} --json`)).printed[0]!).revision;
    const revisions = [await put(1), await put(2), await put(3)];
    const terminal = terminalFor(servers);
    terminal.print = (line) => terminal.printed.push(line) < 4;
    const { printed } = await paxos(["kv", "watch", "g", "--from", `${revisions[0]}`], terminal);
    assertEquals(printed, ["put g 2", `rev ${revisions[1]}`, "put g 3", `rev ${revisions[2]}`]);
  });

  await t.step("watch runs its command only for a different value, and exits with the command's code", async () => {
    const log = `${servers.directory}/runs`;
    await run("kv put w 0");
    const watching = paxos(
      ["kv", "watch", "w", "--", "sh", "-c", 'v=$(cat); echo $v >> "$0"; exit $v', log],
      terminalFor(servers),
    );
    await until("the command runs", () => run("kv put w 0").then(() => Deno.stat(log).catch(() => null)));
    for (const value of [0, 0, 7]) await run(`kv put w ${value}`);
    assertEquals([(await watching).code, Deno.readTextFileSync(log)], [7, "0\n7\n"]);
  });

  await t.step("a failed condition's message keeps the value's bidirectional marks in a pipe", async () => {
    await run("kv put marked a\u200f");
    assertMatch((await run("propose --key marked --expect x y")).printed[0]!, /^not chosen: .*a\u200f/);
  });

  await t.step("with --no-process-group, watch and kv watch create no process group for their command", async () => {
    const command = ["--no-process-group", "--", "sh", "-c", "kill -s 0 -- -$$ 2> /dev/null && exit 6; exit 7"];
    for (const watch of [["kv", "watch", "w"], ["watch"]]) {
      assertEquals((await paxos([...watch, ...command], terminalFor(servers))).code, 7);
    }
  });

  await t.step("watch gives its command the revision and the instance of the last change", async () => {
    const log = `${servers.directory}/environment`;
    const environmentOf = async (...target: string[]) => {
      const script = 'echo "$PAXOS_REVISION,$PAXOS_INSTANCE" > "$0"; exit 1';
      await paxos(["kv", "watch", ...target, "--", "sh", "-c", script, log], terminalFor(servers));
      return Deno.readTextFileSync(log).trim();
    };
    const put = JSON.parse((await run("kv put e/1 v --json")).printed[0]!);
    await run("kv put other v");
    const expected = `${put.revision},${put.instance_number}`;
    assertEquals([await environmentOf("e/1"), await environmentOf("e/", "--prefix")], [expected, expected]);
  });

  await t.step("kv put --keep-alive exits with code 1 if its key is deleted, and deletes it on SIGTERM", async () => {
    const terminal = terminalFor(servers);
    terminal.print = () => Boolean(run("kv del r"));
    assertEquals((await paxos("kv put r v --ttl 1s --keep-alive".split(" "), terminal)).code, 1);
    const holder = new PaxosProcess("kv put r v --ttl 1h --keep-alive".split(" "), undefined, terminal.environment);
    await holder.line(/^chosen/);
    assertEquals([await holder.kill("SIGTERM"), (await run("kv get r")).code], [0, 1]);
  });
});

systemTest("a backup through pipes keeps bytes and flags, and drops expiring keys", async () => {
  await using old = await startStore("old");
  const { kv } = await old.client();
  await kv.txn([
    { op: "set", key: "bytes", value: BYTES, flags: "18446744073709551615" },
    { op: "set", key: "__proto__", value: "text" },
    { op: "grant", lease: "releases", behavior: "release" },
    { op: "set", key: "held", value: "data", lease: "releases" },
  ]);
  await kv.put("expires", "v", { ttlMs: 60_000 });
  const [backup] = (await commandsFor(old)("backup -")).printed;
  await using fresh = await startStore("fresh");
  for (const _ of ["restore", "repeat"]) assertEquals((await commandsFor(fresh)("restore -", backup)).code, 0);
  const found = await (await fresh.client()).kv.list();
  assert(found.outcome === "value");
  assertEquals(found.entries.map(({ key, text, bytes, flags, lease }) => [key, text ?? bytes, flags ?? lease]), [
    ["__proto__", "text", undefined],
    ["bytes", BYTES, "18446744073709551615"],
    ["held", "data", undefined],
  ]);
});

longTest("restore fills the store in one commit or not at all, and doctor then warns", async () => {
  await using servers = await startStore();
  const run = commandsFor(servers);
  await run("quota 300kB");
  const file = (count: number) =>
    JSON.stringify(Object.fromEntries(Array.from({ length: count }, (_, i) => [`k${i}`, "x".repeat(35)])));
  const tooLarge = await run("restore -", file(7000));
  assertMatch(`${tooLarge.code} ${tooLarge.noted[0]}`, /^1 the backup was not restored: the store would hold/);
  assertEquals((await run("kv list")).code, 1);
  assertEquals((await run("restore - --timeout 30s", file(5900))).code, 0);
  const { entries } = JSON.parse((await run("kv list --json")).printed.join("")) as { entries: { revision: number }[] };
  assertEquals([entries.length, new Set(entries.map(({ revision }) => revision)).size], [5900, 1]);
  assertMatch((await run("status")).printed.join("\n"), /^store: \d+ of 300000 bytes \(9\d %\), 5900 keys/m);
  const doctor = await run(`doctor --json --state-dir ${servers.directory}`);
  assertEquals(doctor.code, 1);
  assert(JSON.parse(doctor.printed[0]!).findings.some(({ kind }: { kind: string }) => kind === "full_store"));
});
