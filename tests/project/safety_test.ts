// Checks that each rule in safety.md has code, a test and a planted bug, and that no test or bug names another rule.
import { BUGS } from "../../src/sim/bugs/index.ts";
import { assert, assertEquals, assertStringIncludes } from "../assert.ts";
import { systemTest } from "../permissions.ts";
import { read } from "../support/documents.ts";

const PATH = "src/docs/internals/safety.md";
const LABEL = /P2c|[SMLAC]\d+/g;

/** Returns the text of each rule by its label. */
function rules(): Map<string, string> {
  const items = [...read(PATH).text.matchAll(/^- \*\*(\w+): .*(?:\n {2}.*)*/gm)];
  const found = new Map(items.map(([text, label]) => [label!, text]));
  assert(found.size > 50 && found.size === items.length, `${items.length} rules have ${found.size} labels`);
  return found;
}

function testFilesIn(folder: string): string[] {
  return [...Deno.readDirSync(new URL(`../../${folder}/`, import.meta.url))].flatMap(({ name, isDirectory }) =>
    isDirectory ? testFilesIn(`${folder}/${name}`) : name.endsWith("_test.ts") ? [`${folder}/${name}`] : []
  );
}

const sorted = (labels: Iterable<string>): string[] => [...new Set(labels)].sort();

systemTest("every safety rule links to identifiers that exist in the linked file", () => {
  for (const [label, text] of rules()) {
    const links = [...text.matchAll(/\[`([\w.]+)`\]\(\.\.\/\.\.\/(\S+\.ts)\)/g)];
    assert(links.length > 0, label);
    for (const [, names, file] of links) {
      for (const name of names!.split(".")) assertStringIncludes(read(`src/${file}`).text, name, `${label}: ${file}`);
    }
  }
});

systemTest("the labels at the end of test titles are exactly those of the safety rules", () => {
  const ending = new RegExp(` \\((?:(?:${LABEL.source})(?:, )?)+\\)["\`],`, "g");
  const endings = testFilesIn("tests").flatMap((path) => read(path).text.match(ending) ?? []);
  assertEquals(sorted(endings.flatMap((text) => text.match(LABEL)!)), sorted(rules().keys()));
});

systemTest("every planted bug names a safety rule, and safety.md names the rules without one", () => {
  const labels = [...rules().keys()];
  assertEquals(BUGS.filter(({ ruleRef }) => !labels.includes(ruleRef)).map(({ name }) => name), []);
  const [exceptions] = /^.* have no planted bug/m.exec(read(PATH).text)!;
  const without = labels.filter((label) => BUGS.every(({ ruleRef }) => ruleRef !== label));
  assertEquals(sorted(without), sorted(exceptions.match(LABEL)!));
});
