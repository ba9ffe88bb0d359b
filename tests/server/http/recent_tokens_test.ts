import { assertEquals } from "@std/assert";
import { withRecentTokens } from "../../../src/system/security/recent_tokens.ts";
import { TestTokens } from "./access.ts";

Deno.test("an accepted token is looked up once, and similar secrets are still refused", () => {
  const source = new TestTokens({ abc: {} });
  const tokens = withRecentTokens(source);
  assertEquals([tokens.find("abc")?.name, tokens.find("abc")?.name, source.lookups], ["abc", "abc", 1]);
  for (const guess of ["", "ab", "abd", "xbc", "abcabc", "abc\0"]) assertEquals(tokens.find(guess), null);
});

Deno.test("listeners find neither a revoked token nor outdated rights", () => {
  const source = new TestTokens({ a: {}, b: { write: [""] } });
  const tokens = withRecentTokens(source);
  const seen: unknown[] = [];
  const look = () => seen.push([tokens.find("a")?.write, tokens.find("b")?.write]);
  tokens.onChange(look);
  look();
  source.replace({ b: { write: ["b/"] } });
  assertEquals(seen, [[[], [""]], [undefined, ["b/"]]]);
});

Deno.test("each secret finds its own token when more are in use than are remembered", () => {
  const names = Array.from({ length: 20 }, (_, index) => `t${index}`);
  const tokens = withRecentTokens(new TestTokens(Object.fromEntries(names.map((name) => [name, {}]))));
  for (const name of [...names, ...names.toReversed()]) assertEquals(tokens.find(name)?.name, name);
});
