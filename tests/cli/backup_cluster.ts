import { MachineRestore } from "../../src/backup/machine_restore.ts";
import { assertEquals } from "../assert.ts";
import { Servers, type StartOptions } from "../support/servers.ts";
import { FakeTerminal, paxos } from "./fake_terminal.ts";

type MachineClass = new () => ReturnType<NonNullable<StartOptions["createMachine"]>>;

/** Starts a cluster, or recovers one from a backup. */
export async function start(Machine?: MachineClass, from?: string, size: 2 | 3 = 3) {
  const servers = new Servers("test", undefined, size);
  const { directory, cluster, nodes } = servers;
  const config = `${directory}/paxos.json`;
  Deno.writeTextFileSync(config, JSON.stringify({ cluster, nodes, join: true, stateDir: directory }));
  async function run(code: number, args: string[], input = ""): Promise<string> {
    const all = args[0] === "verify" ? args : [...args, "--config", config];
    const found = await paxos(all, new FakeTerminal(new TextEncoder().encode(input)));
    const text = [...found.printed, ...found.noted].join("\n");
    assertEquals(found.code, code, text);
    return text;
  }
  const options = { ...(Machine && { createMachine: () => new Machine() }) };
  async function recover(...args: string[]): Promise<void> {
    await Promise.all([...servers.running.keys()].map((name) => servers.stop(name)));
    await run(0, ["recover", "A", "--state-dir", directory, ...args]);
    for (const name of Object.keys(nodes)) await servers.start(name, { ...options, join: true });
  }
  if (from === undefined) await Promise.all(Object.keys(nodes).map((name) => servers.start(name, options)));
  else {
    Deno.writeTextFileSync(`${directory}/from.json`, from);
    await recover("--from", `${directory}/from.json`);
  }
  await servers.admitted(...Object.keys(nodes));
  const client = await servers.client();
  const backup = () => run(0, ["backup", "-"]);
  return {
    ...{ servers, client, run, backup, recover },
    restore: (code: number, input: string, ...flags: string[]) => run(code, ["restore", "-", ...flags], input),
    call: async (...call: string[]) => (await client.propose(JSON.stringify(call))).outcome,
    values: async (): Promise<Record<string, string>> => JSON.parse(await backup()).values,
    restorer: () => new MachineRestore(client, {}, false, () => {}),
    [Symbol.asyncDispose]: () => servers[Symbol.asyncDispose](),
  };
}

export function fileOf(values: object, fields: object = {}): string {
  return JSON.stringify({ cluster: "old", instance: 5000, ...fields, value: null, values });
}
