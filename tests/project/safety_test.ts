// Checks that each rule in safety.md links to existing code, tests and planted bugs.
import { BUGS } from "../../src/sim/bugs/index.ts";
import { assert, assertEquals, assertStringIncludes } from "../assert.ts";
import { systemTest } from "../permissions.ts";
import { linksOf, read } from "../support/documents.ts";

const PATH = "src/docs/internals/safety.md";

interface Rule {
  readonly title: string;
  readonly text: string;
}

/** The sections that list code, tests and bugs. */
function rules(): Rule[] {
  return read(PATH).text.split(/^##+ /m).filter((text) => text.includes("- Code: ")).map((text) => ({
    title: text.split("\n")[0]!,
    text,
  }));
}

/** Returns the links in a rule's list items that start with `word:`. */
function linked({ text }: Rule, word: string): { label: string; target: string; title: string | undefined }[] {
  const items = text.split(/^- /m).filter((item) => item.startsWith(`${word}:`));
  return items.flatMap((item) =>
    [...item.matchAll(/\[([^\]]+)\]\(([^)\s]+)(?: "([^"]+)")?\)/g)].map(([, label, target, title]) => ({
      label: label!.replace(/\s+/g, " "),
      title,
      target: new URL(target!, `file:///${PATH}`).pathname.slice(1),
    }))
  );
}

systemTest("every safety rule links to identifiers that exist in the linked file", () => {
  assert(rules().length > 12);
  for (const rule of rules()) {
    const code = linked(rule, "Code");
    assert(code.length > 0, rule.title);
    for (const { label, target } of code) {
      const names = label.replaceAll("`", "").split(".");
      for (const name of names) assertStringIncludes(read(target).text, name, `${rule.title}: ${target}`);
    }
  }
});

systemTest("every safety rule links to an existing test by its title or the rule's label", () => {
  for (const rule of rules()) {
    const tests = linked(rule, "Test");
    assert(tests.length > 0, rule.title);
    const labelled = new RegExp(`\\((\\w+, )*${rule.title.split(":")[0]}(, \\w+)*\\)"`);
    for (const { target, title } of tests) {
      if (title === undefined) assert(labelled.test(read(target).text), `${target} has no test for ${rule.title}`);
      else assertStringIncludes(read(target).text, `"${title}"`, rule.title);
    }
  }
});

systemTest("safety.md lists every planted bug under the rule that it breaks", () => {
  const found = new Map<string, string>();
  for (const rule of rules()) {
    const bugs = linked(rule, "Bugs");
    assert(bugs.length > 0 || rule.text.includes("- Bugs: none"), rule.title);
    for (const { label, target } of bugs) {
      found.set(label, rule.title);
      assertStringIncludes(read(target).text, `name: "${label}"`, rule.title);
    }
  }
  assertEquals([...found.keys()].sort(), BUGS.map(({ name }) => name).sort());
  // `paxos sim --list-bugs` says where to read about the rule.
  const sections = read(PATH).text.split(/^## /m);
  for (const { name, ruleRef } of BUGS) {
    const [, number] = /^section (\d)$/.exec(ruleRef) ?? [];
    const isThere = number === undefined
      ? found.get(name)!.startsWith(`${ruleRef}: `)
      : sections.find((section) => section.startsWith(`${number}. `))?.includes(`### ${found.get(name)}\n`);
    assert(isThere, `${name} is about ${ruleRef}`);
  }
  assert(linksOf(read(PATH)).length > 60);
});
