// Keeps the manual's statements about other programs true.
import { assertEquals } from "../assert.ts";
import { systemTest } from "../permissions.ts";
import { documents, read, sectionOf } from "../support/documents.ts";

/** The code of `elect`, `watch` and `serve` that starts programs. */
const FOLDERS = ["src/cli/elect", "src/system/processes", "src/cli/watch", "src/cli/serve", "src/server/host"];
/** Matches a program that is started directly, or by `exec` or `list` in a shell. */
const STARTS = /(?:new Deno\.Command\("|outputOf\("|'exec |\blist\(")([\w/]+)/g;

systemTest("the container guide and the Dockerfile list every program that elect, watch and serve start", () => {
  const files = FOLDERS.flatMap((folder) =>
    [...Deno.readDirSync(new URL(`../../${folder}`, import.meta.url))].map(({ name }) => `${folder}/${name}`)
  );
  const source = [...files, "src/cli/shared/orphan_killer.ts", "src/system/platform/server_platform.ts"].map((path) =>
    read(path).text
  ).join("\n");
  // Only macOS uses ps.
  const started = [...new Set([...source.matchAll(STARTS)].map(([, name]) => name!))].filter((name) => name !== "ps");
  const table = sectionOf(read("src/docs/reference/hosts.md"), "Programs in the image");
  assertEquals([...table.matchAll(/^\| `(\S+)`/gm)].map(([, name]) => name).sort(), started.sort());
  assertEquals(/these programs: (.*?)\. /.exec(read("src/containers/Dockerfile").text)![1]!.split(", "), started);
});

systemTest("no document gives a package a path of the form WORD/WORD, which npm takes for a repository", () => {
  assertEquals(documents().flatMap(({ text }) => text.match(/(?<![\w./-])[\w-]+\/[\w.*-]+\.tgz/g) ?? []), []);
});
