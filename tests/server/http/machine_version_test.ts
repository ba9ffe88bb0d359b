// The header `Machine-Version`, and the rights that bound calls need.
import { PaxosClient } from "../../../src/client/client.ts";
import { assertEquals, assertStringIncludes } from "../../assert.ts";
import { StrictWallet2, Wallet1, Wallet3 } from "../../machine/deploys/wallets.ts";
import { systemTest } from "../../permissions.ts";
import { TestTokens } from "./access.ts";
import { HttpCluster } from "./service.ts";

const TOKENS = {
  root: { write: [""] },
  payer: { write: ["_machine/commands/pay/"], read: ["_machine/queries/balance/"] },
  visitor: { write: ["_machine/commands/visit/"], read: ["_machine/queries/visitors/"] },
  caller: { write: ["_machine/commands/"], read: ["_machine/queries/"] },
};

async function start(Machine: typeof Wallet3 | typeof StrictWallet2) {
  const http = await HttpCluster.start({ size: 2, createMachine: () => new Machine(), tokens: new TestTokens(TOKENS) });
  const ask = async (token: string, line: string, version?: string, headers = {}) => {
    const [method, path, body] = line.split(" ");
    const [status, , text] = await http.ask(method!, path!, {
      authorization: `Bearer ${token}`,
      ...(version !== undefined && { "machine-version": version }),
      ...(body !== undefined && { body }),
      ...headers,
    });
    return { status, text: text.trim() };
  };
  return Object.assign(http, { as: ask });
}

systemTest("Machine-Version binds commands and queries, but not built-in calls", async () => {
  await using http = await start(Wallet3);
  const once = { "idempotency-key": "k" };
  assertEquals(JSON.parse((await http.as("payer", "POST /commands/pay 2", "1", once)).text).answer, 2);
  const repeat = await http.as("payer", "POST /commands/pay 2", "2", once);
  assertEquals(repeat.status, 422);
  assertEquals(JSON.parse(repeat.text).kind, "argument");
  assertEquals((await http.as("payer", "GET /queries/balance", "1")).text, "2");
  assertEquals((await http.as("payer", "GET /queries/balance?after=", "2")).text, "200");
  assertEquals((await http.as("root", "GET /queries/total")).text, '{"cents":200}');
  assertEquals((await http.as("root", "GET /queries/.timers", "1")).status, 200);
  assertEquals((await http.as("", "GET /serving")).status, 200);
  for (const version of ["", "0", "01", "-1", "1.0", "1-3", "1, 2", "v1", "9".repeat(16)]) {
    assertEquals((await http.as("root", "POST /commands/visit", version)).status, 400, version);
    assertEquals((await http.as("root", "GET /queries/visitors", version)).status, 400, version);
  }
  using client = await PaxosClient.open({ urls: [http.url("")], token: "payer" });
  assertEquals(await client.connect(Wallet1).do("pay", 1), 3);
  assertEquals(await client.connect(Wallet1).ask("balance"), 3);
});

systemTest("a request from a version without a conversion fails with the kind unavailable", async () => {
  await using http = await start(StrictWallet2);
  for (const line of ["POST /commands/pay 1", "GET /queries/balance"]) {
    const { status, text } = await http.as("root", line, "1");
    assertEquals(status, 409);
    assertEquals(JSON.parse(text).kind, "unavailable");
    assertStringIncludes(text, "version 2 has no conversion");
  }
});

systemTest("stating a version, as a header or a suffix, gives a token no access to other calls", async () => {
  await using http = await start(Wallet3);
  let sessions = 0;
  const rpc = (request: object) => `POST /rpc ${JSON.stringify({ ...request, requestId: "1", timeoutMs: 5000 })}`;
  const read = (key: string) => rpc({ operation: "get", key, local: false });
  const write = (value: string) => rpc({ operation: "propose", update: { value, session: [1, `s${sessions++}`, 1] } });
  assertEquals((await http.as("visitor", write('["visit"]@1-3'))).status, 200);
  assertEquals(JSON.parse((await http.as("visitor", read('["visitors"]@1'))).text).response.value, "1");
  const denied = {
    visitor: [
      "POST /commands/pay 1",
      "GET /queries/balance",
      write('["pay",1]@1'),
      write('[["visit"],["pay",1]]@1'),
      write('["pay",1]@1@1'),
      read('["balance"]@1'),
    ],
    payer: [write('["deposit",{"cents":1}]@3'), read('["total"]@3')],
    caller: [
      "GET /queries/.timers",
      'POST /commands/.timers.cancel {"state":"all"}',
      write('[".timers.cancel",{"state":"all"}]@3'),
      write('[".repair",{"key":"_machine/visits/#a0","value":null}]@1'),
      read('[".timers"]@3'),
    ],
  };
  for (const [token, lines] of Object.entries(denied)) {
    for (const line of lines) assertEquals((await http.as(token, line, "1")).status, 403, `${token}: ${line}`);
  }
  // These pass for the machine's own calls, so they must not run as built-in ones.
  for (
    const call of [
      '[".timers.cancel",{"state":"all"}]@3@3',
      '[".takeOver",null]@3',
      '[".takeOver",null]',
    ]
  ) {
    assertEquals(JSON.parse((await http.as("caller", write(call))).text).response.outcome, "not_chosen", call);
  }
  assertEquals((await http.as("root", "GET /queries/balance", "1")).text, "0");
});
