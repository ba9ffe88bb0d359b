import { MessageSecurity, type Opened, PLAIN } from "../../../src/system/security/message_security.ts";
import type { Secrets } from "../../../src/system/security/secret.ts";
import { MIN_RELOAD_INTERVAL_MS, RELOAD_INTERVAL_MS, SecretFile } from "../../../src/system/security/secret_file.ts";
import { type Crypto, decodeEncryptedHeader, DecryptionKey } from "../../../src/system/security/encrypted.ts";
import { assert, assertEquals, assertNotEquals } from "../../assert.ts";
import { longTest } from "../../permissions.ts";
import { ring, signedProtectionOf } from "./secrets.ts";

const encode = (text: string): Uint8Array<ArrayBuffer> => new TextEncoder().encode(text);
const decode = (bytes: Uint8Array): string => new TextDecoder().decode(bytes);

const SECRET = encode("0123456789abcdef0123456789abcdef");
const NEXT = encode("f".repeat(32));

/** The recorded first datagram from a client with `SECRET` to A: a signed wrapper around the encrypted `{}`. */
const WRAPPED = "sealed @client 81c9f9ff6002fab4ef3c8c036efd01ec " +
  '{"sealed":"Y2hhY2hhIEBjbGllbnQg2cm7owk6VitKTMUoeX2Ufo1+ehcAAAAAAAAAABevZRWHDEbNAep1ln6N0HBE7A==",' +
  '"requests":[{"requestId":"966ad149-0a51-40c7-b3f3-e3417a2a2181"}]}';

function describe(opened: Opened): string {
  return "refused" in opened ? `refused: ${opened.refused}` : `${opened.sender}: ${decode(opened.payload)}`;
}

/** Returns every authenticated format: both ciphers, and signed. */
const protections = (
  seal: MessageSecurity,
): string[] => [seal.protection, seal.protection.replace("chacha", "aesgcm"), signedProtectionOf(seal)];

Deno.test("the signature is the first half of the HMAC-SHA256 of sender, receiver and payload", async () => {
  const a = await MessageSecurity.create("A", encode("k".repeat(32)));
  const key = await crypto.subtle.importKey("raw", encode("k".repeat(32)), { name: "HMAC", hash: "SHA-256" }, false, [
    "sign",
  ]);
  const tag = new Uint8Array(await crypto.subtle.sign("HMAC", key, encode("A B propose hello"))).toHex().slice(0, 32);
  assertEquals(decode(a.seal("B", encode("propose hello"), signedProtectionOf(a))!), `sealed A ${tag} propose hello`);
});

Deno.test("a protected message authenticates its sender and is accepted only by its receiver", async () => {
  const [a, b, c] = await Promise.all(["A", "B", "C"].map((name) => MessageSecurity.create(name, SECRET)));
  const outsider = await MessageSecurity.create("A", NEXT);
  for (const protection of protections(a!)) {
    const message = a!.seal("B", encode("nack {}"), protection)!;
    const opened = b!.open(message);
    assert(!("refused" in opened) && opened.protection === protection);
    assertEquals(describe(b!.open(message)), "A: nack {}");
    assertEquals(describe(c!.open(message)), "refused: a wrong tag of the secret");
    assertEquals(describe(a!.open(message)), "refused: this node's own name", "reflected to its sender");
  }
  assertEquals(describe(b!.open(encode("nack {}"))), "refused: no tag of the secret");
  assertEquals(describe(b!.open(outsider.seal("B", encode("nack {}"))!)), "refused: another secret");
  const [, , signed] = protections(outsider);
  assertEquals(describe(b!.open(outsider.seal("B", encode("nack {}"), signed)!)), "refused: a wrong tag of the secret");
});

Deno.test("a protected message is rejected if any byte is changed or it is truncated", async () => {
  const a = await MessageSecurity.create("A", SECRET);
  const b = await MessageSecurity.create("B", SECRET);
  for (const protection of protections(a)) {
    const message = a.seal("B", encode('{"cluster":"c"}'), protection)!;
    for (let at = 0; at < message.length; at++) {
      for (const flip of [0x01, 0x20, 0x80]) {
        const changed = message.slice();
        changed[at]! ^= flip;
        assert("refused" in b.open(changed), `byte ${at}`);
      }
      assert("refused" in b.open(message.subarray(0, at)), `cut off at byte ${at}`);
    }
    assertEquals(describe(b.open(message)), 'A: {"cluster":"c"}');
  }
});

