// `paxos lease`, and what `kv put` and `kv del` do with leases, odd values and counts.
import { leaseLine, leaseLines } from "../../src/cli/lease/reads.ts";
import { keepAlive } from "../../src/cli/lease/keep_alive.ts";
import { hintPrefix } from "../../src/cli/shared/hints.ts";
import type { KvWriteOutcome } from "../../src/client/client.ts";
import { OutageMonitor } from "../../src/client/calls/outages.ts";
import { ReportedError } from "../../src/system/platform/errors.ts";
import { assert, assertEquals, assertMatch, assertRejects } from "../assert.ts";
import { systemTest } from "../permissions.ts";
import { startStore } from "../support/store.ts";
import { FakeTerminal, paxos } from "./fake_terminal.ts";
import { VirtualRuntime } from "../support/virtual_runtime.ts";

systemTest("lease commands refuse bad arguments before they contact a node", async () => {
  const errors = {
    "lease": /one of: grant, list/,
    "lease timetolive x": /did you mean .*lease show ID/,
    "lease grant": /TTL is missing/,
    "lease grant 0": /use a time/,
    [`lease grant 1 --name ${"n".repeat(201)}`]: /at most 200/,
    "lease revoke ": /ID is "": use an ID/,
    "kv put k v --lease=": /--lease is "": use an ID/,
    "kv put k v --lease l --ttl 1": /only one of/,
    "kv put k v --keep-lease --expect-none": /only one of/,
    "kv put k v --lease l --keep-alive": /lease renew ID --keep-alive/,
  };
  for (const [line, error] of Object.entries(errors)) {
    const { code, noted } = await paxos(line.split(" "));
    assertEquals(code, 2, line);
    assertMatch(noted[0]!, error);
  }
});

systemTest("the lease commands grant, list, renew and revoke leases with their keys", async (t) => {
  await using servers = await startStore();
  const terminalOf = () =>
    new FakeTerminal(new TextEncoder().encode("input"), { PAXOS_CONFIG: `${servers.directory}/paxos.json` });
  const run = (line: string, terminal = terminalOf()) => paxos(line.split(" "), terminal);
  const json = async (line: string) => JSON.parse((await run(`${line} --json`)).printed.join(""));
  const { kv } = await servers.client();

  await t.step("lease list shows a lease's remaining time and keys, and lease revoke deletes those keys", async () => {
    assertEquals([(await run("lease list")).code, await json("lease list")], [1, { leases: [], more: false }]);
    const [id] = (await run("lease grant 1h --name web")).printed;
    for (const key of "dcba") assertEquals((await json(`kv put ${key} 1 --lease ${id}`)).lease, id);
    assertMatch(
      (await run("lease list")).printed[0]!,
      /^\S+ {2}about \S+ of 1h left {2}"web" {2}4 keys: ., ., ., \.{3}$/,
    );
    await run("kv put a 2 --keep-lease");
    await run("kv put b 2");
    const { remaining_ms, ...shown } = await json(`lease show ${id}`);
    assertEquals(shown, { lease: id, ttl_ms: 3_600_000, name: "web", behavior: "delete", keys: ["a", "c", "d"] });
    assert(remaining_ms > 0 && remaining_ms <= 3_600_000);
    assertEquals((await run(`lease renew ${id}`)).code, 0);
    assertEquals((await run(`lease revoke ${id}`)).noted.at(-1), "deleted 3 keys");
    const late = ["show", "renew", "renew --keep-alive", "revoke"].map((verb) => `lease ${verb} ${id}`);
    for (const line of [...late, `kv put a 3 --lease ${id}`, "kv put a 3 --keep-lease"]) {
      assertEquals((await run(line)).code, 1, line);
    }
    assertEquals((await run("kv list")).printed, ["b 2"]);
  });

  await t.step("renew --keep-alive exits with 1 when the lease ends", async () => {
    await kv.txn([{ op: "grant", lease: "short", ttlMs: 1000 }]);
    const terminal = terminalOf();
    terminal.print = () => Boolean(kv.revoke("short"));
    assertEquals((await run("lease renew short --keep-alive", terminal)).code, 1);
  });

  await t.step("a list continues over pages, and after its limit", async () => {
    const ids = Array.from({ length: 1100 }, (_, index) => `${1000 + index}`);
    const text = "n".repeat(200);
    await kv.txn(ids.map((lease) => ({ op: "grant", lease, name: text, note: text })), { timeoutMs: 60_000 });
    assertEquals((await json("lease list --timeout 60s")).leases.map(({ lease }: { lease: string }) => lease), ids);
    const { printed, noted } = await run("lease list --limit 1 --after 1006");
    assertMatch(`${printed} ${noted.at(-1)}`, /^1007 {2}no TTL .* no keys there are more leases: .*--after=1007$/);
  });

  await t.step("a dash is standard input even after --, unless it is --literal", async () => {
    const lines = [
      "kv put -- v -",
      "kv put --literal -- v -",
      "propose --key v -- -",
      "propose --key v --literal -- -",
    ];
    const stored = [];
    for (const line of lines) stored.push((await run(line)).code, ...(await run("kv get v")).printed);
    assertEquals(stored, [0, "input", 0, "-", 0, "input", 0, "-"]);
  });

  await t.step("@FILE is stored as text, with a note only if the file exists", async () => {
    const value = `@${servers.directory}/paxos.json`;
    for (const line of [`kv put v ${value}`, `propose --key v ${value}`]) {
      assertMatch((await run(line)).noted.join(), /not the file .*: - < /);
    }
    assertEquals((await run("kv get v")).printed, [value]);
    for (const rest of ["@nobody", `${value} --literal`]) {
      assert(!(await run(`kv put v ${rest}`)).noted.join().includes("not the file"));
    }
  });

  await t.step("kv del --prefix reports the number of deleted keys, also for concurrent deletions", async () => {
    await kv.txn(["p/1", "p/2", "q/1", "q/2", "q/3", "r/1"].map((key) => ({ op: "set", key, value: "" })));
    const { printed, noted } = await run("kv del p/ --prefix");
    assertMatch(`${printed}; ${noted.at(-1)}`, /^chosen revision \d+; deleted 2 keys$/);
    const outcomes = await Promise.all(["q/", "none/", "r/"].map((key) => kv.delete(key, { prefix: true })));
    assertEquals(outcomes.map((outcome) => "deletedCount" in outcome && outcome.deletedCount), [3, 0, 1]);
    assertEquals((await json("kv del --all")).deleted_count, 2);
  });
});

