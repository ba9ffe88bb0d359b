// Bundles the commands that scripts run in loops, because loading modules takes most of their time. The bundle has its
// own copy of each class, so a command that loads a user's file or starts a worker must run from the source.
//
// The first start builds it: npm has no build step that works for a checkout, a Git URL and a package alike.
"use strict";
const fs = require("node:fs");
const { basename, join, posix } = require("node:path");
const commands = require("./bundled_commands.json");

const root = join(__dirname, "../..");
/** As deep as cli/shared/self.ts, which finds the root from its own URL. npm removes the folder when it upgrades. */
const folder = join(__dirname, "bundle");
const entry = join(folder, "main.js");

/**
 * Returns the bundle's main file, after building it if necessary. It is `null` if the source must run instead, and
 * `error` says why if a build has failed.
 */
exports.findBundle = async function (importMap) {
  // A linked checkout changes, so its bundle would become stale.
  if (basename(join(root, "../..")) !== "node_modules") return { bundle: null };
  try {
    if (!fs.existsSync(entry)) await build(require(importMap).imports);
  } catch (error) {
    // The installation may be read-only or lack esbuild, or another process may finish first.
    if (!fs.existsSync(entry)) return { bundle: null, error };
  }
  return { bundle: entry };
};

async function build(imports) {
  const outdir = `${folder}.${process.pid}`;
  // A read-only installation gets here at every start, and should not pay for loading esbuild.
  fs.accessSync(__dirname, fs.constants.W_OK);
  const esbuild = require("esbuild");
  const setup = ({ onResolve }) => {
    onResolve({ filter: /^(@std\/|npm:)/ }, ({ path }) => ({ path: join(__dirname, imports[path]) }));
    // The other commands would split the shared code into more files.
    onResolve({ filter: /^\.\// }, ({ path, importer, kind }) => {
      const isCommand = kind === "dynamic-import" && importer === join(root, "src/cli/commands.ts");
      if (!isCommand || commands.includes(basename(path, ".ts"))) return;
      return { path: posix.join("../../cli", path), external: true };
    });
  };
  fs.mkdirSync(outdir);
  try {
    await esbuild.build({
      absWorkingDir: root,
      entryPoints: ["./main.ts"],
      outdir,
      bundle: true,
      // A single file would load the `node:` modules of all commands at every start.
      splitting: true,
      format: "esm",
      platform: "node",
      // Ignores the tsconfig.json of a surrounding project.
      tsconfigRaw: {},
      logLevel: "silent",
      plugins: [{ name: "paxos", setup }],
    });
    fs.renameSync(outdir, folder);
  } finally {
    fs.rmSync(outdir, { recursive: true, force: true });
    await esbuild.stop();
  }
}
