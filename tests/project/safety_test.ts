// The page on safety: each rule with its code, its test and its bug.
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

/** The links of the items of a rule that begin with this word, each with its label on one line, and its title. */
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

systemTest("every rule names its code: the file holds what the link says", () => {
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

systemTest("every rule links to a test, whose name is the title of the link", () => {
  for (const rule of rules()) {
    const tests = linked(rule, "Test");
    assert(tests.length > 0, rule.title);
    for (const { label, target, title } of tests) {
      assertStringIncludes(read(target).text, `"${title ?? label}"`, rule.title);
    }
  }
});

systemTest("every bug of the gallery stands with the rule that it takes away, under the file that plants it", () => {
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
