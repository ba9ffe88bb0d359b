// Checks that the reference pages list exactly the JSON fields, routes, variables and exit codes of the program.
import { COMMANDS } from "../../src/cli/commands.ts";
import { commandHelp } from "../../src/cli/help.ts";
import { reportToJson } from "../../src/cli/bench/report.ts";
import { ELECT_EXIT } from "../../src/client/jobs/contender.ts";
import { EXIT } from "../../src/cli/shared/command.ts";
import { entryOf } from "../../src/client/kv/encoding.ts";
import { entryToJson } from "../../src/server/http/store_json.ts";
import { outcomeToJson, statusToJson } from "../../src/server/http/json.ts";
import { eventFields, logLine } from "../../src/server/http/event_json.ts";
import { transferToJson } from "../../src/server/http/field_json.ts";
import type { Diagnostic } from "../../src/protocol/diagnostic.ts";
import type { NodeEvent } from "../../src/server/host/log.ts";
import { join } from "../../src/system/platform/paths.ts";
import { assert, assertEquals } from "../assert.ts";
import { FakeTerminal, paxos } from "../cli/fake_terminal.ts";
import { SampleArchive } from "../backup/archive/sample.ts";
import { longTest, systemTest } from "../permissions.ts";
import { Servers } from "../support/servers.ts";
import { read, sectionOf } from "../support/documents.ts";
import { pathsFor } from "../../src/server/http/routes.ts";
import { LoadReport } from "../../src/cli/backup/load_report.ts";

const jsonPage = () => read("src/docs/reference/json.md");
const namesIn = (cell: string): string[] => [...cell.matchAll(/`(\w+)`/g)].map(([, name]) => name!);

const TRANSFER = { from: "B", keys: 0, bytes: 0, totalKeys: 1, totalBytes: 1, instancesBehind: 0 };

/** The fields that the page names in the list item of this command or event. */
function fieldsOf(name: string, section: "Commands" | "Events"): string[] {
  const items = [...sectionOf(jsonPage(), section).matchAll(/^- \*\*(.*?)\*\*(.*(?:\n .*)*)/gm)];
  const item = items.find(([, subjects]) => namesIn(subjects!).includes(name));
  assert(item !== undefined, `the page has no item for ${name}`);
  return [...new Set(namesIn(item[2]!))].sort();
}

/** Returns all object keys in a JSON value, recursively. */
function keysOf(json: unknown): string[] {
  if (typeof json !== "object" || json === null) return [];
  if (Array.isArray(json)) return [...new Set(json.flatMap(keysOf))].sort();
  return [...new Set(Object.entries(json).flatMap(([key, value]) => [key, ...keysOf(value)]))].sort();
}

