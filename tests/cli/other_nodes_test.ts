// What commands say when the node that the user has named is down.
import { fromFileUrl } from "@std/path";
import { temporaryDirectory } from "../../src/system/storage/temporary_directory.ts";
import { assertEquals, assertMatch } from "../assert.ts";
import { NAMESPACES } from "../network/hosts.ts";
import { longTest, systemTest } from "../permissions.ts";
import { launcherCommand } from "../support/paxos_process.ts";
import { startStore } from "../support/store.ts";
import { FakeTerminal, paxos } from "./fake_terminal.ts";

systemTest("a command that times out at a silent node suggests those that answer, if they are a quorum", async () => {
  await using servers = await startStore();
  const suggestions = async (line: string) => {
    const terminal = new FakeTerminal(null, { PAXOS_CONFIG: `${servers.directory}/paxos.json` });
    const { code, noted } = await paxos([...line.split(" "), "--timeout", "1.5"], terminal);
    assertEquals(code, 3, line);
    return noted.flatMap((note) => /^node C does not answer: name (.*) instead/.exec(note)?.[1] ?? []);
  };
  const stop = async (name: string) => {
    const server = servers.running.get(name)!;
    server.stop();
    await server.finished;
  };
  await stop("C");
  const lines = ["propose C x", "get C", "kv put k v --node C", "lease list --node C", "get C --json"];
  assertEquals(await Promise.all(lines.map(suggestions)), [["A or B"], ["A or B"], ["A or B"], ["A or B"], []]);
  await stop("B");
  assertEquals(await suggestions("propose C y"), []);
});

longTest("status of a silent node blames a missing configuration only if no node answers", async () => {
  using directory = temporaryDirectory("paxos-status-");
  const paxos = launcherCommand();
  const script = `${paxos} status C >alone
    ${paxos} serve A --state-dir . >log &
    trap 'kill $!' EXIT
    for _ in $(seq 1200); do grep -q listens log && break; sleep 0.1; done
    ${paxos} status C >beside`;
  // The nodes of the built-in configuration have fixed ports, so they get a network of their own.
  const inNamespace = fromFileUrl(import.meta.resolve("../../.ci/loopback-only"));
  await new Deno.Command(inNamespace, { args: ["sh", "-c", script], cwd: directory.path }).output();
  assertMatch(Deno.readTextFileSync(`${directory.path}/alone`), /^no node answers: found no configuration/);
  assertMatch(Deno.readTextFileSync(`${directory.path}/beside`), /^NODE .*\nC /i);
}, { needs: [NAMESPACES] });
