import { fromFileUrl } from "../../src/system/platform/paths.ts";
import { temporaryDirectory } from "../../src/system/storage/temporary_directory.ts";
import { assert } from "../assert.ts";
import { GIT_CHECKOUT, longTest } from "../permissions.ts";
import { findNodeJs, installPackage, NODE_JS } from "../support/node_js.ts";

const PROGRAMS = {
  "whenever fake timers are installed or removed": "fake_timers_program.mjs",
  "apart from the application's threads and AsyncLocalStorage": "shared_process_program.mjs",
  "after a command has left a write behind": "late_write_program.mjs",
};
const IMPORT_MAP = fromFileUrl(new URL("../../src/npm_import_map.json", import.meta.url));

async function assertSucceeds(program: string, ...args: string[]): Promise<void> {
  const command = new Deno.Command(program, { args, signal: AbortSignal.timeout(90_000) });
  const { success, stdout, stderr } = await command.output();
  const [steps, errors] = [stdout, stderr].map((bytes) => new TextDecoder().decode(bytes).trim());
  assert(success, `the program failed or hung at "${steps!.split("\n").at(-1)}"\n${errors}`);
}

longTest("an embedded node works on Deno", async (t) => {
  using directory = temporaryDirectory("paxos-test-");
  for (const [title, file] of Object.entries(PROGRAMS)) {
    const args = ["run", "-A", `--import-map=${IMPORT_MAP}`, import.meta.resolve(`./${file}`)];
    await t.step(title, () => assertSucceeds(Deno.execPath(), ...args, "@paxos/paxos", directory.path));
  }
});

longTest("an embedded node works on Node.js", async (t) => {
  using directory = temporaryDirectory("paxos-test-");
  installPackage(directory.path);
  for (const [title, file] of Object.entries(PROGRAMS)) {
    const copy = `${directory.path}/${file}`;
    Deno.copyFileSync(new URL(file, import.meta.url), copy);
    await t.step(title, () => assertSucceeds(findNodeJs()!, copy, "@paxos/client", directory.path));
  }
  // This selects the implementation with async hooks, whose internals change between releases.
  const flag = "--no-async-context-frame";
  const args = [flag, `${directory.path}/shared_process_program.mjs`, "@paxos/client", `${directory.path}/hooks`];
  Deno.mkdirSync(args.at(-1)!);
  const hasFlag = new Deno.Command(findNodeJs()!, { args: [flag, "--version"] }).outputSync().success;
  if (hasFlag) await t.step(`with ${flag}`, () => assertSucceeds(findNodeJs()!, ...args));
}, { needs: [GIT_CHECKOUT, NODE_JS, "npm"] });
