// What commands say when the node that the user has named is down.
import { assertEquals } from "../assert.ts";
import { systemTest } from "../permissions.ts";
import { startStore } from "../support/store.ts";
import { FakeTerminal, paxos } from "./fake_terminal.ts";

systemTest("a command that times out at a silent node suggests those that answer", async () => {
  await using servers = await startStore();
  const suggestions = async (line: string) => {
    const terminal = new FakeTerminal(null, { PAXOS_CONFIG: `${servers.directory}/paxos.json` });
    const { code, noted } = await paxos([...line.split(" "), "--timeout", "1.5"], terminal);
    assertEquals(code, 3, line);
    return noted.flatMap((note) => /^node C does not answer: name (.*) instead/.exec(note)?.[1] ?? []);
  };
  const stopped = servers.running.get("C")!;
  stopped.stop();
  await stopped.finished;
  const lines = ["propose C x", "get C", "kv put k v --node C", "lease list --node C", "get C --json"];
  assertEquals(await Promise.all(lines.map(suggestions)), [["A or B"], ["A or B"], ["A or B"], ["A or B"], []]);
});
