// Checks the release's settings against the source, without building anything.
import { readdirSync } from "node:fs";
import { freePorts } from "../../src/cli/shared/local_cluster.ts";
import { ENVIRONMENT } from "../../src/cli/shared/self.ts";
import { TARGETS } from "../../src/release/build.ts";
import { temporaryDirectory } from "../../src/system/storage/temporary_directory.ts";
import { assertEquals, assertMatch } from "../assert.ts";
import { longTest, systemTest } from "../permissions.ts";
import { read } from "../support/documents.ts";
import { tokensOf } from "../support/source.ts";

systemTest("besides NODE_ENV, an executable may read exactly the variables that the program looks up", () => {
  const named = new Set<string>();
  const visit = (folder: URL): void => {
    for (const { name, isDirectory } of Deno.readDirSync(folder)) {
      if (isDirectory) visit(new URL(`${name}/`, folder));
      // The example is a program of its own, which no layer may import.
      else if (name.endsWith(".ts") && name !== "example.ts") {
        for (const variable of lookedUp(Deno.readTextFileSync(new URL(name, folder)))) named.add(variable);
      }
    }
  };
  visit(new URL("../../src/", import.meta.url));
  assertEquals([...named].sort(), [...ENVIRONMENT].sort());
});

/** The names in `env("NAME")`, `terminal.env("NAME")`, `Deno.env.get("NAME")` and `fromEnv(env, "NAME")`. */
function lookedUp(source: string): string[] {
  if (!/"[A-Z_]+"/.test(source)) return [];
  const tokens = tokensOf(source);
  return tokens.flatMap(({ text }, at) => {
    if (!/^"[A-Z_]+"$/.test(text)) return [];
    const before = tokens.slice(Math.max(at - 4, 0), at).map((token) => token.text).join("");
    return /(env\(|env\.get\(|fromEnv\(env,)$/.test(before) ? [text.slice(1, -1)] : [];
  });
}

systemTest("the release workflow smoke-tests every target", () => {
  const { text } = read(".github/workflows/release.yml");
  const tried = [...text.matchAll(/^ +- \{ runner: \S+, file: (\S+) \}$/gm)].map(([, file]) => file);
  assertEquals(tried, Object.keys(TARGETS));
});

longTest("without JSR, the build downloads nothing from npm, and names the other way to install", async () => {
  using cache = temporaryDirectory("paxos-cache-");
  const env = { DENO_DIR: cache.path, JSR_URL: `http://127.0.0.1:${freePorts(1)[0]}/`, NO_COLOR: "1" };
  const cwd = new URL("../../", import.meta.url);
  const { code, stderr } = await new Deno.Command(Deno.execPath(), { args: ["task", "compile"], cwd, env }).output();
  assertMatch(new TextDecoder().decode(stderr), /@std\/.*\nThe build needs access to JSR.* install with npm/s);
  assertEquals(code, 1);
  assertEquals(
    readdirSync(cache.path, { recursive: true, encoding: "utf8" }).filter((path) => path.includes("deno-std")),
    [],
  );
});
