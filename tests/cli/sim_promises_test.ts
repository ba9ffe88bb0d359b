// How `sim` treats promises that a user's code leaves behind. It runs in a process, which an endless chain would block.
import { selfCommand } from "../../src/cli/shared/self.ts";
import { assertEquals, assertMatch } from "../assert.ts";
import { longTest, repeatedTest } from "../permissions.ts";
import { withFiles } from "./user_files.ts";

const TIMEOUT_MS = 120_000;
const LEFT_BEHIND = /^error: your code has left promises behind/m;

function machine(command: string): string {
  return `import { machine } from "@paxos/paxos/machine";
    export default machine({ name: "m", collections: {}, sample: () => ["go"], commands: { go() { ${command}; } } });`;
}

async function assertEnds(source: string, expectedCode: number, expected: RegExp): Promise<void> {
  const spin = "async function spin(steps = Infinity) { while (steps-- > 0) await 0; }";
  await withFiles({ "m.ts": `${source}\n${spin}` }, async (dir) => {
    const { command, args } = selfCommand(["sim", "--node", `${dir}/m.ts`, "--seeds", "1"]);
    const child = new Deno.Command(command, { args: [...args], stdout: "piped", stderr: "piped" }).spawn();
    const timer = setTimeout(() => child.kill("SIGKILL"), TIMEOUT_MS);
    const { code, stdout, stderr } = await child.output();
    clearTimeout(timer);
    const text = new TextDecoder().decode(stdout) + new TextDecoder().decode(stderr);
    assertMatch(text, expected);
    assertEquals([code, text.includes("found no bugs")], [expectedCode, expectedCode === 0], text);
  });
}

longTest("sim accepts promises that end", async () => {
  await assertEnds(`spin(1000); ${machine("spin(100)")}`, 0, /no rule was broken/);
});

longTest("sim reports a command's endless promises, and not that it has found no bugs", async () => {
  await assertEnds(machine("spin()"), 2, LEFT_BEHIND);
});

repeatedTest("sim reports endless promises that a node starts in a storm", async () => {
  const source = `import { PlainNode } from "@paxos/paxos";
    export default class extends PlainNode { timerFired(name) { super.timerFired(name); spin(); } }`;
  await assertEnds(source, 2, LEFT_BEHIND);
});

repeatedTest("sim kills itself if a file starts endless promises while it loads", async () => {
  await assertEnds(`spin(); ${machine("")}`, 137, /loading .*m\.ts has started promises that do not end/);
});
