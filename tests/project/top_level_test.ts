import { assertEquals } from "../assert.ts";
import { GIT_CHECKOUT, systemTest } from "../permissions.ts";

systemTest("the repository has only the expected top-level entries", async () => {
  const { stdout } = await new Deno.Command("git", {
    args: ["ls-files"],
    cwd: new URL("../../", import.meta.url),
  }).output();
  const names = new Set(new TextDecoder().decode(stdout).split("\n").map((path) => path.split("/")[0]!));
  const seen = [...names].filter((name) => name !== "" && !name.startsWith(".")).sort();
  assertEquals(seen, ["CHANGELOG.md", "LICENSE", "README.md", "deno.json", "main.ts", "package.json", "src", "tests"]);
}, { needs: [GIT_CHECKOUT] });