Deno.test("a signed message is rejected if its sender's name is shortened", async () => {
  const b = await MessageSecurity.create("B", SECRET);
  const aa = await MessageSecurity.create("AA", SECRET);
  const message = decode(aa.seal("B", encode("x"), signedProtectionOf(aa))!);
  assertEquals(describe(b.open(encode(message.replace("AA", "A")))), "refused: a wrong tag of the secret");
});

Deno.test("ciphertexts hide the payload and never repeat, even across processes with the same name", async () => {
  const one = await MessageSecurity.create("A", SECRET);
  const other = await MessageSecurity.create("A", SECRET);
  const payload = encode("the same message, which is long enough");
  const bytes = [one, one, other].map((seal) => seal.seal("B", payload)!);
  for (const [index, message] of bytes.entries()) {
    assert(!new TextDecoder("latin1").decode(message).includes("same"));
    for (const earlier of bytes.slice(0, index)) {
      assertNotEquals(message.slice(-payload.length - 16), earlier.slice(-payload.length - 16));
    }
  }
});

Deno.test("an encrypted message encoded for TCP has no newline and still decrypts", async () => {
  const a = await MessageSecurity.create("A", SECRET);
  const b = await MessageSecurity.create("B", SECRET);
  for (const protection of protections(a)) {
    for (let count = 0; count < 300; count++) {
      const line = a.toLine(a.seal("B", encode(`message ${count}`), protection)!);
      assert(!line.includes(0x0a));
      assertEquals(describe(b.open(line)), `A: message ${count}`);
    }
  }
});

Deno.test("the primary secret encrypts, all secrets decrypt, and a response uses its request's secret", async () => {
  const old = await MessageSecurity.create("@client", SECRET);
  const node = await MessageSecurity.create("A", ring(NEXT, SECRET));
  for (const protection of protections(old)) {
    const asked = node.open(old.seal("A", encode("?"), protection)!);
    assert(!("refused" in asked));
    assertEquals(describe(old.open(node.seal("@client", encode("!"), asked.protection)!)), "A: !");
  }
  assertEquals(describe(old.open(node.seal("@client", encode("!"))!)), "refused: another secret");
  node.use(ring(NEXT));
  assertEquals(describe(node.open(old.seal("A", encode("?"))!)), "refused: an old secret");
  assertEquals(node.seal("@client", encode("!"), old.protection), null, "the secret was retired before the response");
});

Deno.test("a key ring can allow unauthenticated messages or forbid signed-only ones", async () => {
  const a = await MessageSecurity.create("A", ring(null, SECRET));
  const b = await MessageSecurity.create("B", ring(SECRET, null));
  assertEquals([a.protection, a.isOpen, b.isOpen], [PLAIN, true, true]);
  assertEquals(describe(b.open(a.seal("B", encode("{}"))!)), "null: {}");
  assertEquals(describe(a.open(b.seal("A", encode("{}"))!)), "B: {}");
  a.use({ ring: [SECRET], allowsSigned: false });
  assertEquals(describe(a.open(encode("{}"))), "refused: no tag of the secret");
  assertEquals(describe(a.open(b.seal("A", encode("{}"), signedProtectionOf(b))!)), "refused: only a signature");
});

Deno.test("a pending response is not sent if its protection has since been forbidden", async () => {
  const a = await MessageSecurity.create("A", ring(SECRET, null));
  a.use({ ring: [SECRET], allowsSigned: false });
  assertEquals([PLAIN, signedProtectionOf(a)].map((protection) => a.seal("@client", encode("!"), protection)), [
    null,
    null,
  ]);
});

Deno.test("a wrapped message counts as encrypted, even where signed messages are forbidden", async () => {
  for (const allowsSigned of [true, false]) {
    const a = await MessageSecurity.create("A", { ring: [SECRET], allowsSigned });
    const opened = a.open(encode(WRAPPED));
    assertEquals(describe(opened), "@client: {}");
    assert(!("refused" in opened) && opened.protection === a.protection);
  }
});

