#!/usr/bin/env node
// The npm launcher. Runs main.ts or its bundle with the Deno that npm installed, using the flags from its shebang line.
"use strict";
const fs = require("node:fs");
const { dirname, join, relative, resolve } = require("node:path");
const { findBundle } = require("./bundle.cjs");
const bundledCommands = require("./bundled_commands.json");

const root = join(__dirname, "../..");
const { engines } = require(join(root, "package.json"));
const minimumNode = engines.node.replace(">=", "");
if (Number.parseInt(process.versions.node) < Number.parseInt(minimumNode)) {
  fail(`paxos needs Node.js ${minimumNode} or later, and this is ${process.versions.node}. Install a later one.`);
}

// Deno would look for a newer release every day and advise `deno upgrade`, but this copy belongs to npm.
process.env.DENO_NO_UPDATE_CHECK ??= "1";

const deno = findDeno();
const [, flags] = /^#!.* deno (run .*)$/m.exec(fs.readFileSync(join(root, "main.ts"), "utf8"));
// npm installs the libraries in the folder of a global package, and beside a local one.
const map = fs.existsSync(join(root, "node_modules/deno-std")) ? "global_import_map.json" : "local_import_map.json";
const importMap = join(__dirname, map);
const start = [deno, ...flags.split(" "), "--no-config", `--import-map=${importMap}`];
const main = join(root, "main.ts");

findBundle(importMap).then(({ bundle, error }) => {
  const full = [...start, main];
  // Deno checks whether each import is in an npm package. Only `--node` files need that.
  const short = [...bundle === null ? start : start.map(tuneForStart), "--no-npm", bundle ?? main];
  const isSetUp = process.platform !== "win32" && bypassNode(process.argv[1], shellScript(short, full));
  if (isSetUp && error) {
    const [reason] = (error.errors?.[0]?.text ?? error.message).split("\n");
    console.error(`warning: commands will start slowly, because bundling them failed: ${reason}.`);
    console.error("To try again, remove paxos, and install it with its optional dependencies.");
  }
  const args = process.argv.slice(2);
  run(keepNohup([...bundledCommands.includes(args[0]) ? short : full, ...args]));
});

/**
 * Deno caches a module's bytecode before running it, so lazily compiled functions would be compiled at every start. A
 * young generation that starts large saves garbage collections.
 */
function tuneForStart(flag) {
  return flag.startsWith("--v8-flags=") ? `${flag},--no-lazy,--min-semi-space-size=4` : flag;
}

function fail(message) {
  console.error(`error: ${message}`);
  process.exit(2);
}

function findDeno() {
  try {
    return require("deno/install_api.cjs").runInstall();
  } catch (error) {
    const [reason] = error.message.split("\n");
    return fail(`paxos runs on Deno, and npm has not installed it: ${reason}. Remove paxos, and install it again.`);
  }
}

/**
 * Node.js takes longer to start than paxos, so the first run points npm's symlink to a shell script that executes Deno
 * directly. This needs write access to the installation. Returns whether it has done so.
 */
function bypassNode(link, text) {
  const script = join(__dirname, "paxos.sh");
  try {
    const folder = fs.realpathSync(dirname(link));
    if (resolve(folder, fs.readlinkSync(link)) !== __filename) return false;
    const newScript = `${script}.${process.pid}`;
    const newLink = `${link}.${process.pid}`;
    fs.writeFileSync(newScript, text, { mode: 0o755 });
    fs.renameSync(newScript, script);
    fs.symlinkSync(relative(folder, script), newLink);
    fs.renameSync(newLink, link);
    return true;
  } catch {
    // The next start goes through Node.js again.
    return false;
  }
}

function shellScript(short, full) {
  const quoted = (word) => `'${word.replaceAll("'", `'\\''`)}'`;
  const exec = (command) => `exec ${command.map(quoted).join(" ")} "$@"`;
  const cases = `${bundledCommands.join(" | ")}) ${exec(short)} ;;`;
  return `#!/bin/sh\nexport DENO_NO_UPDATE_CHECK="\${DENO_NO_UPDATE_CHECK-1}"\ncase "$1" in ${cases} esac\n${
    exec(full)
  }\n`;
}

/** Node.js resets the disposition that `nohup` sets. Without a terminal, assume that it was set. */
function keepNohup(command) {
  const { isatty } = require("node:tty");
  const mayBeNohup = process.platform !== "win32" && !isatty(1) && !isatty(2) && fs.existsSync("/bin/sh");
  return mayBeNohup ? ["/bin/sh", "-c", 'trap "" HUP; exec "$@"', "sh", ...command] : command;
}

function run([program, ...args]) {
  // Windows has no execve.
  if (process.platform !== "win32") process.execve(program, [program, ...args], process.env);
  const child = require("node:child_process").spawn(program, args, { stdio: "inherit" });
  child.on("error", ({ message }) => fail(`cannot start Deno: ${message}`));
  for (const signal of ["SIGINT", "SIGTERM", "SIGHUP"]) {
    // A terminal sends Ctrl+C to the child too, and a second SIGINT would force it to exit.
    process.on(signal, () => signal === "SIGINT" && process.stdin.isTTY || child.kill(signal));
  }
  child.on("exit", (code, signal) => process.exit(code ?? 128 + require("node:os").constants.signals[signal]));
}
