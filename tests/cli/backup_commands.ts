// Runs `backup`, `restore` and `recover` against servers in this process, and inspects their files.
import { assertEquals } from "../assert.ts";
import type { Servers } from "../support/servers.ts";
import { type CommandResult, FakeTerminal, paxos } from "./fake_terminal.ts";
import { savedContents } from "../support/saved_state.ts";

/** Values of 10 kB each. */
export function bulk(count: number, prefix = "m", fill = "x"): Record<string, string> {
  return Object.fromEntries(
    Array.from({ length: count }, (_, index) => [`${prefix}${1000 + index}`, fill.repeat(10_000)]),
  );
}

export function run(servers: Servers, line: string, input?: unknown): Promise<CommandResult> {
  const { cluster, nodes, directory: stateDir } = servers;
  Deno.writeTextFileSync(`${stateDir}/paxos.json`, JSON.stringify({ cluster, nodes, stateDir, join: true }));
  const bytes = new TextEncoder().encode(JSON.stringify(input));
  return paxos(line.split(" "), new FakeTerminal(bytes, { PAXOS_CONFIG: `${stateDir}/paxos.json` }));
}

export async function succeed(servers: Servers, line: string, input?: unknown): Promise<CommandResult> {
  const result = await run(servers, line, input);
  assertEquals(result.code, 0, result.noted.join("\n"));
  return result;
}

export async function backupOf(servers: Servers) {
  return JSON.parse((await succeed(servers, "backup - --timeout 20")).printed.join("\n"));
}

export function keysIn(path: string): number {
  return savedContents(path).rows.size;
}

export const namesIn = (path: string) => [...Deno.readDirSync(path)].map(({ name }) => name).sort();
