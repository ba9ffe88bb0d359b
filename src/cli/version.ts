import { ignoreErrors } from "../system/platform/errors.ts";
import { COMMIT, VERSION } from "../version.ts";
import { type Command, command, EXIT, JSON_OUTPUT } from "./shared/command.ts";

export const version: Command = command({
  name: "version",
  summary: "print the version",
  options: JSON_OUTPUT,
  help: ["Prints the version, its commit, the platform, and the version of Deno that runs it."],
  examples: { "paxos --version": "for a bug report" },
}, ({ json }, terminal) => {
  const commit = currentCommit();
  const details = [...commit === null ? [] : [`commit ${commit}`], Deno.build.target, `Deno ${Deno.version.deno}`];
  const fields = { program_version: VERSION, commit, platform: Deno.build.target, deno: Deno.version.deno };
  terminal.print(json ? JSON.stringify(fields) : `paxos ${VERSION} (${details.join(", ")})`);
  return EXIT.done;
});

/** Returns the commit embedded in a release, or asks Git in a checkout. */
export function currentCommit(): string | null {
  if (!COMMIT.startsWith("$")) return COMMIT;
  const cwd = new URL("../../", import.meta.url);
  if (Deno.build.standalone || cwd.protocol !== "file:") return null;
  const args = ["--git-dir=.git", "describe", "--always", "--dirty", "--exclude=*"];
  const output = ignoreErrors(() => new Deno.Command("git", { args, cwd, stderr: "null" }).outputSync());
  return output?.success ? new TextDecoder().decode(output.stdout).trim() : null;
}
