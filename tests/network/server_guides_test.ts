// Runs the commands of the guide "Deploy". The scripts in server_host set up the hosts.
import { fromFileUrl } from "../../src/system/platform/paths.ts";
import { assert, assertEquals, assertMatch } from "../assert.ts";
import { longTest } from "../permissions.ts";
import { expectedOutput } from "../support/doc_steps.ts";
import { blocksOf, read } from "../support/documents.ts";
import { HANG_MS } from "../support/until.ts";
import { Hosts, NAMESPACES, runOrThrow } from "./hosts.ts";

const CHECKOUT = fromFileUrl(new URL("../../", import.meta.url));
const NODES = [["A", "10.77.0.1"], ["B", "10.77.0.2"], ["C", "10.77.0.3"]] as const;
const ADDRESSES = NODES.map((node) => node.join("=")).join(" ");
const NEEDS = [NAMESPACES, "sudo", "openssl", "curl", "ps"];
const END_OF_BLOCK = "--- end of block ---";

/** Ends the script at the first command that fails, unless the comment on its line says that it should. */
const STOP_ON_FAILURE = `set -uo pipefail
trap 'sed -n "$LINENO p" "$0" | grep -q "# not chosen" || { echo "failed: $BASH_COMMAND"; exit 1; }' ERR`;

/** Runs a Bash script on the user's computer. The output includes standard error. */
type Shell = (script: string) => Promise<{ code: number; output: string }>;

/** Boots the hosts of the nodes, and a fourth as the user's computer. Each mounts its own files on `directory`. */
async function boot(hosts: Hosts, directory: string): Promise<Shell> {
  const { npmCache } = JSON.parse(await runOrThrow(Deno.execPath(), "info", "--json", "--no-config"));
  const start = async (host: number, ...namespaces: string[]) => {
    const script = [`${CHECKOUT}/tests/network/server_host/boot.sh`, directory, CHECKOUT, Deno.execPath(), npmCache];
    const init = hosts.spawn(host, "unshare", "--mount", "--uts", ...namespaces, "sh", ...script);
    await init.waitForLine(/./);
    assertEquals(init.lines, ["ready"]);
    return init.child.pid;
  };
  const pids: string[] = [];
  for (const [index, [, address]] of NODES.entries()) {
    pids.push(`${address}=${await start(index + 1, "--pid", "--mount-proc", "--kill-child")}`);
  }
  // The computer stays in this PID namespace, because only a parent namespace may enter those of the hosts.
  const computer = await start(4);
  return async (script) => {
    Deno.writeTextFileSync(`/proc/${computer}/root/run/script`, `export HOSTS="${pids.join(" ")}"\n${script}`);
    Deno.chmodSync(`/proc/${computer}/root/run/script`, 0o644);
    const login = ["runuser", "--login", "tester", "--command", `timeout ${HANG_MS / 1000} bash /run/script 2>&1`];
    const { code, stdout, stderr } = await hosts.run(4, "nsenter", `--target=${computer}`, "-m", "-u", ...login);
    return { code, output: stdout + stderr };
  };
}

/** Matches the lines that a block's comments show, in order. Unlike in other documents, numbers must be equal. */
function shownBy(block: string): RegExp {
  const lines = block.split("\n").flatMap(expectedOutput)
    .map((line) => `^${line.split("...").map(RegExp.escape).join(".*")}$`);
  return new RegExp(lines.join("[^]*"), "m");
}

/** Runs the blocks in one shell on the user's computer, and checks their output and the nodes' processes. */
async function follow(blocks: readonly string[]): Promise<void> {
  using cleanup = new DisposableStack();
  const directory = cleanup.adopt(Deno.makeTempDirSync({ prefix: "paxos-guide-" }), Deno.removeSync);
  await using hosts = await Hosts.create(4);
  const shell = await boot(hosts, directory);

  const script = [STOP_ON_FAILURE, ...blocks.map((block) => `${block}\necho '${END_OF_BLOCK}'`)];
  const { code, output } = await shell(script.join("\n"));
  const logs = await shell(NODES.map(([, address]) => `ssh ${address} cat /var/log/paxos.log`).join("\n"));
  assert(code === 0, `the commands exited with code ${code}:\n${output}\nThe nodes' logs:\n${logs.output}`);
  const outputs = output.split(END_OF_BLOCK);
  for (const [index, block] of blocks.entries()) assertMatch(outputs[index]!, shownBy(block));

  for (const [name, address] of NODES) {
    const { output: processes } = await shell(`ssh ${address} ps -ww -C deno -o user=,args=`);
    assertMatch(processes, new RegExp(`^paxos .* serve ${name} .*\n$`));
  }
}

longTest("the commands of the guide to deploying set up three hosts, and print what it shows", async () => {
  const [addresses, ...blocks] = blocksOf(read("src/docs/guides/deploy.md"), "sh");
  assertMatch(addresses!, /^A=[\d.]+ B=[\d.]+ C=[\d.]+\n$/);
  await follow([ADDRESSES, ...blocks]);
}, { needs: NEEDS });
