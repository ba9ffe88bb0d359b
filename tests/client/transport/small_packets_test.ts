import { routerOf } from "../../../src/client/routing/router.ts";
import { PACKET_BYTES } from "../../../src/node/flow/link.ts";
import { assert, assertEquals } from "../../assert.ts";
import { systemTest } from "../../permissions.ts";
import { Servers } from "../../support/servers.ts";

systemTest("small calls need no answer that exceeds a packet, even if the status is long", async () => {
  await using servers = new Servers();
  const answers: string[] = [];
  const sent = (_to: string, message: object) => void ("result" in message && answers.push(JSON.stringify(message)));
  const log = { showsMessages: true, sent, received: () => {}, event: () => {} };
  for (const name of "ABC") await servers.start(name, { log });
  await servers.admitted("A", "B", "C");
  const client = await servers.client();
  await client.propose("x".repeat(2000));
  assertEquals((await client.kv.put("flag", "on", { ttlMs: 60_000 })).outcome, "chosen");
  assertEquals((await client.kv.get("flag")).outcome, "value");
  assertEquals((await client.quota()).outcome, "value");
  await (await client.acquire("job")).release();
  assert(await routerOf(client).tracker.survey());
  assertEquals(answers.filter(({ length }) => length > PACKET_BYTES), []);
  await client.status("A");
  assert(answers.some(({ length }) => length > PACKET_BYTES), "the full status is unchanged");
});
