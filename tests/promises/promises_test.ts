// The programs, commands and clients of the previous release work with this one.
// Each folder here is a recording: see `record.ts`.
import { fromFileUrl } from "@std/path";
import { optionsOf } from "../../src/cli/shared/arguments.ts";
import { COMMANDS } from "../../src/cli/commands.ts";
import { select } from "../../src/cli/shared/command.ts";
import { EventFeed } from "../../src/server/http/event_feed.ts";
import { HttpService } from "../../src/server/http/http_service.ts";
import { loadConfiguration, parseConfiguration } from "../../src/system/config/configuration.ts";
import { assert, assertEquals } from "../assert.ts";
import { FakeTerminal, paxos } from "../cli/fake_terminal.ts";
import { longTest, systemTest } from "../permissions.ts";
import { Servers } from "../support/servers.ts";
import { type CommandLine, type Datagram, type Exchange, request, TRACE, UdpProbe } from "./conversation.ts";
import { jsonDifference, withoutNumbers } from "./differences.ts";
import { here, namesIn, read, releasesWith } from "./recordings.ts";
import { askPastGaps } from "./store_calls.ts";

/** Bootstrap without waiting for node B, which is not running. */
const QUICK = { config: { foundingMs: 50 } };

for (const release of releasesWith("paxos.json")) {
  systemTest(`the configuration of ${release} loads`, () => {
    const { nodes, settings } = loadConfiguration({ configFile: fromFileUrl(new URL(`${release}/paxos.json`, here)) });
    assertEquals([[...nodes.keys()], settings.leaseWindowMs], [["A", "B", "C"], 1000]);
  });
}

for (const release of releasesWith("programs")) {
  longTest(`the programs of ${release} run`, async () => {
    const { log } = console;
    console.log = () => {};
    try {
      // Sequential, because some programs block the event loop long enough for the leases of others to expire.
      for (const name of namesIn(`${release}/programs/`)) await import(`./${release}/programs/${name}`);
    } finally {
      console.log = log;
    }
  });
}

for (const release of releasesWith("commands.json")) {
  longTest(`commands, datagrams and HTTP requests of ${release} get the recorded responses`, async () => {
    await using servers = new Servers("recorded");
    // The recorded node ran with `--http`, and reported that it has no credentials. Node B was down.
    const credentials = () => ({ tokens: null, certificateExpiresMs: null, warnings: [] });
    const a = await servers.start("A", { ...QUICK, credentials });
    await servers.start("C", QUICK);
    await servers.until("C is admitted", () => ["A", "C"].every((one) => a.node.state.members.find(one)!.memory));
    const { nodes } = servers;
    const configFile = `${servers.directory}/paxos.json`;
    const text = JSON.stringify({ cluster: "recorded", nodes });
    Deno.writeTextFileSync(configFile, text);
    const wrong: string[] = [];
    for (const { args, code, printed } of read<CommandLine[]>(release, "commands.json")) {
      const trace = args[0] === "explain"
        ? fromFileUrl(new URL(`${release}/${TRACE}`, here))
        : `${servers.directory}/trace`;
      const given = args.map((arg) => arg === TRACE ? trace : arg);
      const now = await paxos(given, new FakeTerminal(undefined, { PAXOS_CONFIG: configFile }));
      const difference = now.code === code
        ? outputDifference(printed, now.printed.join("\n"))
        : `code ${now.code}, not ${code}`;
      if (difference !== null) wrong.push(`paxos ${args.join(" ")}: ${difference}`);
    }
    assertEquals(wrong, []);

    using client = new UdpProbe(nodes.A!.port);
    for (const { sent, answer } of read<Datagram[]>(release, "datagrams.json")) {
      // Nodes of different releases do not cooperate, so only the datagrams of clients must keep working.
      if ("from" in JSON.parse(sent)) continue;
      // Only the proposer knows the promises, and A has proposed the latest instance.
      const request = sent.replace(/(?<="explain","instanceNumber":)[13]\b/, String(a.node.instanceNumber - 1));
      const difference = jsonDifference(JSON.parse(answer), JSON.parse(await askPastGaps(client, request)));
      if (difference !== null) wrong.push(`${sent}: ${difference}`);
    }
    const service = await HttpService.start({
      ...{ address: { host: "127.0.0.1", port: 0 }, name: "A", configuration: parseConfiguration(text, configFile) },
      ...{ observed: a, feed: new EventFeed("A") },
    });
    for (const recorded of read<Exchange[]>(release, "http.json")) {
      const difference = httpDifference(recorded, await request(service.url, recorded));
      if (difference !== null) wrong.push(`${recorded.method} ${recorded.path}: ${difference}`);
    }
    await service.close();
    assertEquals(wrong, []);
  });
}

/** The changelog gives the upgrade step for each of these. */
const DROPPED_OPTIONS = ["rejoin", "http-write"];

systemTest("every command and option of the previous release still exists", async () => {
  for (const release of releasesWith("options.json")) {
    for (const [name, recorded] of Object.entries(read<Record<string, string[]>>(release, "options.json"))) {
      const [first, ...rest] = name.split(" ");
      const parent = await COMMANDS.load(first!);
      assert(parent !== null, `paxos ${first} of ${release} is missing`);
      const [command, unknown] = await select(parent, rest);
      assertEquals(unknown, [], `paxos ${name} of ${release} is missing`);
      const now = Object.keys(optionsOf(command)).map((option) => option.replace(/ .*/, " VALUE"));
      assertEquals(
        recorded.filter((option) => ![...now, ...DROPPED_OPTIONS].includes(option)),
        [],
        `paxos ${name} of ${release}`,
      );
    }
  }
});

/** Compares command output: JSON by its keys and values by their text. Explanatory sentences may change. */
function outputDifference(recorded: string, now: string): string | null {
  if (/^[[{]/.test(recorded)) return jsonDifference(JSON.parse(recorded), JSON.parse(now));
  const [was, is] = [recorded, now].map((text) => withoutNumbers(text.trimEnd().split(": ")[0]!));
  return was === is || was!.startsWith("NODE") ? null : `printed ${is}, not ${was}`;
}

function httpDifference(recorded: Exchange, now: Exchange): string | null {
  const { status, type, hasTag, answer, path } = recorded;
  // An overloaded test host correctly reports itself as unhealthy.
  if (path === "/healthz" && now.status === 503) return null;
  if (status !== now.status || type !== now.type || hasTag !== now.hasTag) {
    return `was ${[status, type, hasTag]}, and is ${[now.status, now.type, now.hasTag]}`;
  }
  if (type === "application/json") return jsonDifference(JSON.parse(answer), JSON.parse(now.answer));
  if (path === "/events") return jsonDifference(JSON.parse(answer.slice(6)), JSON.parse(now.answer.slice(6)));
  if (path === "/metrics") {
    const names = (text: string) => [...text.matchAll(/^# TYPE (\w+)/gm)].map(([, name]) => name);
    const missing = names(answer).filter((name) => !names(now.answer).includes(name));
    return missing.length === 0 ? null : `without ${[...new Set(missing)]}`;
  }
  return status !== 200 || answer === now.answer ? null : `was ${answer}, and is ${now.answer}`;
}
