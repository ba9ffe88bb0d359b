import { Buffer } from "node:buffer";
import { assertEquals, assertStringIncludes } from "../assert.ts";
import { readFile } from "../support/imported_files.ts";

const FILES = {
  "in.yml": `---
port: 1
spring.profiles.active: dev
---
spring:
  config.activate:
    on-profile: [dev, test]
port: 2
---
---
spring: {profiles: "prod, test"}
tls: on
`,
  "in.properties": `port=1
spring.profiles.active=dev
#---
spring.config.activate.on-profile[0]=dev
spring.config.activate.on-profile[1]=test
port=2
!---
spring.profiles=prod, test
tls=on
#---
`,
};
const select = (name: string, text: string | Uint8Array, document: string) =>
  readFile(name, text, undefined, { document });

Deno.test("without --document, the first warning lists Spring's profiles", () => {
  const [yaml, properties] = Object.entries(FILES).map(([name, text]) => readFile(name, text));
  for (const { notes } of [yaml!, properties!]) {
    assertStringIncludes(notes[0]!, 'Spring profiles (1: shared, 2: "dev,test", 3: "prod,test")');
  }
  assertStringIncludes(
    yaml!.notes.at(-1)!,
    "in.yml:8: the key port has another value on line 2: import one --document",
  );
  assertStringIncludes(properties!.notes[0]!, "3 documents are merged, and later values replace earlier ones");
  assertEquals([properties!.values!.port, properties!.values!["spring.profiles"]], ["2", "prod, test"]);
  assertEquals(readFile("in.properties", "a=1\n#---\nb=2").notes, []);
});

Deno.test("--document selects by number or profile, and leaves out the profile's key", () => {
  for (const [name, text] of Object.entries(FILES)) {
    for (const saved of [text, Buffer.from(`\ufeff${text.replaceAll("\n", "\r\n")}`, "utf16le")]) {
      assertEquals(select(name, saved, "3"), { values: { tls: "on" }, notes: [] });
      assertEquals(select(name, saved, "test").values, { port: "2", tls: "on" });
      assertEquals(select(name, saved, "1, prod").values, { port: "1", "spring.profiles.active": "dev", tls: "on" });
    }
  }
  assertEquals(select("in.yml", "- a\n---\nspring: {profiles: {active: a}}", "2").values, {
    "spring/profiles/active": "a",
  });
});

Deno.test("with --document, later documents override properties and whole lists, as in Spring", () => {
  const yaml = "s: {port: 1, host: a, x: 1}\nl: [a, b]\n---\nspring.profiles: prod\ns.port: 2\ns: {host: b}\nl: [c]";
  assertEquals(readFile("in.yml", yaml, undefined, { document: "1,prod", numberedLists: true }), {
    values: { "l/0": "c", "s.port": "2", "s/host": "b", "s/x": "1" },
    notes: [],
  });
  assertStringIncludes(select("in.yml", yaml, "1,prod").notes.join(), "in.yml:7: l is a list");
  assertEquals(select("in.properties", "a=1\nb=1\nl[0].x=a\nl[1].x=b\n#---\na=2\nl[0].y=c", "1,2"), {
    values: { a: "2", b: "1", "l[0].y": "c" },
    notes: [],
  });
  assertStringIncludes(select("in.yml", "a: {b: 1}\na/b: 2\n---\nc: 1", "1").notes[0]!, "remove one of them");
});

Deno.test("--document refuses unknown documents, names beside profile expressions, and other formats", () => {
  for (const [name, text] of Object.entries(FILES)) {
    for (const wanted of ["", "0", "4", "1,de"]) {
      assertStringIncludes(select(name, text, wanted).notes[0]!, "no document");
    }
    const negated = text.replace("prod, test", "!prod");
    assertStringIncludes(select(name, negated, "dev").notes[0]!, "select by number");
    assertEquals(select(name, negated, "3").values, { tls: "on" });
  }
  assertStringIncludes(select("in.yml", "spring:\n\tprofiles: dev", "dev").notes[0]!, ":2: tab characters");
  assertStringIncludes(select("in", "a=1\n#---\na=2", "1").notes[0]!, "--document needs --format");
});

Deno.test("a .properties document ends at three unindented hyphens, unless a similar comment is next to them", () => {
  const separates = (lines: string) => select("in.properties", `a=1\n${lines}\nb=2`, "2").values !== null;
  for (const lines of ["#--- ", "# c\n!---", "# c\n\n#---"]) assertEquals(separates(lines), true, lines);
  for (const lines of [" #---", "#----", "# c\n#---", "!---\n! c", "c=\\\n#---"]) {
    assertEquals(separates(lines), false, lines);
  }
  const { notes } = readFile("in.properties", "a=1\n# dev\n#---\nspring.profiles=dev");
  assertStringIncludes(notes[0]!, ":3: this line ends no document");
});
