// Deno asks for a missing permission only on a terminal, where a server would then wait for the answer.
import { fromFileUrl } from "@std/path";
import deno from "../../deno.json" with { type: "json" };
import { quoted, selfCommand } from "../../src/cli/shared/self.ts";
import { temporaryDirectory } from "../../src/system/storage/temporary_directory.ts";
import { assert, assertEquals, assertStringIncludes } from "../assert.ts";
import { longTest, SCRIPT } from "../permissions.ts";
import { launcherCommand } from "../support/paxos_process.ts";
import { TerminalProcess } from "../support/pseudo_terminal.ts";

const ROOT = fromFileUrl(new URL("../../", import.meta.url));

/** Runs `PROGRAM COMMAND --node FILE` on a terminal, with a machine that has the given line. */
async function runMachine(program: string, command: string, line: string): Promise<{ code: number; text: string }> {
  using directory = temporaryDirectory("paxos-prompts-");
  const file = `${directory.path}/machine.ts`;
  const machine = '{ name: "m", collections: {}, commands: { add: () => 1 }, sample: () => ["add"] }';
  Deno.writeTextFileSync(file, `${line}\nexport default ${machine};`);
  await using terminal = new TerminalProcess(`${program} ${command} --node ${quoted(file)}`, { cwd: ROOT });
  return { code: await terminal.exited, text: terminal.lines.join("\n") };
}

Deno.test("every task either has all permissions or never prompts", () => {
  for (const [name, { command }] of Object.entries(deno.tasks)) {
    if (command.startsWith("deno run ")) assert(/ (-A|--no-prompt) /.test(command), name);
  }
});

longTest("a file that needs a further permission gets an error on a terminal, however paxos was started", async () => {
  const { command, args } = selfCommand([]);
  const task = `${quoted(Deno.execPath())} task --quiet`;
  for (
    const [program, start] of [
      [launcherCommand(), "serve A"],
      [[command, ...args].map(quoted).join(" "), "serve A"],
      [`${task} paxos`, "serve A"],
      [`${task} serve`, "A"],
    ] as const
  ) {
    const { code, text } = await runMachine(program, start, 'Deno.env.get("LIMIT");');
    assertStringIncludes(text, "cannot read the environment variable LIMIT", program);
    assertEquals(code, 2, text);
  }
}, { needs: [SCRIPT] });

longTest("the watchdog of a machine needs no permission, so it works in programs that allow prompts", async () => {
  const program = launcherCommand().replace(" --no-prompt ", " ");
  assert(!program.includes("--no-prompt"), program);
  const { code, text } = await runMachine(program, "sim --seeds 1", "");
  assertEquals(code, 0, text);
}, { needs: [SCRIPT] });
