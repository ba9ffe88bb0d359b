// What was written for a release works with this version. Each folder beside this file is a release: see `record.ts`.
import { COMMANDS } from "../../src/cli/commands.ts";
import { EventFeed } from "../../src/http/event_feed.ts";
import { HttpService } from "../../src/http/http_service.ts";
import { loadConfiguration, parseConfiguration } from "../../src/config/configuration.ts";
import { assertEquals } from "../assert.ts";
import { FakeTerminal, paxos } from "../cli/fake_terminal.ts";
import { hasPermissions, systemTest } from "../permissions.ts";
import { Servers } from "../support/servers.ts";
import { type CommandLine, type Datagram, type Exchange, request, Talker, TRACE } from "./conversation.ts";
import { corrected, misfit, withoutNumbers } from "./fits.ts";

const here = new URL("./", import.meta.url);
const RELEASES = hasPermissions ? namesIn("").filter((name) => !name.endsWith(".ts")) : [];
/** Nodes found their cluster without waiting for B, which never runs. */
const QUICK = { config: { foundingMs: 50 } };

function read<T>(release: string, file: string): T {
  return JSON.parse(Deno.readTextFileSync(new URL(`${release}/${file}`, here)));
}

function namesIn(folder: string): string[] {
  return [...Deno.readDirSync(new URL(folder, here))].map(({ name }) => name).sort();
}

function copy(from: URL, to: string): void {
  Deno.mkdirSync(to, { recursive: true });
  for (const { name, isDirectory } of Deno.readDirSync(from)) {
    if (isDirectory) copy(new URL(`${name}/`, from), `${to}/${name}`);
    else Deno.copyFileSync(new URL(name, from), `${to}/${name}`);
  }
}

/** Returns the value that nodes A and C have after a start on stored files, and that B has, which starts on an empty disk. */
async function valueFrom(release: string, folder: string, master: boolean): Promise<(string | null)[]> {
  await using servers = new Servers("recorded");
  copy(new URL(`${release}/${folder}/`, here), servers.directory);
  const names = ["A", "B", "C"];
  await Promise.all(names.map((name) => servers.start(name, { master })));
  const client = await servers.client();
  const first = await client.get({ node: "A" });
  await servers.until("B has a vote", () => servers.running.get("B")!.node.seat.hasVote);
  const others = await Promise.all(["B", "C"].map((node) => client.get({ node })));
  return [first, ...others].map((read) => read.outcome === "value" ? read.value : read.reason);
}

for (const release of RELEASES) {
  systemTest(
    `the files that ${release} stored open with their value, and a node without one is admitted`,
    async () => {
      const { value } = read<{ value: string }>(release, "value.json");
      assertEquals(await valueFrom(release, "state", false), [value, value, value]);
    },
  );

  systemTest(`the configuration of ${release} loads`, () => {
    const { nodes, settings } = loadConfiguration({ configFile: new URL(`${release}/paxos.json`, here).pathname });
    assertEquals([[...nodes.keys()], settings.leaseWindowMs], [["A", "B", "C"], 1000]);
  });

  systemTest(`the programs of ${release} run`, async () => {
    const { log } = console;
    console.log = () => {};
    try {
      // One after the other: some compute for so long that the nodes of others would lose their leases.
      for (const name of namesIn(`${release}/programs/`)) await import(`./${release}/programs/${name}`);
    } finally {
      console.log = log;
    }
  });
}

systemTest(
  "a value that a client of 8854041 was told survives, though no node had learned it when all were killed",
  async () => {
    const told = String(read("8854041", "killed/told.json"));
    const values = await Promise.all([false, true].map((master) => valueFrom("8854041", "killed", master)));
    assertEquals(values, [[told, told, told], [told, told, told]]);
  },
);

