// How messages are protected, and who can open them.
import { MessageSecurity, type Opened, PLAIN } from "../../src/security/message_security.ts";
import type { Secrets } from "../../src/security/secret.ts";
import { ROUTINE_LOOK_MS, SecretFile, URGENT_LOOK_MS } from "../../src/security/secret_file.ts";
import { type Crypto, decodeSealed, OpeningKey } from "../../src/security/encrypted.ts";
import { assert, assertEquals, assertNotEquals } from "../assert.ts";

const encode = (text: string): Uint8Array<ArrayBuffer> => new TextEncoder().encode(text);
const decode = (bytes: Uint8Array): string => new TextDecoder().decode(bytes);

const [SECRET, NEXT] = [encode("0123456789abcdef0123456789abcdef"), encode("f".repeat(32))];

const ring = (...secrets: Secrets["ring"]): Secrets => ({ ring: secrets, allowsSigned: true });

function said(opened: Opened): string {
  return "refused" in opened ? `refused: ${opened.refused}` : `${opened.sender}: ${decode(opened.payload)}`;
}

/** The forms of a message that carry a tag, as a seal makes them. */
const forms = (
  seal: MessageSecurity,
): string[] => [seal.manner, seal.manner.replace("chacha", "aesgcm"), seal.signedManner];

Deno.test("the signature is the first half of the HMAC-SHA256 of sender, receiver and payload", async () => {
  const a = await MessageSecurity.create("A", encode("k".repeat(32)));
  const key = await crypto.subtle.importKey("raw", encode("k".repeat(32)), { name: "HMAC", hash: "SHA-256" }, false, [
    "sign",
  ]);
  const tag = new Uint8Array(await crypto.subtle.sign("HMAC", key, encode("A B propose hello"))).toHex().slice(0, 32);
  assertEquals(decode(a.seal("B", encode("propose hello"), a.signedManner)!), `sealed A ${tag} propose hello`);
});

Deno.test("a message opens at its receiver alone, and names its sender", async () => {
  const [a, b, c] = await Promise.all(["A", "B", "C"].map((name) => MessageSecurity.create(name, SECRET)));
  const stranger = await MessageSecurity.create("A", NEXT);
  for (const manner of forms(a!)) {
    const message = a!.seal("B", encode("nack {}"), manner)!;
    const opened = b!.open(message);
    assert(!("refused" in opened) && opened.manner === manner);
    assertEquals(said(b!.open(message)), "A: nack {}");
    assertEquals(said(c!.open(message)), "refused: a wrong tag of the secret");
    assertEquals(said(a!.open(message)), "refused: this node's own name", "it was sent back");
  }
  assertEquals(said(b!.open(encode("nack {}"))), "refused: no tag of the secret");
  assertEquals(said(b!.open(stranger.seal("B", encode("nack {}"))!)), "refused: another secret");
  const [, , signed] = forms(stranger);
  assertEquals(said(b!.open(stranger.seal("B", encode("nack {}"), signed)!)), "refused: a wrong tag of the secret");
});

Deno.test("no byte of a protected message may be another, and none may be missing", async () => {
  const [a, b] = [await MessageSecurity.create("A", SECRET), await MessageSecurity.create("B", SECRET)];
  for (const manner of forms(a)) {
    const message = a.seal("B", encode('{"cluster":"c"}'), manner)!;
    for (let at = 0; at < message.length; at++) {
      for (const flip of [0x01, 0x20, 0x80]) {
        const changed = message.slice();
        changed[at]! ^= flip;
        assert("refused" in b.open(changed), `byte ${at}`);
      }
      assert("refused" in b.open(message.subarray(0, at)), `cut off at byte ${at}`);
    }
    assertEquals(said(b.open(message)), 'A: {"cluster":"c"}');
  }
});

Deno.test("sender, receiver and payload do not run into one another", async () => {
  const [b, aa] = [await MessageSecurity.create("B", SECRET), await MessageSecurity.create("AA", SECRET)];
  const message = decode(aa.seal("B", encode("x"), aa.signedManner)!);
  assertEquals(said(b.open(encode(message.replace("AA", "A")))), "refused: a wrong tag of the secret");
});

Deno.test("a sealed message shows nothing, and no two are alike: not even of two processes with one name", async () => {
  const [one, other] = [await MessageSecurity.create("A", SECRET), await MessageSecurity.create("A", SECRET)];
  const payload = encode("the same message, which is long enough");
  const bytes = [one, one, other].map((seal) => seal.seal("B", payload)!);
  for (const [index, message] of bytes.entries()) {
    assert(!new TextDecoder("latin1").decode(message).includes("same"));
    for (const earlier of bytes.slice(0, index)) {
      assertNotEquals(message.slice(-payload.length - 16), earlier.slice(-payload.length - 16));
    }
  }
});

Deno.test("as a line a sealed message has no newline, and opens like the datagram", async () => {
  const [a, b] = [await MessageSecurity.create("A", SECRET), await MessageSecurity.create("B", SECRET)];
  for (const manner of forms(a)) {
    for (let count = 0; count < 300; count++) {
      const line = a.toLine(a.seal("B", encode(`message ${count}`), manner)!);
      assert(!line.includes(0x0a));
      assertEquals(said(b.open(line)), `A: message ${count}`);
    }
  }
});

