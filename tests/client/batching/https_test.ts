import { assert, assertEquals } from "../../assert.ts";
import { Bank, requestSizes } from "./bank.ts";
import { batchCommand } from "../../../src/machine/run/call.ts";
import { COMMAND_FIELDS } from "../../../src/client/calls/writes.ts";
import { HttpCluster } from "../../server/http/service.ts";
import { PaxosClient } from "../../../src/client/client.ts";
import { routerOf } from "../../../src/client/routing/router.ts";
import { settled } from "../outcomes.ts";
import { systemTest } from "../../permissions.ts";
import { TestTokens } from "../../server/http/access.ts";
import { until } from "../../support/until.ts";

systemTest("over HTTP, each call of a turn needs its own right", async () => {
  const tokens = new TestTokens({
    teller: { write: ["_machine/commands/add/"], read: ["_machine/queries/balance/"] },
    root: { write: [""] },
  });
  await using http = await HttpCluster.start({ size: 2, createMachine: () => new Bank(), tokens });
  using client = await PaxosClient.open({ urls: [http.url("")], token: "teller" });
  const bank = client.connect(Bank);
  const sizes = requestSizes(client);
  const balances = () => ["a", "b", "c"].map((name) => bank.ask("balance", name));
  await until("queries are batched", async () => (await Promise.all(balances()), sizes.at(-1) === 3));
  const resultsOf = async (calls: Promise<unknown>[]) =>
    (await Promise.all(calls.map(settled))).map((one) => "denied" in one ? "denied" : one.answer);
  assertEquals(await resultsOf([...balances(), bank.ask("all")]), [0, 0, 0, "denied"]);
  assertEquals(await resultsOf([bank.do("add", ["a", 1]), bank.do("close", "a"), bank.do("add", ["b", 2])]), [
    1,
    "denied",
    2,
  ]);

  await bank.do("add", ["a", 1]);
  const { token } = bank;
  assertEquals(
    await resultsOf([bank.ask("balance", "a", { atLeast: token }), bank.ask("all", undefined, { atLeast: token })]),
    [2, "denied"],
  );

  // With `after`, a node would run the key and not the batch.
  const live = { operation: "get", local: true, timeoutMs: 1000, after: { ranAt: [0, 0], hash: 0 } };
  for (const key of ['["all"]', undefined]) {
    const question = { ...live, ...(key && { key }), batch: ['["balance","a"]'] } as never;
    const response = await routerOf(client).exchange.ask(routerOf(client).nodes.candidates()[0]!, question, 2000);
    assertEquals(response?.result, "refused");
  }

  // The access check would see only the name of the batch.
  using root = await PaxosClient.open({ urls: [http.url("")], token: "root" });
  assert(
    "denied" in await root.propose(batchCommand("a"), { [COMMAND_FIELDS]: { batch: [['["close","a"]']] } } as object),
  );
});