for (const release of RELEASES) {
  systemTest(`commands, datagrams and HTTP requests of ${release} get the answers that they got then`, async () => {
    await using servers = new Servers("recorded");
    await Promise.all(["A", "C"].map((name) => servers.start(name, QUICK)));
    const a = servers.running.get("A")!;
    await servers.until("A and C found the cluster", () => a.node.seat.hasVote);
    const { nodes } = servers;
    const configFile = `${servers.directory}/paxos.json`;
    const text = JSON.stringify({ cluster: "recorded", nodes });
    Deno.writeTextFileSync(configFile, text);
    const wrong: string[] = [];
    for (const { args, code, printed } of read<CommandLine[]>(release, "commands.json")) {
      const trace = args[0] === "explain"
        ? new URL(`${release}/${TRACE}`, here).pathname
        : `${servers.directory}/trace`;
      const given = args.map((arg) => arg === TRACE ? trace : arg);
      const now = await paxos(given, new FakeTerminal(undefined, { PAXOS_CONFIG: configFile }));
      const trouble = now.code === code ? misprint(printed, now.printed.join("\n")) : `code ${now.code}, not ${code}`;
      if (trouble !== null) wrong.push(`paxos ${args.join(" ")}: ${trouble}`);
    }
    assertEquals(wrong, []);
    // No version answers the datagrams of the first one.
    if (!namesIn(`${release}/`).includes("datagrams.json")) return;

    const datagrams = read<Datagram[]>(release, "datagrams.json");
    const ask = async (talker: Talker, { sent, answer }: Datagram) => {
      // An instance that is decided gets no votes.
      const here = sent.replace(/(?<="(?:prepare|accept)","instanceNumber":)\d+/, String(a.node.instanceNumber));
      const trouble = misfit(JSON.parse(answer), JSON.parse(await talker.ask(here)), true);
      if (trouble !== null) wrong.push(`${sent}: ${trouble}`);
    };
    const isPeer = ({ sent }: Datagram) => sent.includes('"from":"B"');
    {
      using client = new Talker(nodes.A!.port);
      for (const datagram of datagrams.filter((datagram) => !isPeer(datagram))) await ask(client, datagram);
    }
    const service = await HttpService.start({
      ...{ address: { host: "127.0.0.1", port: 0 }, name: "A", configuration: parseConfiguration(text, configFile) },
      ...{ observed: a, feed: new EventFeed("A"), mayWrite: true },
    });
    for (const recorded of read<Exchange[]>(release, "http.json")) {
      if (CORRECTED.has(recorded.path)) continue;
      const trouble = misanswer(recorded, await request(service.url, recorded));
      if (trouble !== null) wrong.push(`${recorded.method} ${recorded.path}: ${trouble}`);
    }
    await service.close();
    using peer = new Talker(nodes.A!.port, nodes.B!.port);
    for (const datagram of datagrams.filter(isPeer)) await ask(peer, datagram);
    assertEquals(wrong, []);
  });
}

systemTest("every option of a release is still there", async () => {
  for (const release of RELEASES.filter((release) => namesIn(`${release}/`).includes("options.json"))) {
    for (const [name, recorded] of Object.entries(read<Record<string, string[]>>(release, "options.json"))) {
      const options = Object.keys((await COMMANDS.load(name))?.options ?? {});
      const now = options.map((option) => option.replace(/ .*/, " VALUE"));
      assertEquals(recorded.filter((option) => !now.includes(option)), [], `paxos ${name} of ${release}`);
    }
  }
});

/** `promtool check metrics` refused what came without an `Accept` header. tests/http/metrics_test.ts checks both formats. */
const CORRECTED: ReadonlySet<string> = new Set(["/metrics"]);

/** Compares what a command printed: JSON by its keys, a value by its text, and sentences not at all. */
function misprint(recorded: string, now: string): string | null {
  if (/^[[{]/.test(recorded)) return misfit(JSON.parse(recorded), JSON.parse(now));
  const [was, is] = [recorded, now].map((text) => withoutNumbers(text.trimEnd().split(": ")[0]!));
  return was === is || was!.startsWith("NODE") ? null : `printed ${is}, not ${was}`;
}

function misanswer(recorded: Exchange, now: Exchange): string | null {
  const { status, type, hasTag, answer, path } = recorded;
  // A machine with too much to do is not healthy.
  if (path === "/healthz" && now.status === 503) return null;
  if (status !== now.status || type !== now.type || hasTag !== now.hasTag) {
    return `was ${[status, type, hasTag]}, and is ${[now.status, now.type, now.hasTag]}`;
  }
  if (type === "application/json") return misfit(JSON.parse(corrected(answer)), JSON.parse(now.answer));
  if (path === "/events") return misfit(JSON.parse(answer.slice(6)), JSON.parse(now.answer.slice(6)));
  if (path === "/metrics") {
    const names = (text: string) => [...text.matchAll(/^# TYPE (\w+)/gm)].map(([, name]) => name);
    const missing = names(answer).filter((name) => !names(now.answer).includes(name));
    return missing.length === 0 ? null : `without ${[...new Set(missing)]}`;
  }
  return status !== 200 || answer === now.answer ? null : `was ${answer}, and is ${now.answer}`;
}
