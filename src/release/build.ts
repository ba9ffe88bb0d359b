// Builds executables in dist/. `deno task compile` builds dist/paxos for this platform. `deno task release [NAME...]`
// builds the named ones, by default all five, and their checksums.
import { bundlePage } from "../cli/lab/site.ts";
import { bundleUi } from "../server/http/ui_files.ts";
import { ALLOW_ENV, HOST_LIMITS, V8_FLAGS } from "../cli/shared/self.ts";
import { currentCommit } from "../cli/version.ts";
import { COMMIT } from "../version.ts";

/** Target triples by the file name of the released executable. */
export const TARGETS: Readonly<Record<string, string>> = {
  "paxos-linux-x64": "x86_64-unknown-linux-gnu",
  "paxos-linux-arm64": "aarch64-unknown-linux-gnu",
  "paxos-macos-x64": "x86_64-apple-darwin",
  "paxos-macos-arm64": "aarch64-apple-darwin",
  "paxos-windows-x64.exe": "x86_64-pc-windows-msvc",
};

/** Copies the program to a folder and fills in its commit there, so that the checkout stays unchanged. */
function copySource(folder: string): void {
  const copy = (path: string): void => {
    if (Deno.statSync(path).isFile) return Deno.copyFileSync(path, `${folder}/${path}`);
    Deno.mkdirSync(`${folder}/${path}`, { recursive: true });
    for (const { name, isSymlink } of Deno.readDirSync(path)) if (!isSymlink) copy(`${path}/${name}`);
  };
  for (const path of ["deno.json", "package.json", "main.ts", "src", "dist/lab", "dist/ui"]) copy(path);
  const stamped = Deno.readTextFileSync("src/version.ts").replace(COMMIT, () => currentCommit() ?? COMMIT);
  Deno.writeTextFileSync(`${folder}/src/version.ts`, stamped);
}

async function runDeno(cwd: string, args: string[]): Promise<number> {
  return (await new Deno.Command(Deno.execPath(), { args, cwd }).spawn().status).code;
}

/**
 * Adds a bundle like that of npm/bundle.cjs, and a start.js that runs either it or the source. Returns an exit code.
 */
function addBundle(folder: string): Promise<number> {
  Deno.writeTextFileSync(
    `${folder}/start.js`,
    `const isBundled = ${Deno.readTextFileSync("src/npm/bundled_commands.json").trim()}.includes(Deno.args[0]);
const { main } = isBundled ? await import("./src/npm/bundle/run.js") : await import("./src/cli/run.ts");
await main();`,
  );
  const flags = ["--quiet", "--code-splitting", "--keep-names", "--outdir=src/npm/bundle"];
  return runDeno(folder, ["bundle", ...flags, "src/cli/run.ts"]);
}

/** Compiles without the npm import map, which would embed the whole standard library. */
async function compile(name: string, target: string): Promise<void> {
  const entryPoints: string[] = Object.values(JSON.parse(Deno.readTextFileSync("deno.json")).exports);
  // main.ts does not import all of these. A file given to --node may import any entry point.
  const included = [...entryPoints, "src/cli/sim/worker.ts", "src/cli/check/worker.ts", "dist/lab", "dist/ui"];
  const args = [
    "compile",
    "--quiet",
    `--target=${target}`,
    `--output=${Deno.cwd()}/dist/${name}`,
    "--exclude-unused-npm",
    // The cache has a predictable name in the shared temp folder, where another user could plant bytecode.
    "--no-code-cache",
    "--unstable-net",
    // The compile runtime ignores DENO_V8_FLAGS, so the heap limit must suit the largest quota, whatever the store
    // holds. With so high a limit, V8's first collection would come too late for a small host, so the initial size is
    // set too.
    `${V8_FLAGS},--max-old-space-size=8192,--initial-old-space-size=32`,
    // Clients may use any port, and files may be anywhere.
    "--allow-net",
    "--allow-read",
    "--allow-write",
    ALLOW_ENV,
    // For the nodes of the demo, and the commands of `elect` and `watch`.
    "--allow-run",
    // Lets `elect` adopt the orphans of its command. Running any program already allows as much.
    "--allow-ffi",
    // Lets `elect` detect that the host was suspended, and a node compare the quota with its host.
    `--allow-sys=osUptime,${HOST_LIMITS}`,
    "--no-prompt",
    ...included.map((path) => `--include=${path}`),
    "start.js",
  ];
  const cwd = Deno.makeTempDirSync({ prefix: "paxos-compile-" });
  let code: number;
  try {
    copySource(cwd);
    code = await addBundle(cwd) || await runDeno(cwd, args);
  } finally {
    Deno.removeSync(cwd, { recursive: true });
  }
  if (code !== 0) {
    console.error(
      `error: cannot build dist/${name}. If a download failed, install with npm (src/docs/guides/install.md).`,
    );
    Deno.exit(code);
  }
  console.log(`made dist/${name}`);
}

async function release(names: readonly string[]): Promise<void> {
  let checksums = "";
  for (const name of names) {
    await compile(name, TARGETS[name]!);
    const digest = await crypto.subtle.digest("SHA-256", Deno.readFileSync(`dist/${name}`));
    checksums += `${new Uint8Array(digest).toHex()}  ${name}\n`;
  }
  Deno.writeTextFileSync("dist/SHA256SUMS", checksums);
  console.log("made dist/SHA256SUMS");
}

/** Runs the task `compile` or `release`. */
export async function build([task, ...names]: readonly string[]): Promise<void> {
  const all = Object.keys(TARGETS);
  const unknown = names.find((name) => task === "compile" || !all.includes(name));
  if (unknown !== undefined) {
    console.error(`error: unexpected argument ${unknown}. Use \`deno task release\` with any of: ${all.join(", ")}`);
    Deno.exit(2);
  }
  await bundlePage();
  await bundleUi();
  if (task === "compile") await compile(Deno.build.os === "windows" ? "paxos.exe" : "paxos", Deno.build.target);
  else await release(names.length > 0 ? names : all);
}
