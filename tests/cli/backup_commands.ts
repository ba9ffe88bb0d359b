// Runs `backup`, `restore` and `recover` against servers in this process, and inspects their files.
import { loadRows } from "../../src/node/log/change_log.ts";
import type { Contents } from "../../src/store/rows/contents.ts";
import { MISSING, type Summary } from "../../src/store/snapshot.ts";
import { readState } from "../../src/system/storage/saved_state.ts";
import { SegmentStore } from "../../src/system/storage/segment_files.ts";
import { assertEquals } from "../assert.ts";
import type { Servers } from "../support/servers.ts";
import { type CommandResult, FakeTerminal, paxos } from "./fake_terminal.ts";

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
  const { snapshot } = loadRows(readState(path)!.state, new SegmentStore(path));
  return ((snapshot as Summary)[MISSING] as Contents).rows.size;
}

export const namesIn = (path: string) => [...Deno.readDirSync(path)].map(({ name }) => name).sort();