longTest("json.md lists the fields of every command's JSON output", async () => {
  await using servers = new Servers();
  await Promise.all(["A", "B", "C"].map((name) => servers.start(name)));
  await servers.admitted("A", "B", "C");
  const config = join(servers.directory, "paxos.json");
  Deno.writeTextFileSync(config, JSON.stringify({ cluster: servers.cluster, nodes: servers.nodes }));
  const json = async (...args: string[]): Promise<unknown> => {
    const terminal = new FakeTerminal();
    // Simulate a closed pipe, so that `watch` exits.
    terminal.print = (line) => terminal.printed.push(line) === 0;
    await paxos([...args, "--json"], terminal);
    assert(terminal.printed.length > 0, `${args.join(" ")}: ${terminal.noted.join("; ")}`);
    return JSON.parse(terminal.printed[0]!);
  };
  const ask = (...args: string[]) => json(...args, "--config", config);
  const outcome = { outcome: "chosen", instanceNumber: 1, node: "A", result: "1" } as const;
  const measured = { ops: 1, opsPerSecond: 1, p50Ms: 1, p99Ms: 1, maxMs: 1, errors: 0, cpuUsPerOp: 1, memoryBytes: 1 };
  const proposed = await ask("propose", "A", "x") as { instance_number: number };
  const explained = await ask("explain", `${proposed.instance_number}`);
  const healthy = await ask("doctor", "--state-dir", servers.directory);
  assertEquals(healthy, { healthy: true, findings: [] });
  const saved = await ask("status", "A", "--saved", "--state-dir", servers.directory) as object;
  const stragglers = [{ host: "", fingerprint: "", signs: true, heardMs: 1 }];
  const secrets = { fingerprints: [], allowsSigned: true, stragglers };
  const credentials = { tokens: "none", certificateExpiresMs: 1, warnings: [{ text: "", next: "" }] };
  const machine = {
    name: "shop",
    version: 2,
    next: null,
    lacking: [],
    file: { version: 2, oldest: 1, indexes: {}, steps: [{ id: "" }], derived: true },
    serving: false,
    migration: { step: "each", target: "orders", done: 0, total: 1, later: 0, closed: false, uses: [] },
  };
  const status = (await (await servers.client()).status("A"))!;
  const withSecrets = statusToJson(
    "A",
    { ...status, usage: { ...status.usage!, indexBytes: 1 }, secrets, credentials, machine },
    null,
  );
  const steps = join(servers.directory, "steps.json");
  Deno.writeTextFileSync(steps, '[{"op":"grant","lease":"l","note":"token app\\n"},{"op":"delete","key":"none"}]');
  using archive = new SampleArchive();
  archive.list({ k: "v" });
  const printed: Record<string, unknown> = {
    propose: { ...proposed, ...outcomeToJson("x", outcome) },
    get: await ask("get"),
    watch: [await ask("watch", "--from", `${proposed.instance_number}`), { gap_from: 0, gap_to: 1 }],
    status: [await ask("status"), { ...saved, accepted: null }, withSecrets, {
      transfer: transferToJson(TRANSFER),
      no_room: [{ name: "A", resource: "disk" }],
      troubles: [{ kind: "other", code: "outvoted", about: "A", text: "" } satisfies Diagnostic],
    }],
    kv: [
      await ask("kv", "put", "k", "v"),
      entryToJson(entryOf(["k", "/w==", 1, 0, 1, { binary: true }])),
      await ask("kv", "list", "--limit", "1"),
      await ask("kv", "watch", "k"),
      await ask("kv", "history", "k"),
      await json("kv", "history", "k", "--from", archive.path),
      await ask("kv", "txn", steps),
      await ask("kv", "del", "k", "--dry-run"),
    ],
    backup: await ask("backup", `${steps}.backup`),
    verify: [await json("verify", `${steps}.backup`), await json("verify", archive.path)],
    restore: [
      await ask("restore", `${steps}.backup`, "--dry-run"),
      Object.assign(new LoadReport({} as never, true, false, () => {}, () => {}), {
        work: { actions: [{ name: "mail", runnable: 1, held: 0 }], timers: [["remind", 1]] },
      }).toJson(),
    ],
    remove: await ask("remove", "Z"),
    version: await json("version"),
    lease: [
      await ask("lease", "grant", "1h"),
      await ask("lease", "list"),
      await ask("lease", "revoke", "l"),
      await ask("lease", "revoke", "--granted-by", "app"),
    ],
    jobs: await ask("kv", "put", "k", "over 1 h 2026-01-31T03:00:00Z 5f3a91c2").then(() => ask("jobs")),
    explain: explained,
    quota: [await ask("quota"), await ask("quota", "256MB")],
    doctor: [healthy, {
      notices: [],
      findings: [{ kind: "shortage", code: "", token: "", node: "A", text: "", next: "" }],
    }],
    sim: await json("sim", "--bug", "own-value-wins", "--seed", "0"),
    check: await json("check", "--bug", "proposes-before-admission"),
    bench: reportToJson({
      clients: 1,
      seconds: 1,
      mode: "plain",
      writes: measured,
      reads: measured,
      bound: measured,
      fairBound: measured,
    }),
  };
  const named = Object.keys(printed).map((command) => [command, fieldsOf(command, "Commands")]);
  assertEquals(named, Object.entries(printed).map(([command, json]) => [command, keysOf(json)]));
  const file = join(servers.directory, "values.json");
  await ask("kv", "del", "k");
  await paxos(["backup", file, "--config", config], new FakeTerminal());
  const [sentence] = /A backup has[^.]*/.exec(jsonPage().text)!;
  assertEquals(namesIn(sentence).sort(), keysOf(JSON.parse(Deno.readTextFileSync(file))));
});

systemTest("json.md lists the fields of every event", () => {
  const acceptor = { promisedId: null, acceptedId: null, acceptedValue: null };
  const state = { instanceNumber: 1, snapshot: { machine: null }, acceptor };
  const events: { [K in NodeEvent["kind"]]: Extract<NodeEvent, { kind: K }> } = {
    listening: { kind: "listening", name: "A", address: "", statePath: "", instanceNumber: 1 },
    chosen: { kind: "chosen", instanceNumber: 1, entry: { operations: [] }, results: [] },
    caught_up: { kind: "caught_up", instanceNumber: 1, from: "B" },
    lease: { kind: "lease", change: "lost", holder: "A", forMs: 1 },
    receiving: { kind: "receiving", ...TRANSFER },
    notice: { kind: "notice", text: "" },
    trouble: { kind: "trouble", text: "" },
    dropped: { kind: "dropped", counts: new Map() },
    retired: { kind: "retired", text: "", isReplaced: false },
    saved: { kind: "saved", state: state as never, saveMs: 1 },
    stopped: { kind: "stopped", name: "A" },
  };
  for (const [kind, event] of Object.entries(events)) {
    const fields = Object.keys(eventFields(event));
    // The state is sent only to event stream subscribers, with these extra fields.
    const more = kind === "saved" ? ["lease_remaining_ms", "master", "nodes"] : [];
    assertEquals(fieldsOf(kind === "saved" ? "state" : kind, "Events"), [...fields, ...more].sort(), kind);
  }
});