Deno.test("the first secret seals, all of them open, and each is answered with its own", async () => {
  const old = await MessageSecurity.create("@client", SECRET);
  const node = await MessageSecurity.create("A", ring(NEXT, SECRET));
  for (const manner of forms(old)) {
    const asked = node.open(old.seal("A", encode("?"), manner)!);
    assert(!("refused" in asked));
    assertEquals(said(old.open(node.seal("@client", encode("!"), asked.manner)!)), "A: !");
  }
  assertEquals(said(old.open(node.seal("@client", encode("!"))!)), "refused: another secret");
  node.use(ring(NEXT));
  assertEquals(said(node.open(old.seal("A", encode("?"))!)), "refused: an old secret");
  assertEquals(node.seal("@client", encode("!"), old.manner), null, "it was given up before the answer");
});

Deno.test("a file can let messages without a secret count, and forbid those that are only signed", async () => {
  const [a, b] = [
    await MessageSecurity.create("A", ring(null, SECRET)),
    await MessageSecurity.create("B", ring(SECRET, null)),
  ];
  assertEquals([a.manner, a.isOpen, b.isOpen], [PLAIN, true, true]);
  assertEquals(said(b.open(a.seal("B", encode("{}"))!)), "null: {}");
  assertEquals(said(a.open(b.seal("A", encode("{}"))!)), "B: {}");
  a.use({ ring: [SECRET], allowsSigned: false });
  assertEquals(said(a.open(encode("{}"))), "refused: no tag of the secret");
  assertEquals(said(a.open(b.seal("A", encode("{}"), b.signedManner)!)), "refused: only a signature");
  assertEquals(said(a.open(b.ask("A", b.seal("A", encode("{}"))!, "id"))), "B: {}", "what a question wraps is sealed");
});

Deno.test("an answer that was still due is not sent in a form that has been forbidden since", async () => {
  const a = await MessageSecurity.create("A", ring(SECRET, null));
  a.use({ ring: [SECRET], allowsSigned: false });
  assertEquals([PLAIN, a.signedManner].map((manner) => a.seal("@client", encode("!"), manner)), [null, null]);
});

Deno.test("a question with another secret is refused with its fingerprint", async () => {
  const [a, b] = [await MessageSecurity.create("A", SECRET), await MessageSecurity.create("B", NEXT)];
  const question = b.ask("A", b.seal("A", encode("?"))!, "id");
  assertEquals(a.open(question), { refused: "another secret", sender: "B", fingerprint: b.fingerprints[0]! });
});

Deno.test("a message with a cipher that the runtime lacks does not open, and throws nothing", async () => {
  const bytes = (await MessageSecurity.create("A", SECRET)).seal("B", encode("?"))!;
  const createDecipheriv = () => {
    throw new Error("Unknown cipher");
  };
  const crypto = { createDecipheriv, hkdfSync: () => new ArrayBuffer(32) } as unknown as Crypto;
  assertEquals(new OpeningKey(crypto, decodeSealed(bytes)!, SECRET, "B").open(bytes), null);
});

Deno.test("one key counts its messages to all receivers, across carries, and a known key refuses each changed byte", async () => {
  const [a, b, c] = await Promise.all(["A", "B", "C"].map((name) => MessageSecurity.create(name, SECRET)));
  for (let count = 0; count <= 2 ** 16; count++) {
    const { header } = decodeSealed(a!.seal(count % 2 === 0 ? "B" : "C", new Uint8Array())!)!;
    assertEquals(new DataView(header.slice(-8).buffer).getBigUint64(0), BigInt(count));
  }
  const [forB, forC] = ["B", "C"].map((name) => a!.seal(name, encode("value"))!);
  assertEquals([b!.open(forB!), c!.open(forC!), b!.open(forC!)].map((told) => "refused" in told), [false, false, true]);
  for (const at of forB!.keys()) {
    assertEquals("refused" in b!.open(forB!.with(at, forB![at]! ^ 1)), true, `byte ${at}`);
    assertEquals("refused" in b!.open(forB!.subarray(0, at)), true, `${at} bytes`);
  }
});

Deno.test("a seal follows its file, sooner for a message that does not open, and outlasts a broken file", async () => {
  let [nowMs, reads, content] = [0, 0, ring(SECRET, NEXT) as Secrets | null];
  const read = () => {
    reads++;
    if (content === null) throw new Error("it is empty");
    return content;
  };
  const a = await MessageSecurity.create("A", new SecretFile(ring(SECRET), read, () => nowMs));
  const message = (await MessageSecurity.create("B", NEXT)).seal("A", encode("?"))!;
  nowMs += URGENT_LOOK_MS;
  assertEquals([a.refresh(ROUTINE_LOOK_MS), said(a.open(message))], [false, "B: ?"]);
  for (let count = 0; count < 100; count++) a.open(encode("noise"));
  assertEquals(reads, 1, "strangers cannot keep the disk busy");
  const later = (next: Secrets | null) => {
    [content, nowMs] = [next, nowMs + ROUTINE_LOOK_MS];
    return [a.refresh(ROUTINE_LOOK_MS), a.file!.trouble, said(a.open(message))];
  };
  assertEquals(later(null), [false, "it is empty", "B: ?"]);
  assertEquals(later(ring(SECRET, NEXT)), [false, null, "B: ?"]);
  assertEquals(later(ring(SECRET)), [true, null, "refused: an old secret"]);
});