Deno.test("keepAlive renews three times per TTL, also through failures, until it is stopped", async () => {
  using runtime = new VirtualRuntime();
  const stopped = new AbortController();
  const terminal = new FakeTerminal();
  const times = [] as number[];
  const renew = () => {
    if (times.push(runtime.nowMs) === 3) stopped.abort();
    return Promise.resolve<KvWriteOutcome>({ outcome: "unknown", reason: "no answer", node: null });
  };
  assertEquals(await runtime.run(keepAlive({ kv: { renew } }, "l", 3000, stopped.signal, terminal)), true);
  assertEquals([times, terminal.noted[0]], [[1000, 2000, 3000], "not renewed: unknown: no answer"]);
});

Deno.test("keepAlive fails with the reason if an outage is permanent", async () => {
  using runtime = new VirtualRuntime();
  const { signal } = new AbortController();
  const terminal = new FakeTerminal();
  const renew = () => Promise.resolve<KvWriteOutcome>({ outcome: "unknown", reason: "no answer", node: null });
  const currentCause = () =>
    Promise.resolve(runtime.nowMs < 3000 ? { text: "a typo", isFinal: false } : { text: "renamed", isFinal: true });
  const ended = () => runtime.run(keepAlive({ kv: { renew }, outages: { currentCause } }, "l", 3000, signal, terminal));
  const { message } = await assertRejects(ended, ReportedError);
  assertEquals([message, runtime.nowMs], ["The lease cannot be renewed: renamed.", 3000]);
  assertEquals(terminal.noted.filter((note) => note.includes("typo")), ["still trying: a typo"]);
});

Deno.test("keepAlive does not diagnose an outage while a quorum answers", async () => {
  using runtime = new VirtualRuntime();
  const stopped = new AbortController();
  const renew = () => {
    if (runtime.nowMs >= 3000) stopped.abort();
    return Promise.resolve<KvWriteOutcome>({ outcome: "not_chosen", cause: "busy", reason: "busy", node: null });
  };
  const outages = new OutageMonitor(() => Promise.resolve(true), Infinity);
  outages.findCause = () => Promise.resolve({ text: "renamed", isFinal: true });
  const renewing = keepAlive({ kv: { renew }, outages }, "l", 3000, stopped.signal, new FakeTerminal());
  assertEquals([await runtime.run(renewing), runtime.nowMs], [true, 3000]);
});

Deno.test("a lease's description escapes control characters, and omits an unknown remaining time", () => {
  const lease = { id: "l", createRevision: 1, revision: 1, ttlMs: 90_500 };
  assertEquals(leaseLine(lease, true), "l  TTL 1m30.5s  no keys");
  assertEquals(leaseLine({ ...lease, remainingMs: 60_999 }, true), "l  about 1m of 1m30.5s left  no keys");
  const odd = { ...lease, name: "\x1b", note: "\x1b", keys: ["\x1b"], keyCount: 1 };
  assertEquals([leaseLine(odd, true), ...leaseLines(odd, true)].filter((line) => line.includes("\x1b")), []);
});

systemTest("the hint for a prefix that begins with a dash puts -- before the prefix", () => {
  const terminal = new FakeTerminal();
  for (const verb of ["del", "list"]) hintPrefix(verb, "-x/", terminal);
  assertEquals(terminal.noted.map((line) => line.split("paxos ")[1]), ["kv del --prefix -- -x/", "kv list -- -x/"]);
});
