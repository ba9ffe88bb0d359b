// Nodes of protocol version 1 read only signed messages. An attacker must not be able to use that to force a downgrade.
import { CipherNegotiation } from "../../../src/system/security/version_1_negotiation.ts";
import { isSigned, MessageSecurity } from "../../../src/system/security/message_security.ts";
import { decodeDatagram } from "../../../src/node/wire/datagram.ts";
import { assert, assertEquals } from "../../assert.ts";

const SECRET = new TextEncoder().encode("0123456789abcdef0123456789abcdef");
const HELLO = new TextEncoder().encode("hello");
const decode = (bytes: Uint8Array): string => new TextDecoder().decode(bytes);

/** Returns the payload as a version 1 node sees it; `null` if that node would drop the message. */
function readAsVersion1(bytes: Uint8Array): string | null {
  const [, text] = /^sealed \S+ [0-9a-f]{32} (.*)$/s.exec(decode(bytes)) ?? [];
  return text ?? null;
}

/** Sets up node A's negotiation with node B. */
async function setUp(signedMs?: number, allEncrypt?: () => boolean) {
  const clock = { ms: 0 };
  const negotiation = new CipherNegotiation(
    await MessageSecurity.create("A", SECRET),
    signedMs,
    allEncrypt,
    () => clock.ms,
  );
  const { protection, signedProtection } = negotiation.seal;
  const b = await MessageSecurity.create("B", SECRET);
  /** Returns the format of A's next message to B. */
  const format = (): string => {
    const { bytes, question } = negotiation.write("B", HELLO);
    const opened = b.open(question ?? bytes);
    assert(!("refused" in opened) && decode(opened.payload) === "hello");
    return question !== null ? "probe" : isSigned(opened.protection) ? "signed" : "encrypted";
  };
  /** Returns the request ID that a version 1 node echoes when it refuses the probe. */
  const probeId = (): string => {
    const decoded = decodeDatagram(readAsVersion1(negotiation.write("B", HELLO).question!)!);
    assert(decoded.kind === "bad");
    return decoded.requestId!;
  };
  return { negotiation, clock, protection, signedProtection, format, probeId };
}

Deno.test("a node is probed until it replies encrypted, and probes do not leak the message", async () => {
  const { negotiation, protection, format } = await setUp();
  assert(!decode(negotiation.write("B", HELLO).question!).includes("hello"));
  assertEquals([format(), format()], ["probe", "probe"]);
  negotiation.heard("B", protection);
  assertEquals(format(), "encrypted");
  negotiation.doubt("B");
  assertEquals(format(), "probe");
});

Deno.test("a node that refuses a probe gets signed messages until it encrypts or the downgrade expires", async () => {
  const { negotiation, clock, protection, format, probeId } = await setUp(10_000);
  assert(!negotiation.refused("B", "another"));
  assert(!negotiation.refused("C", probeId()));
  assertEquals(format(), "probe");
  assert(negotiation.refused("B", probeId()));
  assertEquals(format(), "signed");
  clock.ms += 10_000;
  assertEquals(format(), "probe", "it may have been upgraded");
  assert(negotiation.refused("B", probeId()));
  negotiation.heard("B", protection);
  assertEquals(format(), "encrypted");
});

Deno.test("replaying a node's pre-upgrade messages does not cause a downgrade", async () => {
  const { negotiation, protection, signedProtection, format, probeId } = await setUp();
  const id = probeId();
  assert(negotiation.refused("B", id));
  negotiation.heard("B", protection);
  negotiation.heard("B", signedProtection);
  assertEquals([negotiation.refused("B", id), format()], [false, "probe"]);
  assert(probeId() !== id);
});

Deno.test("probes and signed messages stop once the protocol version guarantees encryption", async () => {
  let allEncrypt = false;
  const { negotiation, format, probeId } = await setUp(Infinity, () => allEncrypt);
  assert(negotiation.refused("B", probeId()));
  assertEquals(format(), "signed");
  allEncrypt = true;
  assertEquals(format(), "encrypted");
});

Deno.test("a sealed-only secret file prevents a downgrade for version 1 nodes", async () => {
  const { negotiation, format, probeId } = await setUp();
  assert(negotiation.refused("B", probeId()));
  negotiation.seal.use({ ring: [SECRET], allowsSigned: false });
  assertEquals(format(), "probe");
});
