// Checks the quotations, figures, paths and links in the README and src/docs.
import { PaxosClient } from "../../src/client/client.ts";
import { COMMANDS } from "../../src/cli/commands.ts";
import { commandHelp } from "../../src/cli/help.ts";
import { Consoles } from "../../src/cli/demo/consoles.ts";
import { runPrompt } from "../../src/cli/demo/prompt.ts";
import { LocalCluster } from "../../src/cli/shared/local_cluster.ts";
import { EXTRA_FAULTS } from "../../src/sim/faults/extra_faults.ts";
import { BUGS } from "../../src/sim/bugs/index.ts";
import { publishedSpeedRows, speedRows } from "../bench/readme.ts";
import { assert, assertEquals, assertStringIncludes } from "../assert.ts";
import { systemTest } from "../permissions.ts";
import { hasLines } from "../support/doc_steps.ts";
import { anchorsOf, blocksOf, documents, exists, linksOf, read } from "../support/documents.ts";

const root = new URL("../../", import.meta.url);

systemTest("the demo prints the transcript in the README", async () => {
  const shown = blocksOf(read("README.md"), "console").find((block) => block.startsWith("> "));
  const typed = [...shown!.matchAll(/^> (.*)$/gm)].map(([, line]) => line!);
  assert(typed.length >= 4, shown);
  const printed: string[] = [];
  const consoles = new Consoles();
  await using cluster = new LocalCluster({ count: 3, printed: consoles.add });
  const client = await PaxosClient.open(cluster);
  // Echo the input, as a terminal would.
  const lines = async function* () {
    for (const line of typed) {
      printed.push(`> ${line}`);
      yield line;
    }
  }();
  try {
    await runPrompt({ cluster, client, consoles, lines, print: (line) => void printed.push(line), prompt: () => {} });
  } finally {
    client.close();
  }
  assert(hasLines(printed, shown!.trimEnd().split("\n")), printed.join("\n"));
});

systemTest("the README's count of planted bugs matches the source", () => {
  const text = read("README.md").text.replace(/\s+/g, " ");
  assertStringIncludes(text, `More than ${Math.floor((BUGS.length - 1) / 10) * 10} rules`);
});

systemTest("the README's speed figures match benchmarks.md", () => {
  assertEquals(publishedSpeedRows(), speedRows());
});

systemTest("every code excerpt in a document matches its source file", () => {
  const excerpts = documents().flatMap((document) => blocksOf(document, "ts")).map((code) =>
    /^\/\/ from (\S+)\n/.exec(code)
  );
  const quoted = excerpts.filter((excerpt) => excerpt !== null);
  assert(quoted.length >= 1, "state-machines.md quotes a state machine");
  for (const { 0: title, 1: path, input } of quoted) {
    const file = Deno.readTextFileSync(new URL(path!, root));
    assert(file.includes(input.slice(title.length).trim()), `${path} has changed since it was quoted`);
  }
});

systemTest("commands that a document delegates to a test file appear in that file", () => {
  const left = documents().flatMap(({ text }) => [
    ...text.matchAll(/<!-- test: skip (\S+) runs these lines -->\s+```sh\n([\s\S]*?)```/g),
  ]);
  assert(left.length >= 1);
  for (const [, path, code] of left) {
    assertStringIncludes(read(path!).text.replaceAll("\\\\\n", "\\\n"), code!, path);
  }
});

systemTest("every path that a document names exists", () => {
  const named = documents().flatMap(({ path, text }) =>
    [...text.matchAll(/`((?:src|tests|\.github)\/[\w/.-]+)`/g)].map(([, target]) => ({ path, target: target! }))
  );
  assert(named.length > 3);
  assertEquals(named.filter(({ target }) => !exists(target)), []);
});

systemTest("every relative link in the documents resolves to a file and anchor", () => {
  const links = [...documents(), read("CHANGELOG.md")].flatMap(linksOf);
  assert(links.length > 100);
  const broken = links.filter(({ target, anchor }) =>
    !exists(target) || (anchor !== "" && !anchorsOf(read(target)).includes(anchor))
  );
  assertEquals(broken, []);
});

systemTest("the README links to the index, and the index to every other document", () => {
  const [readme, ...pages] = documents();
  const index = read("src/docs/README.md");
  assert(linksOf(readme!).some(({ target }) => target === index.path));
  const linked = new Set([index.path, ...linksOf(index).map(({ target }) => target)]);
  assert(pages.length > 10);
  assertEquals(pages.map(({ path }) => path).filter((path) => !linked.has(path)), []);
});

systemTest("every picture is used by a document", () => {
  const shown = new Set(documents().flatMap(linksOf).map(({ target }) => target));
  const pictures = [...Deno.readDirSync(new URL("src/docs/pictures/", root))].map(({ name }) => name);
  assertEquals(pictures.filter((name) => !shown.has(`src/docs/pictures/${name}`)), []);
});

systemTest("the help of sim explains every fault kind", async () => {
  const help = (await commandHelp((await COMMANDS.load("sim"))!)).replace(/\s+/g, " ");
  for (const kind of EXTRA_FAULTS) assertStringIncludes(help, ` ${kind} (`);
});
