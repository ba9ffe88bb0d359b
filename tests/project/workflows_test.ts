// Checks when GitHub's workflows publish, and what they run on each platform.
import npm from "../../package.json" with { type: "json" };
import { assertEquals, assertMatch } from "../assert.ts";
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
      // A job is skipped with one that it needs, unless its own condition says otherwise.
      if (field("if") === undefined) return field("needs")?.match(/[\w-]+/g)?.some(needsPushedTag) ?? false;
      return field("if") === "github.event_name == 'push' && github.ref_type == 'tag'";
    };
    for (const [name, text] of jobs) if (/: write|secrets\b/.test(text)) publishers[name] = needsPushedTag(name);
  }
  assertEquals(publishers, { publish: true, lab: true });
});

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
