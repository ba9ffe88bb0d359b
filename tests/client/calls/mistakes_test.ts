// The kinds and reasons of calls that fail through the caller's own doing.
import { CallError, type PaxosClient } from "../../../src/client/client.ts";
import { assertEquals, assertRejects, assertStringIncludes, assertThrows } from "../../assert.ts";
import { Bank } from "../batching/bank.ts";
import { settled } from "../outcomes.ts";
import { CHOSEN, silent, VirtualNetwork, withSessions } from "../virtual.ts";

const INVALID_TIMEOUTS = [Infinity, NaN, "5s", 86_400_001] as number[];

const OUTCOME_CALLS: ((client: PaxosClient, options: { timeoutMs: number }) => Promise<object>)[] = [
  (client, options) => client.propose("x", options),
  (client, options) => client.get(options),
  (client, options) => client.update(() => "x", options),
  (client, options) => client.kv.put("k", "x", options),
  (client, options) => client.kv.get("k", options),
  (client, options) => client.kv.list("", options),
  (client, options) => client.kv.delete("k", { ...options, prefix: true, atomic: false }),
  (client, options) => client.kv.leases(options),
  (client, options) => client.quota(options),
  (client, options) => client.setQuota(1e6, options),
  (client, options) => client.remove("A", options),
];

Deno.test("an invalid timeout is blamed on the option at once, even if no node answers", async () => {
  using network = new VirtualNetwork({ A: silent });
  using client = await network.client();
  const bank = client.connect(Bank);
  for (const timeoutMs of INVALID_TIMEOUTS) {
    assertThrows(() => client.connect(Bank, { timeoutMs }), TypeError, "timeoutMs is invalid");
    for (const call of [() => bank.do("close", "a", { timeoutMs }), () => bank.ask("balance", "a", { timeoutMs })]) {
      assertEquals((await assertRejects(call, CallError, "timeoutMs is invalid")).kind, "argument");
    }
    for (const call of OUTCOME_CALLS) {
      const { cause, reason } = Object(await network.run(call(client, { timeoutMs })));
      assertEquals([cause, /timeoutMs is invalid/.test(reason)], ["refused", true], `${timeoutMs} ${call}: ${reason}`);
    }
  }
  await assertRejects(() => bank.ask("all", undefined, { timeoutMs: null! }), CallError, "timeoutMs is invalid");
  assertEquals(network.nowMs, 0);
});

Deno.test("a write without any time left is not sent, and says so", async () => {
  let proposals = 0;
  using network = new VirtualNetwork({ A: withSessions(() => (proposals++, CHOSEN)) });
  using client = await network.client();
  const bank = client.connect(Bank);
  await network.run(bank.do("close", "a"));
  for (const timeoutMs of [0, -1]) {
    const error = await network.run(assertRejects(() => bank.do("close", "a", { timeoutMs }), CallError));
    assertEquals([error.kind, /no time left/.test(error.cause!.reason)], ["unavailable", true]);
    const writes = [client.propose("x", { timeoutMs }), client.kv.put("k", "x", { timeoutMs })];
    for (const { outcome } of await network.run(Promise.all(writes))) assertEquals(outcome, "not_chosen");
  }
  assertEquals(proposals, 1);
});

Deno.test("the error of a call after close names that cause, and advises no retry", async () => {
  using network = new VirtualNetwork({ A: silent });
  const client = await network.client();
  const bank = client.connect(Bank);
  client.close();
  for (const [name, call] of Object.entries({ close: () => bank.do("close", "a"), all: () => bank.ask("all") })) {
    const { kind, message } = await network.run(assertRejects(call, CallError));
    assertEquals([kind, message], ["unavailable", `the call "${name}" is unavailable, because its client is closed`]);
  }
});

Deno.test("a closed client says so, and leaves only the writes that it has sent unknown", async () => {
  let isSilent = false;
  using network = new VirtualNetwork({ A: withSessions(() => isSilent ? null : CHOSEN) });
  const client = await network.client();
  const bank = client.connect(Bank, { timeoutMs: 30_000 });
  await network.run(bank.do("close", "a"));
  isSilent = true;
  const [sent, ...unsent] = [bank.do("close", "a"), bank.do("close", "b"), bank.ask("all"), bank.ask("all")].map(
    settled,
  );
  client.close();
  const late = OUTCOME_CALLS.map((call) => call(client, { timeoutMs: 30_000 }));
  const { outcome, reason } = await network.run(sent!);
  assertEquals([outcome, /closed/.test(reason!)], ["unknown", true]);
  for (const { outcome, reason } of await network.run(Promise.all([...unsent, ...late])) as Record<string, string>[]) {
    assertStringIncludes("refused not_chosen", outcome!);
    assertStringIncludes(reason!, "the client is closed");
  }
});