Deno.test("a wrapped message is rejected unless its content is encrypted for the receiver", async () => {
  const a = await MessageSecurity.create("A", ring(SECRET, null));
  const b = await MessageSecurity.create("B", SECRET);
  const withContent = (base64: string) => encode(WRAPPED.replace(/(?<="sealed":")[^"]*/, base64));
  assertEquals(describe(b.open(encode(WRAPPED))), "refused: a wrong tag of the secret");
  assertEquals(describe(a.open(encode(WRAPPED.replace("6N0HB", "6N1HB")))), "refused: a wrong tag of the secret");
  for (const content of ["", btoa("{}")]) {
    assertEquals(describe(a.open(withContent(content))), "refused: a malformed question");
  }
});

Deno.test("a message with an unknown secret is rejected with that secret's fingerprint", async () => {
  const a = await MessageSecurity.create("A", SECRET);
  const b = await MessageSecurity.create("B", NEXT);
  const refusal = { refused: "another secret", fingerprint: a.fingerprints[0]! } as const;
  assertEquals(b.open(a.seal("B", encode("?"))!), { ...refusal, sender: "A" });
  assertEquals(b.open(encode(WRAPPED)), { ...refusal, sender: "@client" });
});

Deno.test("decrypting with a cipher that the runtime lacks fails without throwing", async () => {
  const bytes = (await MessageSecurity.create("A", SECRET)).seal("B", encode("?"))!;
  const createDecipheriv = () => {
    throw new Error("Unknown cipher");
  };
  const crypto = { createDecipheriv, hkdfSync: () => new ArrayBuffer(32) } as unknown as Crypto;
  assertEquals(new DecryptionKey(crypto, decodeEncryptedHeader(bytes)!, SECRET, "B").decrypt(bytes), null);
});

longTest(
  "the nonce counter is shared by all receivers and carries correctly, and a cached key rejects tampering",
  async () => {
    const [a, b, c] = await Promise.all(["A", "B", "C"].map((name) => MessageSecurity.create(name, SECRET)));
    for (let count = 0; count <= 2 ** 16; count++) {
      const { header } = decodeEncryptedHeader(a!.seal(count % 2 === 0 ? "B" : "C", new Uint8Array())!)!;
      assertEquals(new DataView(header.slice(-8).buffer).getBigUint64(0), BigInt(count));
    }
    const [forB, forC] = ["B", "C"].map((name) => a!.seal(name, encode("value"))!);
    assertEquals([b!.open(forB!), c!.open(forC!), b!.open(forC!)].map((result) => "refused" in result), [
      false,
      false,
      true,
    ]);
    for (const at of forB!.keys()) {
      assertEquals("refused" in b!.open(forB!.with(at, forB![at]! ^ 1)), true, `byte ${at}`);
      assertEquals("refused" in b!.open(forB!.subarray(0, at)), true, `${at} bytes`);
    }
  },
);

Deno.test("secrets are reloaded periodically and after an authentication failure, and survive an invalid file", async () => {
  let nowMs = 0;
  let reads = 0;
  let content = ring(SECRET, NEXT) as Secrets | null;
  const read = () => {
    reads++;
    if (content === null) throw new Error("it is empty");
    return content;
  };
  const a = await MessageSecurity.create("A", new SecretFile(ring(SECRET), read, () => nowMs));
  const message = (await MessageSecurity.create("B", NEXT)).seal("A", encode("?"))!;
  nowMs += MIN_RELOAD_INTERVAL_MS;
  assertEquals([a.refresh(RELOAD_INTERVAL_MS), describe(a.open(message))], [false, "B: ?"]);
  for (let count = 0; count < 100; count++) a.open(encode("noise"));
  assertEquals(reads, 1, "reloads are rate-limited");
  const later = (next: Secrets | null) => {
    [content, nowMs] = [next, nowMs + RELOAD_INTERVAL_MS];
    return [a.refresh(RELOAD_INTERVAL_MS), a.file!.lastError, describe(a.open(message))];
  };
  assertEquals(later(null), [false, "it is empty", "B: ?"]);
  assertEquals(later(ring(SECRET, NEXT)), [false, null, "B: ?"]);
  assertEquals(later(ring(SECRET)), [true, null, "refused: an old secret"]);
});
