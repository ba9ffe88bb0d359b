import { ConfigurationError } from "../../../src/system/platform/errors.ts";
import {
  encodeSecrets,
  isClientName,
  MAX_SECRET_BYTES,
  MIN_SECRET_BYTES,
  newSecret,
  randomClientName,
  readSecrets,
  type SecretFiles,
  secretWarnings,
} from "../../../src/system/security/secret.ts";
import { assert, assertEquals, assertStringIncludes, assertThrows } from "../../assert.ts";

const readSecret = (...args: Parameters<typeof readSecrets>): Uint8Array => readSecrets(...args).ring[0]!;
const encode = (text: string): Uint8Array<ArrayBuffer> => new TextEncoder().encode(text);
const decode = (bytes: Uint8Array): string => new TextDecoder().decode(bytes);

Deno.test("random client names are unique and distinct from node names", () => {
  const one = randomClientName();
  const other = randomClientName();
  assert(one !== other && isClientName(one) && !isClientName("A") && one.length <= 64 && !one.includes(" "));
});

Deno.test("readSecrets trims white space, and newSecret returns 64 random digits", () => {
  assertEquals(
    decode(readSecret("s", file(" 0123456789abcdef 0123456789abcdef\r\n"))),
    "0123456789abcdef 0123456789abcdef",
  );
  assert(newSecret() !== newSecret());
  assertEquals(readSecret("s", file(newSecret())).length, 64);
});

Deno.test("a secret file is rejected with advice if it is missing, the wrong size, not a file or not private", () => {
  const refusals: [SecretFiles, expected: string][] = [
    [file("0".repeat(MIN_SECRET_BYTES - 1)), "it holds 31 bytes, and anybody who guesses it"],
    [file(" \n"), "it holds 0 bytes"],
    [file("0".repeat(MAX_SECRET_BYTES + 1)), "a secret is a file of at most 4096 bytes"],
    [file(newSecret(), { isFile: false }), "a secret is a file of at most 4096 bytes"],
    [file(newSecret(), { mode: 0o100640 }), "(mode 0640), and could pretend to be a node; run: chmod 600 /etc/s"],
    [file(newSecret(), { mode: 0o100602 }), "(mode 0602)"],
    [missing(new Deno.errors.PermissionDenied("x"), "EACCES"), "run this as the owner of the file, or as root"],
    [
      missing(new Deno.errors.NotFound("No such file (os error 2): stat 's'"), "ENOENT"),
      "ENOENT, No such file; copy it from another node, or make one for all of them with: paxos init --secret",
    ],
  ];
  for (const [files, expected] of refusals) {
    const error = assertThrows(() => readSecret("/etc/s", files, "linux"), ConfigurationError, expected);
    assertStringIncludes(error.message, "Cannot use the secret file /etc/s: ");
  }
  assertEquals(readSecret("s", file(newSecret(), { mode: 0o100400 }), "linux").length, 64);
  assertEquals(
    readSecret("s", file(newSecret(), { mode: 0o100666 }), "windows").length,
    64,
    "Windows has no mode bits",
  );
  assertEquals(readSecret("s", file(newSecret(), { mode: null }), "linux").length, 64);
});

const ONE = "1".repeat(32);
const TWO = "2".repeat(32);

Deno.test("a file that begins with paxos-secrets has a secret on each line, and any other file is one secret", () => {
  assertEquals(readSecrets("s", file(`paxos-secrets\r\n${ONE}\r\n\r\nnone\nsealed-only\n ${TWO}`)), {
    ring: [encode(ONE), null, encode(TWO)],
    allowsSigned: false,
  });
  assertEquals(readSecrets("s", file(`${ONE}\n${TWO}\n`)), { ring: [encode(`${ONE}\n${TWO}`)], allowsSigned: true });
  const refusals = {
    "none": "no secret follows",
    [`${ONE}\n${ONE}`]: "the same secret twice",
    [`${ONE}\nsealed_only`]: "has 11 bytes",
    [`${ONE}\n# the old one, which goes next week`]: "it has a comment",
    "base64:?": "is not base64",
    [[..."123456789"].map((digit) => digit.repeat(32)).join("\n")]: "the limit is 8",
  };
  for (const [lines, expected] of Object.entries(refusals)) {
    assertThrows(() => readSecrets("s", file(`paxos-secrets\n${lines}`)), ConfigurationError, expected);
  }
});

Deno.test("arbitrary secrets round-trip, and a corrupt file never yields a short secret", () => {
  const odd = [`${ONE}\n${TWO}`, `base64:${ONE}`, `# ${ONE}`, `\u00a0${ONE}`].map(encode);
  for (const secret of [...odd, Uint8Array.from({ length: MAX_SECRET_BYTES }, (_, at) => at + 200)]) {
    for (const secrets of [{ ring: [secret], allowsSigned: true }, { ring: [null, secret], allowsSigned: false }]) {
      assertEquals(readSecrets("s", file(decode(encodeSecrets(secrets)))), secrets);
    }
  }
  assertEquals(decode(encodeSecrets({ ring: [encode(ONE)], allowsSigned: true })), `${ONE}\n`);
  const text = decode(encodeSecrets({ ring: [encode(ONE), ...odd], allowsSigned: false }));
  for (let at = 0; at < text.length; at++) {
    for (const rest of ["", ...[..."\n \0=#ä"].map((char) => char + text.slice(at + 1))]) {
      try {
        const { ring } = readSecrets("s", file(text.slice(0, at) + rest));
        assert(ring.length > 0 && ring.every((secret) => secret !== null && secret.length >= MIN_SECRET_BYTES));
      } catch (error) {
        if (!(error instanceof ConfigurationError)) throw error;
      }
    }
  }
});

function file(text: string, info: Partial<Deno.FileInfo> = {}): SecretFiles {
  const bytes = encode(text);
  return { readFileSync: () => bytes, statSync: () => ({ mode: 0o100600, isFile: true, size: bytes.length, ...info }) };
}

function missing(error: Error, code: string): SecretFiles {
  return {
    readFileSync: () => new Uint8Array(),
    statSync: () => {
      throw Object.assign(error, { code });
    },
  };
}

Deno.test("mode 0440 is accepted only for a file of root's user and group, such as a systemd credential", () => {
  const credential = (gid: number, mode: number) => file(newSecret(), { mode, uid: 0, gid });
  assertEquals(readSecret("s", credential(0, 0o440), "linux").length, 64);
  for (const files of [credential(100, 0o440), credential(0, 0o444), credential(0, 0o640)]) {
    assertThrows(() => readSecret("my $(date)", files, "linux"), ConfigurationError, "chmod 600 'my $(date)'");
  }
});

Deno.test("a weak or re-encoded secret stays usable and gets a warning", () => {
  const good = "9f2c41d07be85a36c1e04d79b2f8a563";
  const warning = (text: string) => secretWarnings("s", file(text)).join();
  assertEquals(warning(good), "");
  assertStringIncludes(warning("password".repeat(4)), "easy to guess");
  assertStringIncludes(warning(`\ufeff${good}`), "byte-order mark");
  assertStringIncludes(warning([...good].join("\0")), "UTF-16");
});