systemTest("http.md lists every HTTP route and status code", () => {
  const sources = ["src/server/http/", "src/server/http/access/"].flatMap((folder) =>
    [...Deno.readDirSync(new URL(`../../${folder}`, import.meta.url))].filter(({ isFile }) => isFile).map(({ name }) =>
      read(folder + name).text
    )
  );
  const code = sources.join("\n");
  const all = (pattern: RegExp) => [...new Set([...code.matchAll(pattern)].map(([, found]) => found!))].sort();
  const paths = pathsFor(false);
  const page = read("src/docs/reference/http.md").text;
  const named = (pattern: RegExp) => [...new Set([...page.matchAll(pattern)].map(([, found]) => found!))].sort();
  assertEquals(named(/`([A-Z]+) \//g), all(/method [!=]== "(\w+)"/g));
  assertEquals(
    named(/(?:(?:NAME|ID|values|changes|`)\?|=&)(\w+)/g),
    all(/query\.(?:get|has)\("(\w+)"/g),
  );
  assertEquals(paths.split(", ").filter((path) => !page.includes(`${path}\``)), []);
  const statuses = sources.flatMap((text) => [...text.matchAll(/(?:\(|: |status === )([2-5]\d\d)\b/g)]);
  const missing = new Set(statuses.map(([, status]) => status!).filter((status) => !page.includes(`\n| ${status} `)));
  assertEquals([...missing], []);
});

systemTest("commands.md lists every environment variable that elect and watch set", () => {
  const folders = ["elect", "watch"].map((name) => `src/cli/${name}/`);
  const sources = folders.flatMap((folder) =>
    [...Deno.readDirSync(new URL(`../../${folder}`, import.meta.url))].map(({ name }) => read(folder + name).text)
  );
  const names = new Set(sources.flatMap((text) => [...text.matchAll(/\b(PAXOS_[A-Z]+):/g)].map(([, name]) => name!)));
  assert(names.size >= 6, `${[...names]}`);
  const page = read("src/docs/reference/commands.md").text;
  assertEquals([...names].filter((name) => !page.includes(name)), []);
});

systemTest("json.md lists the log-only events and the common fields of log lines", () => {
  const code = ["cli/serve/serve", "cli/serve/http_setup", "server/logs/node_log", "server/http/event_feed"].map((
    file,
  ) => read(`src/${file}.ts`).text);
  const calls = [
    ...code.join().matchAll(/(?:write\(|#publish\(|logLine\([\w.]+, )"(\w+)", (?:\(\) => \()?\{ (\w[^}]*) \}/g),
  ];
  assert(calls.length >= 8, `${calls.length} calls`);
  for (const [, event, fields] of calls) {
    const names = fields!.split(", ").map((field) => field.split(":")[0]!);
    assertEquals(names.filter((name) => !fieldsOf(event!, "Events").includes(name)), [], event);
  }
  const [common] = /every event has[^:]*/.exec(jsonPage().text)!;
  assertEquals(namesIn(common).sort(), keysOf(JSON.parse(logLine("A", "stopped", {}))));
});

systemTest("the help lists every exit code that a command uses", async () => {
  const page = read("src/docs/reference/commands.md");
  const codes: Record<string, number> = { ...EXIT, ...ELECT_EXIT };
  const listed = (text: string) => /exit code[^]*?\n\n/i.exec(text)?.[0].match(/\d+/g)?.map(Number) ?? null;
  assertEquals(listed(page.text), Object.values(EXIT));
  for (const command of await COMMANDS.loadAll()) {
    const { name } = command;
    const section = await commandHelp(command);
    // The other commands have only the general list.
    if (!section.includes("Exit codes:")) continue;
    const isFolder = read("src/cli/commands.ts").text.includes(`"./${name}/`);
    const files = isFolder
      ? [...Deno.readDirSync(new URL(`../../src/cli/${name}`, import.meta.url))].map((file) => `${name}/${file.name}`)
      : [`${name}.ts`];
    const used = files.flatMap((file) => [...read(`src/cli/${file}`).text.matchAll(/EXIT\.(\w+)/g)]);
    const known = [EXIT.usage, ...listed(section.slice(section.indexOf("Exit codes:")))!];
    assertEquals(used.map(([, word]) => codes[word!]!).filter((code) => !known.includes(code)), [], name);
  }
});

systemTest("configuration.md lists the settings and numeric defaults that `paxos help init` shows", async () => {
  const help = await commandHelp({ ...(await COMMANDS.load("init"))!, examples: {} });
  const expected = [...help.matchAll(/^ {2}(\w+) {2,}(.*(?:\n {4}.*)*)/gm)].map(([, name, text]) => [
    name,
    /default:\s+(\d+)/.exec(text!)?.[1],
  ]);
  const table = sectionOf(read("src/docs/reference/configuration.md"), "Settings");
  const listed = [...table.matchAll(/^\|(.*?)\|(.*?)\|/gm)].flatMap(([, names, defaults]) =>
    namesIn(names!).map((name, index) => [name, defaults!.match(/\d+/g)?.[index]])
  );
  assert(listed.length > 10);
  assertEquals(listed, expected);
});
