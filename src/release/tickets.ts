// `deno task tickets [DIRECTORY]`: makes a Node.js project of the ticket shop, and runs it. The project is a copy, so
// that its packages and state stay out of src.
import { fromFileUrl } from "../system/platform/paths.ts";
import { buildPackages, PACKAGES } from "./packages.ts";

const EXAMPLE = fromFileUrl(new URL("../docs/examples/tickets", import.meta.url));
const DEFAULT_DIRECTORY = fromFileUrl(new URL("../../dist/tickets", import.meta.url));

/** The file that the example's package.json depends on. */
const PACKAGE = "paxos-client.tgz";

/** Adds the files that the project lacks. Existing ones may have the user's changes. */
function createProject(directory: string): void {
  const present = new Set(Array.from(Deno.readDirSync(directory), ({ name }) => name));
  if (!present.has(PACKAGE)) {
    if (present.has("package.json")) fail(`${directory} holds another project: name a new directory.`);
    console.log("Building @paxos/client from the last commit.");
    buildPackages(directory);
    Deno.removeSync(`${directory}/${PACKAGES.program}`);
    Deno.renameSync(`${directory}/${PACKAGES.client}`, `${directory}/${PACKAGE}`);
  }
  for (const { name, isFile } of Deno.readDirSync(EXAMPLE)) {
    if (isFile && !present.has(name)) Deno.copyFileSync(`${EXAMPLE}/${name}`, `${directory}/${name}`);
  }
}

function hasRecentNodeJs(): boolean {
  try {
    const args = ["-e", "process.exit(parseInt(process.versions.node) >= 26 ? 0 : 1)"];
    return new Deno.Command("node", { args }).outputSync().success;
  } catch {
    return false;
  }
}

function fail(message: string, code = 1): never {
  console.error(message);
  Deno.exit(code);
}

const [startedIn = ".", target = DEFAULT_DIRECTORY, ...rest] = Deno.args;
if (target.startsWith("-") || rest.length > 0) fail("Usage: deno task tickets [DIRECTORY]", 2);
if (!hasRecentNodeJs()) fail("The ticket shop needs Node.js 26 or later: put it first on the PATH.");

// A task runs in the root of the checkout, so deno.json passes the directory in which it was started.
Deno.chdir(startedIn);
Deno.mkdirSync(target, { recursive: true });
const cwd = Deno.realPathSync(target);
createProject(cwd);
const install = new Deno.Command("npm", { args: ["install", "--no-audit", "--no-fund"], cwd, stdin: "null" }).spawn();
if (!(await install.status).success) fail(`npm install failed in ${cwd}.`);

console.log(`The shop runs from ${cwd}. Edit the files there, or delete that directory to start again.`);
const shop = new Deno.Command("node", { args: ["start.ts"], cwd }).spawn();
for (const signal of ["SIGINT", "SIGTERM"] as const) Deno.addSignalListener(signal, () => shop.kill("SIGTERM"));
Deno.exit((await shop.status).code);
