// The documents name versions by number, and one table maps the numbers to commits.
import { PROTOCOL_VERSION } from "../../src/store/protocol_version.ts";
import { VERSION } from "../../src/version.ts";
import { assertEquals } from "../assert.ts";
import { systemTest } from "../permissions.ts";
import { read } from "../support/documents.ts";
import { RELEASES } from "../support/releases.ts";

const PAGE = "src/docs/reference/upgrading.md";

systemTest("the table of versions lists the releases that the tests run, and this one", () => {
  const rows = [...read(PAGE).text.matchAll(/^\| (\d\S*) +\| (.*?) +\| (\d+) /gm)];
  // An unreleased version has no commit yet.
  const released = rows.at(-1)![2] === "this one" ? rows.slice(0, -1) : rows;
  assertEquals(released.map(([, version, commit]) => [version, commit!.replaceAll("`", "")]), Object.entries(RELEASES));
  const [, version, , protocol] = rows.at(-1)!;
  assertEquals([version, Number(protocol)], [VERSION.split(".", 2).join("."), PROTOCOL_VERSION]);
});
