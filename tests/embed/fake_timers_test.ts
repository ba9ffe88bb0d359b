import { fromFileUrl } from "../../src/system/platform/paths.ts";
import { temporaryDirectory } from "../../src/system/storage/temporary_directory.ts";
import { assert } from "../assert.ts";
import { GIT_CHECKOUT, longTest } from "../permissions.ts";
import { findNodeJs, installPackage, NODE_JS } from "../support/node_js.ts";

const PROGRAM = fromFileUrl(new URL("fake_timers_program.mjs", import.meta.url));
const IMPORT_MAP = fromFileUrl(new URL("../../src/npm_import_map.json", import.meta.url));

async function assertSucceeds(program: string, ...args: string[]): Promise<void> {
  const command = new Deno.Command(program, { args, signal: AbortSignal.timeout(90_000) });
  const { success, stdout, stderr } = await command.output();
  const [steps, errors] = [stdout, stderr].map((bytes) => new TextDecoder().decode(bytes).trim());
  assert(success, `the program failed or hung at "${steps!.split("\n").at(-1)}"\n${errors}`);
}

longTest("an embedded node works on Deno, whenever fake timers are installed or removed", async () => {
  using directory = temporaryDirectory("paxos-test-");
  await assertSucceeds(
    Deno.execPath(),
    "run",
    "-A",
    `--import-map=${IMPORT_MAP}`,
    PROGRAM,
    "@paxos/paxos",
    directory.path,
  );
});

longTest("an embedded node works on Node.js, whenever fake timers are installed or removed", async () => {
  using directory = temporaryDirectory("paxos-test-");
  installPackage(directory.path);
  const copy = `${directory.path}/program.mjs`;
  Deno.copyFileSync(PROGRAM, copy);
  await assertSucceeds(findNodeJs()!, copy, "@paxos/client", directory.path);
}, { needs: [GIT_CHECKOUT, NODE_JS, "npm"] });
