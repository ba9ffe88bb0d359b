// The documents name versions by number, and one table maps the numbers to commits.
import { NEWEST_VERSION } from "../../src/state/rules.ts";
import { VERSION } from "../../src/version.ts";
import { assertEquals, assertStringIncludes } from "../assert.ts";
import { systemTest } from "../permissions.ts";
import { documents, read } from "../support/documents.ts";
import { RELEASES } from "../support/releases.ts";

const COMPATIBILITY = "src/docs/reference/compatibility.md";

systemTest("the table of versions lists the releases that the tests run, and this one", () => {
  const rows = [...read(COMPATIBILITY).text.matchAll(/^\| (\d\S*) +\| (.*?) +\| (\d+) /gm)];
  const earlier = rows.slice(0, -1).map(([, version, commit]) => [version, commit!.replaceAll("`", "")]);
  assertEquals(earlier, Object.entries(RELEASES));
  const [, version, , protocol] = rows.at(-1)!;
  assertEquals([version, Number(protocol)], [VERSION.replace(/\.\d+$/, ""), NEWEST_VERSION]);
});

systemTest("the changelog has a dated section for each version", () => {
  const { text } = read("CHANGELOG.md");
  for (const version of [...Object.keys(RELEASES), VERSION]) assertStringIncludes(text, `\n## [${version}] - 20`);
});

systemTest("only the table of versions names the commits of releases", () => {
  const naming = documents().filter(({ text }) => Object.values(RELEASES).some((commit) => text.includes(commit)));
  assertEquals(naming.map(({ path }) => path), [COMPATIBILITY]);
});
