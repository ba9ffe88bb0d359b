import { readdirSync } from "node:fs";
import { assert } from "../assert.ts";
import { systemTest } from "../permissions.ts";

const ROOT = new URL("../../", import.meta.url);

// `deno test` type-checks only the files that a test imports.
systemTest("the benchmarks, fault tests and other scripts in tests/ type-check", async () => {
  const scripts = readdirSync(new URL("tests/", ROOT), { recursive: true, encoding: "utf8" })
    .map((path) => `tests/${path}`)
    // The recorded programs are frozen, and have a check of their own.
    .filter((path) => path.endsWith(".ts") && !path.endsWith("_test.ts") && !/^tests\/promises\/.*\//.test(path));
  const args = ["check", "--quiet", "--import-map=src/npm_import_map.json", ...scripts];
  const { success, stderr } = await new Deno.Command(Deno.execPath(), { args, cwd: ROOT }).output();
  assert(success, new TextDecoder().decode(stderr));
});
