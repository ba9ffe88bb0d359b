// Checks the documents in the npm packages. `npm pack` takes seconds, so only tests/long/install_test.ts asks npm.
import { posix } from "node:path";
import npm from "../../package.json" with { type: "json" };
import { assertEquals } from "../assert.ts";
import { systemTest } from "../permissions.ts";
import { documents, linksOf, read } from "../support/documents.ts";

/** npm adds these to every package. */
const ALWAYS_SHIPPED = ["README.md", "LICENSE", "package.json"];

/** The last pattern that matches a path or one of its folders decides. */
function isShipped(path: string): boolean {
  const last = [...npm.files, ...ALWAYS_SHIPPED].findLast((pattern) =>
    posix.matchesGlob(path, `${pattern.replace(/^!/, "")}{,/**}`)
  );
  return last !== undefined && !last.startsWith("!");
}

systemTest("the program's package has the manual, and every file that it links to", () => {
  const pages = [...documents(), read("CHANGELOG.md")];
  const needed = new Set(pages.flatMap((page) => [page.path, ...linksOf(page).map(({ target }) => target)]));
  const missing = [...needed].filter((path) => !isShipped(path));
  assertEquals(missing, [], "name a file that only a checkout has by its path, without a link");
});

systemTest("the client's README has no relative links, because its package has no other document", () => {
  assertEquals(linksOf(read("src/release/client_readme.md")), []);
});

systemTest("the program's package leaves out what running an example creates", () => {
  const created = ["node_modules/a/a.ts", "dist/main.js", "state/A.json", "paxos.secret", "paxos-client.tgz"];
  for (const folder of ["src/docs/examples/tickets", "src/containers"]) {
    assertEquals(created.map((name) => `${folder}/${name}`).filter(isShipped), []);
  }
});
