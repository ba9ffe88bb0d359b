// `paxos watch` with a command, and with a closed output pipe.
import { selfCommand } from "../../src/cli/shared/self.ts";
import { PaxosClient, type WatchOptions } from "../../src/client/client.ts";
import { join } from "../../src/system/platform/paths.ts";
import { assertEquals } from "../assert.ts";
import { longTest, systemTest } from "../permissions.ts";
import { Servers } from "../support/servers.ts";
import { until } from "../support/until.ts";
import { FakeTerminal, paxos } from "./fake_terminal.ts";

async function bootstrap(): Promise<{ servers: Servers; config: string }> {
  const servers = new Servers();
  await Promise.all(["A", "B", "C"].map((name) => servers.start(name)));
  await servers.admitted("A", "B", "C");
  const config = join(servers.directory, "paxos.json");
  Deno.writeTextFileSync(config, JSON.stringify({ cluster: servers.cluster, nodes: servers.nodes }));
  return { servers, config };
}

systemTest("watch runs a command for the newest value, one run at a time, until it fails", async () => {
  const { servers, config } = await bootstrap();
  await using _ = servers;
  const client = await servers.client();
  const file = join(servers.directory, "runs");
  const lines = () => Deno.readTextFileSync(file).split("\n").slice(0, -1);
  const set = async (value: string | null) => {
    const outcome = await client.propose(value, { key: "mode" });
    return outcome.outcome === "chosen" ? outcome.instanceNumber : -1;
  };
  const untilRuns = (count: number) =>
    until(`the command has run ${count} times`, lines, { holds: ({ length }) => length >= count });
  Deno.writeTextFileSync(file, "");
  const gate = join(servers.directory, "gate");
  // The second run blocks, so that changes accumulate.
  const script = `value=$(cat); echo "$PAXOS_KEY $PAXOS_INSTANCE $value$PAXOS_DELETED" >> "${file}"
    while [ "$value" = slow ] && [ ! -e "${gate}" ]; do sleep 0.02; done; [ "$value" != end ] || exit 7`;
  // The node that the command watches may learn of a write later than the writer does.
  const sawDeletion = Promise.withResolvers<void>();
  const { watch } = PaxosClient.prototype;
  using undo = new DisposableStack();
  undo.defer(() => void (PaxosClient.prototype.watch = watch));
  PaxosClient.prototype.watch = async function* (this: PaxosClient, options: WatchOptions) {
    for await (const event of watch.call(this, options)) {
      yield event;
      if (event.kind === "update" && event.value === null) sawDeletion.resolve();
    }
  } as typeof watch;
  const first = await set("first");
  const watching = paxos(["watch", "--key", "mode", "--config", config, "--", "sh", "-c", script]);
  await untilRuns(1);
  const slow = await set("slow");
  await untilRuns(2);
  for (const value of ["a", "b", "c"]) await set(value);
  const deleted = await set(null);
  await sawDeletion.promise;
  Deno.writeTextFileSync(gate, "");
  await untilRuns(3);
  const end = await set("end");
  assertEquals((await watching).code, 7);
  assertEquals(lines(), [`mode ${first} first`, `mode ${slow} slow`, `mode ${deleted} 1`, `mode ${end} end`]);
  const later = ["watch", "--key", "mode", "--config", config, "--from", String(end + 1), "--", "sh", "-c", "exit 8"];
  const idle = paxos(later, new FakeTerminal());
  await set("again");
  assertEquals((await idle).code, 8);
});

longTest("watch follows its configuration file to a new cluster at other addresses", async () => {
  const old = await bootstrap();
  const moved = await bootstrap();
  await using _ = moved.servers;
  const file = join(moved.servers.directory, "runs");
  const config = join(moved.servers.directory, "watcher.json");
  Deno.copyFileSync(old.config, config);
  Deno.writeTextFileSync(file, "");
  await (await old.servers.client()).propose("db-1");
  await (await moved.servers.client()).propose("db-2");
  const script = `cat >> "${file}"; ! grep -q db-2 "${file}"`;
  const watching = paxos(["watch", "--config", config, "--", "sh", "-c", script]);
  await until("the command runs", () => Deno.readTextFileSync(file));
  Deno.copyFileSync(moved.config, config);
  await old.servers[Symbol.asyncDispose]();
  assertEquals([(await watching).code, Deno.readTextFileSync(file)], [1, "db-1db-2"]);
});

systemTest("watch exits as soon as its output pipe closes, without waiting for a change", async () => {
  const { servers, config } = await bootstrap();
  await using _ = servers;
  await (await servers.client()).propose("hello");
  const { command, args } = selfCommand(["watch", "--from", "0", "--config", config], ["--allow-run"]);
  const shell = new Deno.Command("bash", { args: ["-c", '"$@" | head -1', "bash", command, ...args] });
  const { stdout } = await shell.output();
  assertEquals(new TextDecoder().decode(stdout).replace(/^\d+/, "N"), "N hello\n");
});
