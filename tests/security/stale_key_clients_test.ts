import { MessageSecurity, PLAIN } from "../../src/security/message_security.ts";
import { StaleKeyClients, STRAGGLER_MS } from "../../src/security/stale_key_clients.ts";
import { assertEquals } from "../assert.ts";

Deno.test("a machine is reported until each of its clients seals with the first secret, is cut off, or is long gone", async () => {
  const [old, next] = [new Uint8Array(32).fill(1), new Uint8Array(32).fill(2)];
  const seal = await MessageSecurity.create("A", old);
  const { manner: oldManner, fingerprints: [fingerprint] } = seal;
  seal.use({ ring: [next, old, null], allowsSigned: true });
  let nowMs = 0;
  const stragglers = new StaleKeyClients(seal, () => nowMs);
  const hear = (hostname: string, port: number, manner: string) =>
    stragglers.heard({ transport: "udp", hostname, port }, manner);
  const hosts = () => stragglers.report().map(({ host }) => host);
  for (const port of [1, 2, 3]) hear("old", port, oldManner);
  hear("old", 1, seal.manner);
  nowMs = 5;
  assertEquals(stragglers.report(), [{ host: "old", fingerprint: fingerprint!, signs: false, heardMs: 5 }]);
  for (const port of [2, 3]) hear("old", port, seal.manner);
  hear("plain", 1, PLAIN);
  hear("signing", 1, seal.signedManner);
  assertEquals(hosts(), ["signing", "plain"]);
  seal.use({ ring: [next], allowsSigned: true });
  assertEquals(hosts(), ["signing"]);
  nowMs += STRAGGLER_MS + 1;
  assertEquals(hosts(), []);
});
