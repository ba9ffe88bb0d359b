// Checks the release's settings against the source, without building anything.
import { ENVIRONMENT } from "../../src/cli/shared/self.ts";
import { TARGETS } from "../../src/release/build.ts";
import { assertEquals } from "../assert.ts";
import { systemTest } from "../permissions.ts";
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
