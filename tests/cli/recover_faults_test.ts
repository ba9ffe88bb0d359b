// `recover` with a damaged segment, and with a crash at each of its file operations.
import { StateError } from "../../src/system/platform/errors.ts";
import type { FileSystem } from "../../src/system/storage/atomic_file.ts";
import { installState, recoveredState } from "../../src/system/storage/recovery.ts";
import { readState } from "../../src/system/storage/saved_state.ts";
import { logDirectory } from "../../src/system/storage/log_directory.ts";
import { readSource } from "../../src/cli/recovery/source.ts";
import { localFiles } from "../../src/cli/recovery/survivors.ts";
import { parseConfiguration } from "../../src/system/config/configuration.ts";
import { assert, assertEquals, assertStringIncludes } from "../assert.ts";
import { longTest, systemTest } from "../permissions.ts";
import { Servers } from "../support/servers.ts";
import { keysIn, namesIn, succeed } from "./backup_commands.ts";

/** Recovers a node from the newest state file or a backup, without the command's wait for running nodes. */
function install(
  { cluster, nodes, directory: stateDir }: Servers,
  name: string,
  from?: string,
  files: FileSystem = Deno,
): void {
  const configuration = parseConfiguration(JSON.stringify({ cluster, nodes }), "test.json");
  const search = { configuration, stateDir, warn() {}, onProgress() {} };
  const local = localFiles(search);
  using source = readSource({ ...search, from: from === undefined ? [] : [from], local, writtenAt: () => 1 });
  const { survivor } = source;
  const state = recoveredState(survivor, { name, address: name, nowMs: Date.now() });
  const others = Object.keys(nodes).filter((other) => other !== name);
  installState(state, { stateDir, cluster, name, others, machine: { files, os: Deno.build.os } }, survivor.segments!());
}

/** Gives A and B a state file with two keys in a segment. That of B is newer. */
function createSurvivors(servers: Servers): void {
  const file = `${servers.directory}/values.json`;
  Deno.writeTextFileSync(file, JSON.stringify({ quota: 10_000, values: { a: "1", b: "2" } }));
  install(servers, "A", file);
  install(servers, "B");
  Deno.renameSync(`${servers.stateFile("A")}.before-recovery-1`, servers.stateFile("A"));
}

systemTest("recover skips a state file whose segment is damaged", async () => {
  await using servers = new Servers();
  createSurvivors(servers);
  const segments = logDirectory(servers.stateFile("B"), readState(servers.stateFile("B"))!.state.log!.directory);
  Deno.writeTextFileSync(`${segments}/${namesIn(segments)[0]}`, "damaged");
  const { printed, noted } = await succeed(servers, "recover C --dry-run");
  assertStringIncludes(noted.join(), "B.json is not used");
  assertStringIncludes(printed[0]!, "A.json ends at instance");
});

longTest("recovery can be repeated after a crash at any step, and all kept files stay usable", async () => {
  for (let crashAt = 0, hasCrashed = true; hasCrashed; crashAt++) {
    await using servers = new Servers();
    createSurvivors(servers);
    let calls = 0;
    const files = { ...Deno } as FileSystem;
    for (const name of ["openSync", "renameSync", "removeSync", "mkdirSync"] as const) {
      files[name] = (...given: unknown[]) => {
        if (calls++ >= crashAt) throw new Error("crashed");
        return Reflect.apply(Deno[name], Deno, given);
      };
    }
    try {
      install(servers, "A", undefined, files);
      assert(crashAt > 0, "recovery does not use the injected file system");
      hasCrashed = false;
    } catch (error) {
      assert(error instanceof StateError, String(error));
    }
    install(servers, "A");
    const directory = `${servers.directory}/${servers.cluster}`;
    const names = namesIn(directory);
    assertEquals(names.filter((name) => /recovering|\.tmp$|^B\.json$/.test(name)), [], `crash at ${crashAt}`);
    for (const name of names.filter((name) => name.includes(".json"))) assertEquals(keysIn(`${directory}/${name}`), 2);
  }
});
