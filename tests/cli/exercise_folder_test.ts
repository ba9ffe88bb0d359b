// The folder of answers as a project.
import { selfCommand } from "../../src/cli/shared/self.ts";
import { EXERCISES } from "../../src/learn/exercises/catalog.ts";
import { assert, assertEquals, assertMatch, assertStringIncludes } from "../assert.ts";
import { CORRECT } from "../learn/exercises/lazy_answers.ts";
import { longTest, systemTest } from "../permissions.ts";
import { Folder } from "./exercise_folder.ts";
import { paxos } from "./fake_terminal.ts";

async function denoIn(cwd: string, ...args: string[]) {
  const options = { args, cwd, env: { NO_COLOR: "1" }, signal: AbortSignal.timeout(60_000) };
  const { code, stdout, stderr } = await new Deno.Command(Deno.execPath(), options).output();
  return { code, text: [stdout, stderr].map((bytes) => new TextDecoder().decode(bytes)).join("") };
}

const paxosIn = (cwd: string, ...args: string[]) => denoIn(cwd, ...selfCommand(["exercise", ...args]).args);
const namesIn = (path: string) => [...Deno.readDirSync(path)].map(({ name }) => name).sort();

longTest("starter files and correct answers type-check without a registry, and a mistake is a type error", async () => {
  using folder = new Folder();
  for (const { name } of EXERCISES) {
    await folder.run(name);
    Deno.writeTextFileSync(`${folder.path}/correct_${name}.ts`, CORRECT[name]);
  }
  for (const args of [["check", "--no-remote", "--no-npm"], ["lint"]]) {
    const { code, text } = await denoIn(folder.path, ...args);
    assertEquals(code, 0, text);
  }
  Deno.writeTextFileSync(folder.pathOf("resolution"), CORRECT.resolution.replace("setTimer", "setTimr"));
  assertMatch((await denoIn(folder.path, "check", "2_resolution.ts")).text, /'setTimr' does not exist/);
});

systemTest("the type definitions that exercise copies do not reveal a solution", async () => {
  using folder = new Folder();
  await folder.run("1");
  for (const role of ["acceptor", "proposer", "learner"]) {
    const text = Deno.readTextFileSync(`${folder.path}/.paxos-types/paxos/instance/${role}.ts`);
    assert(/^ {2}receive\w+\(/m.test(text) && !/^ +(if|return) /m.test(text), text);
  }
});

longTest("inside the folder, exercise grades the answer there and writes the next starter beside it", async () => {
  using folder = new Folder();
  await paxosIn(folder.path, "3");
  const renamed = `${folder.path}/homework`;
  Deno.renameSync(`${folder.path}/paxos-exercises`, renamed);
  assertMatch((await paxosIn(renamed, "3", "--goal", "recovers")).text, /: 3_synchronization.ts\n[^]*MISSED/);
  Deno.removeSync(`${renamed}/3_synchronization.ts`);
  await paxosIn(renamed, "4");
  assertEquals(namesIn(renamed), [".paxos-types", "4_skipping.ts", "deno.json", "tsconfig.json"]);
});

longTest("exercise, run from a checkout, defines the task that its starter files mention", async () => {
  using folder = new Folder();
  await folder.run("3");
  assertStringIncludes((await denoIn(folder.path, "task", "paxos", "exercise")).text, "3_synchronization.ts");
});

systemTest("exercise writes no configuration into a folder that has other code", async () => {
  using folder = new Folder();
  Deno.writeTextFileSync(`${folder.path}/app.ts`, "");
  assertMatch((await folder.run("1")).text, /gets no types/);
  assertEquals(namesIn(folder.path), ["1_acceptor.ts", "app.ts"]);
  await paxosIn(folder.path, "2");
  assertEquals(namesIn(folder.path), ["1_acceptor.ts", "2_resolution.ts", "app.ts"]);
});

systemTest("exercise neither shadows a paxos project's configuration nor overwrites an edited one", async () => {
  using folder = new Folder();
  const inner = `${folder.path}/paxos-exercises`;
  Deno.writeTextFileSync(`${folder.path}/deno.jsonc`, '{ "links": ["../paxos"] }');
  await paxos(["exercise", "1", "--dir", inner]);
  assertEquals(namesIn(inner), [".paxos-types", "1_acceptor.ts", "tsconfig.json"]);
  Deno.writeTextFileSync(`${inner}/tsconfig.json`, "{} // mine");
  await paxos(["exercise", "2", "--dir", inner]);
  assertEquals(Deno.readTextFileSync(`${inner}/tsconfig.json`), "{} // mine");
});

systemTest("exercise says how to keep its folder out of the surrounding project's type check", async () => {
  using folder = new Folder();
  Deno.writeTextFileSync(`${folder.path}/tsconfig.json`, "{}");
  const { printed } = await paxos(["exercise", "1", "--dir", `${folder.path}/answers`]);
  assertMatch(printed.join("\n"), /"exclude" in .*tsconfig.json/);
});
