import { assert } from "../assert.ts";
import { systemTest } from "../permissions.ts";

const ROOT = new URL("../../", import.meta.url);

// `deno test` type-checks only the files that a test imports.
systemTest("the benchmarks, fault tests and other scripts in tests/ type-check", async () => {
  const folders = [...Deno.readDirSync(new URL("tests/", ROOT))].filter(({ isDirectory }) => isDirectory);
  const scripts = ["tests/", ...folders.map(({ name }) => `tests/${name}/`)]
    .flatMap((folder) => [...Deno.readDirSync(new URL(folder, ROOT))].map(({ name }) => folder + name))
    .filter((path) => path.endsWith(".ts") && !path.endsWith("_test.ts"));
  const args = ["check", "--quiet", "--import-map=src/npm_import_map.json", ...scripts];
  const { success, stderr } = await new Deno.Command(Deno.execPath(), { args, cwd: ROOT }).output();
  assert(success, new TextDecoder().decode(stderr));
});
