// Command lines that start this program: for child processes, and for hints to the user.
import { ignoreErrors } from "../../system/platform/errors.ts";
import { fromFileUrl, join } from "../../system/platform/paths.ts";

export { quoted } from "../../system/platform/shell.ts";

/** The environment variables that the program reads, besides those that replace a configuration file. */
export const ENVIRONMENT_VARIABLES = {
  PAXOS_CONFIG: "the configuration file, unless --config names one",
  HOME: "nodes keep their state in $HOME/.local/state/paxos; on a Mac, in $HOME/Library/Application Support/paxos",
  XDG_STATE_HOME: "on Linux, if it is set, nodes keep their state in $XDG_STATE_HOME/paxos",
  LOCALAPPDATA: "on Windows, nodes keep their state in %LOCALAPPDATA%\\paxos",
  NO_COLOR: "if it is set, the output has no colours",
} as const;

export const ENVIRONMENT: readonly string[] = Object.keys(ENVIRONMENT_VARIABLES);

/** The wildcard adds the variables whose names derive from settings and options. Many packages read NODE_ENV. */
export const ALLOW_ENV: string = `--allow-env=${ENVIRONMENT.join(",").replace("PAXOS_CONFIG", "PAXOS_*")},NODE_ENV`;

/** What a node asks the operating system, to warn if it cannot hold the quota. It also runs without this permission. */
export const HOST_LIMITS = "statfs,systemMemoryInfo";

/**
 * Without these, a busy node would use far more memory than it needs. The compilers keep their usual thresholds,
 * because lower ones double the CPU time of an idle node.
 */
export const V8_FLAGS: string = "--v8-flags=--max-semi-space-size=8,--heap-growing-percent=25";

const ROOT = new URL("../../../", import.meta.url);

/** Read at startup: after an upgrade replaces the file, Deno.execPath() returns "PATH (deleted)" on Linux. */
const EXECUTABLE = Deno.execPath();

export const IS_UNDER_NPX: boolean = /[/\\]_npx[/\\]/.test(EXECUTABLE);

interface SelfCommand {
  readonly command: string;
  readonly args: readonly string[];
}

/** Returns the command that runs `paxos ARGS` in a child process. `more` adds Deno flags when running from source. */
export function selfCommand(args: readonly string[], more: readonly string[] = []): SelfCommand {
  const command = EXECUTABLE;
  if (Deno.build.standalone) return { command, args };
  const permissions = ["--allow-net", "--allow-read", "--allow-write", ALLOW_ENV, ...more];
  const main = new URL("main.ts", ROOT).href;
  return {
    command,
    args: [
      "run",
      "--quiet",
      "--no-prompt",
      "--no-config",
      "--unstable-lazy-dynamic-imports",
      "--unstable-net",
      V8_FLAGS,
      ...permissions,
      // Deno 2.9.0 takes this flag only once.
      `--allow-sys=osUptime,${HOST_LIMITS}`,
      ...importMap(),
      main,
      ...args,
    ],
  };
}

/**
 * Returns the flag for this process's import map, which maps "#import-map" to itself. A checkout falls back to the
 * default; JSR needs none.
 */
function importMap(): string[] {
  const fallback = ROOT.protocol === "file:" ? new URL("src/npm_import_map.json", ROOT) : null;
  const url = ignoreErrors(() => import.meta.resolve("#import-map")) ?? fallback;
  return url === null ? [] : [`--import-map=${url}`];
}

/** Returns how to start the program here: `paxos` if it is installed, or `deno task paxos` in a checkout. */
export function programName(): string {
  if (Deno.build.standalone || ROOT.protocol !== "file:" || !isInCheckout()) return "paxos";
  return IS_UNDER_NPX ? `npx -y deno@${Deno.version.deno} task paxos` : "deno task paxos";
}

/**
 * Returns whether the current directory is in the checkout. Tasks always run there, and may lack the permission to
 * check.
 */
function isInCheckout(): boolean {
  return ignoreErrors(() => join(Deno.cwd(), "/").startsWith(fromFileUrl(ROOT))) ?? true;
}

/** Replaces `paxos` in suggested commands with `programName()`. */
export function withProgramName(text: string): string {
  return text.replace(/(^ *|: |[`(])paxos (?=[a-z<])/gm, `$1${programName()} `);
}
