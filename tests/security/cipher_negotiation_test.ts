// In which form a node is spoken to: nodes of the first release only read signed messages, and nobody can pretend to be one.
import { CipherNegotiation } from "../../src/security/cipher_negotiation.ts";
import { isSigned, MessageSecurity } from "../../src/security/message_security.ts";
import { decodeDatagram } from "../../src/wire/datagram.ts";
import { assert, assertEquals } from "../assert.ts";

const SECRET = new TextEncoder().encode("0123456789abcdef0123456789abcdef");
const HELLO = new TextEncoder().encode("hello");
const decode = (bytes: Uint8Array): string => new TextDecoder().decode(bytes);

/** What a node of the first release reads in a message; `null` if it drops it. */
function readsFirst(bytes: Uint8Array): string | null {
  const [, text] = /^sealed \S+ [0-9a-f]{32} (.*)$/s.exec(decode(bytes)) ?? [];
  return text ?? null;
}

/** A book of node A, and what it sends to B. */
async function open(signedMs?: number, allSeal?: () => boolean) {
  const clock = { ms: 0 };
  const book = new CipherNegotiation(await MessageSecurity.create("A", SECRET), signedMs, allSeal, () => clock.ms);
  const [{ manner, signedManner }, b] = [book.seal, await MessageSecurity.create("B", SECRET)];
  /** `question`, `sealed` or `signed`. */
  const form = (): string => {
    const { bytes, question } = book.write("B", HELLO);
    const opened = b.open(question ?? bytes);
    assert(!("refused" in opened) && decode(opened.payload) === "hello");
    return question !== null ? "question" : isSigned(opened.manner) ? "signed" : "sealed";
  };
  /** The ID that a node of the first release repeats when it refuses the question. */
  const idOf = (): string => {
    const decoded = decodeDatagram(readsFirst(book.write("B", HELLO).question!)!);
    assert(decoded.kind === "bad");
    return decoded.requestId!;
  };
  return { book, clock, manner, signedManner, form, idOf };
}

Deno.test("a node is asked until it has answered, and the question hides the message", async () => {
  const { book, manner, form } = await open();
  assert(!decode(book.write("B", HELLO).question!).includes("hello"));
  assertEquals([form(), form()], ["question", "question"]);
  book.heard("B", manner);
  assertEquals(form(), "sealed");
  book.doubt("B");
  assertEquals(form(), "question");
});

Deno.test("a node that refuses the question gets signed messages until it seals, or for a while", async () => {
  const { book, clock, manner, form, idOf } = await open(10_000);
  assert(!book.refused("B", "another"));
  assert(!book.refused("C", idOf()));
  assertEquals(form(), "question");
  assert(book.refused("B", idOf()));
  assertEquals(form(), "signed");
  clock.ms += 10_000;
  assertEquals(form(), "question", "it may have been upgraded");
  assert(book.refused("B", idOf()));
  book.heard("B", manner);
  assertEquals(form(), "sealed");
});

Deno.test("a recording of what a node signed or refused before its upgrade brings no signed messages back", async () => {
  const { book, manner, signedManner, form, idOf } = await open();
  const id = idOf();
  assert(book.refused("B", id));
  book.heard("B", manner);
  book.heard("B", signedManner);
  assertEquals([book.refused("B", id), form()], [false, "question"]);
  assert(idOf() !== id);
});

Deno.test("when the chain says that all members seal, nobody is asked, and nobody gets signed messages", async () => {
  let allSeal = false;
  const { book, form, idOf } = await open(Infinity, () => allSeal);
  assert(book.refused("B", idOf()));
  assertEquals(form(), "signed");
  allSeal = true;
  assertEquals(form(), "sealed");
});

Deno.test("when the secret file forbids signed messages, a node of the first release gets no more of them", async () => {
  const { book, form, idOf } = await open();
  assert(book.refused("B", idOf()));
  book.seal.use({ ring: [SECRET], allowsSigned: false });
  assertEquals(form(), "question");
});
