// Checks when GitHub's workflows publish, and what they run on each platform.
import npm from "../../package.json" with { type: "json" };
import { temporaryDirectory } from "../../src/system/storage/temporary_directory.ts";
import { assert, assertEquals, assertMatch } from "../assert.ts";
import { systemTest } from "../permissions.ts";
import { read } from "../support/documents.ts";

/** Returns the text before a workflow's jobs, and that of each job by its name. */
function workflow(name: string): { head: string; jobs: Map<string, string> } {
  const [head, body] = read(`.github/workflows/${name}.yml`).text.replace(/^ *#.*\n/gm, "").split(/^jobs:\n/m);
  const jobs = body!.matchAll(/^ {2}([\w-]+):\n((?: {4}.*\n|\n)*)/gm).map(([, job, text]) => [job!, text!] as const);
  return { head: head!, jobs: new Map(jobs) };
}

systemTest("only a pushed tag starts a job that may publish, and never a manual run on a tag", () => {
  const publishers: Record<string, boolean> = {};
  for (const { head, jobs } of ["ci", "release", "soak"].map(workflow)) {
    assertMatch(head, /^permissions:\n {2}contents: read\n\n/m);
    const needsPushedTag = (name: string): boolean => {
      const field = (key: string) => new RegExp(`^ {4}${key}: (.*)`, "m").exec(jobs.get(name)!)?.[1];
      const condition = field("if") ?? "";
      if (condition === "github.event_name == 'push' && github.ref_type == 'tag'") return true;
      // A job is skipped with one that it needs, unless its own condition calls a status function such as always().
      return !condition.includes("(") && (field("needs")?.match(/[\w-]+/g)?.some(needsPushedTag) ?? false);
    };
    for (const [name, text] of jobs) if (/: write|secrets\b/.test(text)) publishers[name] = needsPushedTag(name);
  }
  assertEquals(publishers, { publish: true, jsr: true, lab: true });
});

systemTest("the executables are built without the npm copy of the standard library, and published without JSR", () => {
  const { jobs } = workflow("release");
  assertEquals(jobs.get("executables")!.match(/\.ci\/\w+|deno task \S+|--import-map/g), ["deno task release"]);
  const uploads = [...jobs].filter(([, text]) => /upload-artifact.*\n.*\n +name: dist\n/.test(text));
  assertEquals(uploads.map(([name]) => name), ["executables"]);
  const publishers = [...jobs].filter(([, text]) => /\bdeno\S* publish(?! --dry-run)/.test(text));
  assertEquals(publishers.map(([name]) => name), ["jsr"]);
  assertEquals([...jobs].filter(([, text]) => /^ {4}needs:.*\bjsr\b/m.test(text)), []);
});

systemTest("SHA256SUMS covers every file of a release", () => {
  using directory = temporaryDirectory("paxos-release-");
  const files = ["dist/paxos-linux-x64", "dist/paxos-windows-x64.exe", "packages/paxos-client-1.2.3.tgz"];
  const step = /^ {8}run: \|\n((?: {10}.*\n)+)/m.exec(workflow("release").jobs.get("publish")!)![1];
  const script = `set -e
    mkdir dist packages uploaded
    for file in ${files.join(" ")} dist/SHA256SUMS CHANGELOG.md; do echo "$file" >"$file"; done
    gh() { for argument; do [ ! -f "$argument" ] || cp "$argument" uploaded; done; }
    ${step}
    cd uploaded; ls; sha256sum -c SHA256SUMS`;
  const options = { args: ["-c", script], cwd: directory.path, env: { GITHUB_REF_NAME: "v1.2.3", LC_ALL: "C" } };
  const { success, stdout, stderr } = new Deno.Command("bash", options).outputSync();
  assert(success, new TextDecoder().decode(stderr));
  const names = files.map((path) => path.split("/")[1]).sort();
  assertEquals(new TextDecoder().decode(stdout).trimEnd().split("\n"), [
    "SHA256SUMS",
    ...names,
    ...names.map((name) => `${name}: OK`),
  ]);
}, { needs: ["sha256sum"] });

systemTest("every change is compiled and smoke-tested on Linux, macOS and Windows", () => {
  const { head, jobs } = workflow("ci");
  const smoke = jobs.get("smoke")!;
  assertMatch(head, /^on:\n {2}push:\n {4}branches: \[main\]\n {2}pull_request:\n\n/m);
  assertEquals(smoke.match(/(?<=runner: )[a-z]+/g), ["ubuntu", "macos", "windows"]);
  assertEquals(smoke.match(/\b(if|continue-on-error):/g), null);
  assertMatch(smoke, /run: deno task compile\n.*run: tests\/release\/smoke\.sh "dist\//);
  assertMatch(read(".gitattributes").text, /^\* text=auto eol=lf$/m);
});

systemTest("the workflows use the version of Deno that the package installs", () => {
  const jobs = ["ci", "release"].flatMap((name) => [...workflow(name).jobs.values()]);
  assertEquals(new Set(jobs.join().match(/(?<=deno@)\S+/g)), new Set([npm.peerDependencies.deno]));
});
