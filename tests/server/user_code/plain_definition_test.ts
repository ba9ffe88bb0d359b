import { programOf } from "../../../src/node/machine/replicated/program.ts";
import { loadComposition } from "../../../src/server/user_code/node_file.ts";
import { temporaryDirectory } from "../../../src/system/storage/temporary_directory.ts";
import { assertEquals, assertRejects } from "../../assert.ts";
import { systemTest } from "../../permissions.ts";

systemTest("an exported object is checked and built by machine()", async () => {
  using directory = temporaryDirectory("paxos-test-");
  const load = async (file: string, versions: string) => {
    const path = `${directory.path}/${file}`;
    Deno.writeTextFileSync(path, `export default { name: "a", collections: {}, commands: {}, versions: ${versions} };`);
    return programOf((await loadComposition(path, false)).createMachine!())!.build!.version;
  };
  assertEquals(await load("new.js", "{ 2: { calls: {} } }"), 2);
  await assertRejects(() => load("hurried.js", "{ 2: { data() {} } }"), Error, "does not say which calls");
});
