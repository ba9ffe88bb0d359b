import { programOf } from "../../../src/node/machine/replicated/program.ts";
import { loadComposition } from "../../../src/server/user_code/node_file.ts";
import { temporaryDirectory } from "../../../src/system/storage/temporary_directory.ts";
import { assertEquals, assertRejects } from "../../assert.ts";
import { systemTest } from "../../permissions.ts";

systemTest("an exported object goes to machine only if it has the versions of that function", async () => {
  using directory = temporaryDirectory("paxos-test-");
  const load = async (file: string, versions: string) => {
    const path = `${directory.path}/${file}`;
    Deno.writeTextFileSync(path, `export default { name: "a", collections: {}, commands: {}, versions: ${versions} };`);
    const program = programOf((await loadComposition(path, false)).createMachine!())!;
    return [program.isStrict, program.build?.version];
  };
  assertEquals(await load("new.js", "{ 2: { calls: {} } }"), [true, 2]);
  await assertRejects(() => load("hurried.js", "{ 2: { data() {} } }"), Error, "does not say which calls");
  assertEquals(await load("old.js", '["1.0", "1.1"]'), [false, undefined]);
});
