import { MessageSecurity, PLAIN } from "../../../src/system/security/message_security.ts";
import { STALE_CLIENT_TTL_MS, StaleKeyClients } from "../../../src/system/security/stale_key_clients.ts";
import { assertEquals } from "../../assert.ts";
import { ring, signedProtectionOf } from "./secrets.ts";

Deno.test("a host is reported until all its stale clients use the primary secret, are locked out or expire", async () => {
  const old = new Uint8Array(32).fill(1);
  const next = new Uint8Array(32).fill(2);
  const security = await MessageSecurity.create("A", old);
  const { protection: oldProtection, fingerprints: [fingerprint] } = security;
  security.use(ring(next, old, null));
  let nowMs = 0;
  const clients = new StaleKeyClients(security, () => nowMs);
  const receive = (hostname: string, port: number, protection: string) =>
    clients.heard({ transport: "udp", hostname, port }, protection);
  const hosts = () => clients.report().map(({ host }) => host);
  for (const port of [1, 2, 3]) receive("old", port, oldProtection);
  receive("old", 1, security.protection);
  nowMs = 5;
  assertEquals(clients.report(), [{ host: "old", fingerprint: fingerprint!, signs: false, heardMs: 5 }]);
  for (const port of [2, 3]) receive("old", port, security.protection);
  receive("plain", 1, PLAIN);
  receive("signing", 1, signedProtectionOf(security));
  assertEquals(hosts(), ["signing", "plain"]);
  security.use(ring(next));
  assertEquals(hosts(), ["signing"]);
  nowMs += STALE_CLIENT_TTL_MS + 1;
  assertEquals(hosts(), []);
});
