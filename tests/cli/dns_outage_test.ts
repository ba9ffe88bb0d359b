// Commands that start while DNS is down, as at boot.
import type { Connection } from "../../src/cli/shared/command.ts";
import { withLongRunningClient } from "../../src/cli/shared/outages.ts";
import { platform } from "../../src/system/platform/platform.ts";
import { assertEquals, assertMatch } from "../assert.ts";
import { systemTest } from "../permissions.ts";
import { read } from "../support/documents.ts";
import { Servers } from "../support/servers.ts";
import { until } from "../support/until.ts";
import { type CommandResult, FakeTerminal, paxos } from "./fake_terminal.ts";

/** Stands in for the resolver until it is disposed. Lookups fail with `code`, or give loopback if that is `null`. */
class FakeDns implements Disposable {
  constructor(public code: string | null) {
    platform.lookUpHost = () =>
      this.code === null
        ? Promise.resolve(["127.0.0.1"])
        : Promise.reject(Object.assign(new Error(this.code), { code: this.code }));
  }

  [Symbol.dispose](): void {
    delete platform.lookUpHost;
  }
}

systemTest("commands that run until they are stopped wait for DNS, and the others exit with code 2", async () => {
  await using servers = new Servers("test", undefined, 2);
  await Promise.all(["A", "B"].map((name) => servers.start(name)));
  await servers.admitted("A", "B");
  await (await servers.client()).propose("on", { key: "flag" });
  const nodes = Object.entries(servers.nodes).map(([name, { port }]) => `${name}=${name}.test:${port}`);
  const newTerminal = () => new FakeTerminal(undefined, { PAXOS_NODES: nodes.join(), PAXOS_CLUSTER: "test" });
  const assertFails = async (ended: Promise<CommandResult>) => {
    const { code, noted } = await ended;
    assertEquals(code, 2);
    assertMatch(noted.at(-1)!, /Cannot find the address/);
  };
  const startWaiting = async (line: string) => {
    const terminal = newTerminal();
    const ended = paxos(line.split(" "), terminal);
    await until(`${line} waits`, () => terminal.noted.some((note) => note.startsWith("still waiting")));
    return { ended };
  };

  using dns = new FakeDns("EAI_AGAIN");
  const elect = await startWaiting("elect me --key web -- false");
  const limited = [
    "kv get flag",
    "elect me --key web --wait 1h -- false",
    "elect me --key job --once 1h -- false",
    "kv watch flag --max-outage 1",
  ];
  await Promise.all(limited.map((line) => assertFails(paxos(line.split(" "), newTerminal()))));

  const stop = new AbortController();
  const stopped = withLongRunningClient(newTerminal(), {} as Connection, () => Promise.resolve(9), {
    signal: stop.signal,
  });
  stop.abort();
  assertEquals(await stopped, 0);

  // An elect that has reached its cluster would keep its signal listeners, so this one ends on a wrong name.
  dns.code = "ENOTFOUND";
  await assertFails(elect.ended);

  dns.code = "EAI_AGAIN";
  const watches = await Promise.all(["watch --key flag -- false", "kv watch flag -- false"].map(startWaiting));
  dns.code = null;
  for (const { ended } of watches) assertEquals((await ended).code, 1, "the exit code of false");
});

systemTest("the systemd units in the manual have no limit on restarts", () => {
  for (const guide of ["deploy", "elect"]) {
    assertMatch(read(`src/docs/guides/${guide}.md`).text, /^\[Unit\][^[]*^StartLimitIntervalSec=0$/m);
  }
});
