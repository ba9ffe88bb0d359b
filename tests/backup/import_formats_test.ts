import { Buffer } from "node:buffer";
import { parseEnv } from "node:util";
import { Collector } from "../../src/backup/import/collector.ts";
import { readDirectory } from "../../src/backup/import/directory.ts";
import {
  anyFormat,
  exportFormat,
  type Format,
  FORMATS,
  readAs,
  type Recognizer,
} from "../../src/backup/import/formats.ts";
import { Random } from "../../src/machine/define/random.ts";
import { ConfigurationError } from "../../src/system/platform/errors.ts";
import { assert, assertEquals, assertThrows } from "../assert.ts";
import { longTest, systemTest } from "../permissions.ts";

function read(content: string | Uint8Array, recognize: Format | Recognizer = anyFormat, source = "in") {
  const bytes = typeof content === "string" ? Buffer.from(content) : content;
  const chunks = Array.from({ length: bytes.length / 50 + 1 }, (_, at) => bytes.subarray(50 * at, 50 * at + 50));
  const warnings: string[] = [];
  using contents = readAs({ source, size: null, chunks }, recognize, { warn: (text) => warnings.push(text) });
  const items = [...contents.items()];
  assertEquals(contents.count, items.length);
  return { items, warnings, values: Object.fromEntries(items.map(({ key, value }) => [key, value])) };
}

function assertRefused(errors: Record<string, string>): void {
  for (const [text, error] of Object.entries(errors)) assertThrows(() => read(text), ConfigurationError, error);
}

const CONSUL = `[
\t{"key": "app/", "flags": 0, "value": ""},
\t{"key": "app/é", "flags": 18446744073709551615, "value": "/wA="},
\t{"key": "app/name", "flags": 0, "value": "d2Vi"}
]`;
const HEADER =
  '"header":{"cluster_id":14841639068965178418,"member_id":10276657743932975437,"revision":5,"raft_term":2}';
const ETCD = `{${HEADER},"kvs":[{"key":"L2E=","create_revision":2,"version":1,"value":"/wA="},{"key":"L2I="},
{"key":"L2M=","value":"dXA=","lease":7587883201264930819}],"count":3}`;
const NESTED = `{
  "db": {"port": 5432, "tls": true, "name": "shop"}, // a comment
  "id": 12345678901234567890, "version": 1.10,
  "hosts": ["a", 1.0], "unset": null, "none": {},
}`;
const ENV = String.raw`# settings
HOST=db.local
export PORT = 5432  # the default
EMPTY=
URL=postgres://u:p@h/db?a=b
LITERAL='$HOME \n #1'
ESCAPED="a\nb \"c\" \$d \\"
PEM="first
  # second"
DIRECTORY=C:\temp\new
`;

Deno.test("a Consul export keeps bytes, folders and flags of 64 bits", () => {
  const items = [
    { key: "app/", value: "" },
    { key: "app/name", value: "web" },
    { key: "app/é", value: "/wA=", binary: true, flags: "18446744073709551615" },
  ];
  assertEquals([read(CONSUL).items, read(CONSUL, exportFormat).items], [items, items]);
  assertEquals(read('[{"LockIndex":0,"Key":"a","Flags":0,"Value":null}]').values, { a: "" });
  assertEquals(read('[{"key": "a", "value": "YQ=="}]', "consul").values, { a: "a" });
  assertRefused({
    '[\n{"key": "a", "value": "plain text"}]': "in:2: the value of a is not base64",
    '[{"key": "a", "value": "", "flags": 18446744073709551616}]': "unsigned 64-bit",
    '[{"key": "a", "value": 1}]': '"value" is 1: use a string',
    '[{"key": "a"}]': 'has no "value"',
    '[{"name": "a"}]': 'has no "key"',
    '[{"key": "env", "value": "prod"}]': "--format consul",
    '[{"key": "*", "flags": 0, "value": ""}]': "is reserved",
    '[{"key": "a", "flags": 0, "value": ""},\n{"key": "a", "flags": 0, "value": "YQ=="}]':
      "in:2: the key a has another value on line 1",
    "[1]": "is no key with a value",
    [CONSUL.slice(0, -3)]: "ends too early",
  });
});

Deno.test("an etcd export keeps bytes and empty values, and leaves out leased keys", () => {
  for (const recognize of [anyFormat, exportFormat]) {
    const { items, warnings } = read(ETCD, recognize);
    assertEquals(items, [{ key: "/a", value: "/wA=", binary: true }, { key: "/b", value: "" }]);
    assertEquals(warnings, ["warning: in:2: /c is left out, because it has a lease and would never expire here"]);
  }
  assertEquals(read(`{${HEADER}}`).items, []);
  assertRefused({
    [ETCD.replace('"count"', '"more":true,"count"')]: "without --limit",
    [`{${HEADER},"kvs":[{"key":"YQ=="}],"count":1}`]: "without --keys-only",
    [`{${HEADER},"count":3}`]: "lists no keys",
    [ETCD.replace("L2E=", "/w==")]: "is not UTF-8",
  });
});

Deno.test("importing nested JSON keeps numbers as written, and warns about arrays and empty fields", () => {
  const { values, warnings } = read(NESTED);
  assertEquals(values, {
    ...{ "db/name": "shop", "db/port": "5432", "db/tls": "true" },
    ...{ hosts: '["a",1.0]', id: "12345678901234567890", version: "1.10" },
  });
  assertEquals(
    warnings.map((text) => text.split(" ", 3).join(" ")),
    ["hosts", "unset", "none"].map((key) => `warning: in:4: ${key}`),
  );
  assertRefused({
    '{"a/b": 1,\n"a": {"b": 2}}': "in:2: the key a/b has another value on line 1",
    '{"a": {"b": 1},\n"a": {"c": 2}}': "in:2: a is also on line 1",
    '{"a": 1,\n"a": null}': "in:2: the key a has another value on line 1",
    '{"revision":9,"resume_revision":9,"entries":[]}': "Use paxos kv export",
    '{"": 1}': "it is empty",
    '{"a": 1}\n{"b": 2}': "in:2 is not JSON",
    ['{"a":'.repeat(100_000)]: "cannot begin a key",
    " \n": "in is empty",
  });
});

Deno.test("importing JSON that resembles an export requires --format, even if the telling fields come late", () => {
  assertEquals(read('{"cluster": "c", "instance": 9, "value": null, "values": {"a": "b"}}').values, { a: "b" });
  assertEquals(read('{"header": {"title": "t"}, "values": {"a": 1}, "b": 2}').items.length, 3);
  const large = JSON.stringify({ a: "A".repeat(70_000) });
  assertRefused({
    '{"values": {"a": "b"}}': "Add --format paxos or --format json",
    [`{"binary": ${large}, "cluster": "c", "instance": 9, "value": null, "values": {}}`]: "--format paxos",
    [`{"note": ${large}, ${ETCD.slice(1)}`]: "--format etcd",
  });
  assertThrows(() => read(ENV, exportFormat), ConfigurationError, "paxos kv import FILE");
  assertEquals(read('{"values": {"a": "b"}}', "json").values, { "values/a": "b" });
  assertThrows(() => read("a = 1", anyFormat, "app.toml"), ConfigurationError, "Convert it to JSON");
});

Deno.test("a .env file may have comments, quotes, escapes and values of several lines", () => {
  assertEquals(read(ENV).values, {
    ...{ HOST: "db.local", PORT: "5432", EMPTY: "", URL: "postgres://u:p@h/db?a=b", LITERAL: "$HOME \\n #1" },
    ...{ ESCAPED: 'a\nb "c" $d \\', PEM: "first\n  # second", DIRECTORY: "C:\\temp\\new" },
  });
});

Deno.test("a .env line that programs read differently is refused with its number, and without its value", () => {
  const errors = {
    "A=$secret": "has a $",
    'A="${secret}"': "has a $",
    "A=se#cret": "has a #",
    'A="secret\\temp"': "no escape",
    'A="secret': 'no closing "',
    'A="secret\nB="b"': 'goes on after the " on line 3',
    "A: secret": "is not NAME=VALUE",
  };
  for (const [line, expected] of Object.entries(errors)) {
    const { message } = assertThrows(() => read(`OK=1\r\n${line}`), ConfigurationError, expected) as Error;
    assert(message.startsWith("in:2: ") && !message.includes("secret"), message);
  }
});

systemTest("a .env file expands earlier names within a limit, and shows all its errors in one run", () => {
  const { values, warnings } = read('APP=shop\nFROM="${APP} mail"\nURL=${APP}/${FROM}');
  assertEquals([values.FROM, values.URL, warnings.length], ["shop mail", "shop/shop mail", 2]);
  const copies = Array.from({ length: 20 }, (_, index) => `B${index}=\${A}`);
  assertThrows(() => read([`A=${"x".repeat(1e6)}`, ...copies].join("\n")), ConfigurationError, "expands beyond");
  const earlier: string[] = [];
  const input = { source: "in", size: null, chunks: [Buffer.from("A=$B\nC=${A}\nD d\nE=#")] };
  assertThrows(() => readAs(input, "env", { warn: (text) => earlier.push(text) }), ConfigurationError, "in:4");
  assertEquals(earlier.filter((text) => text.startsWith("error")).map((text) => text.split(" ")[1]), [
    "in:1:",
    "in:3:",
  ]);
});

Deno.test("every format gives the same keys with other line ends, byte-order marks and UTF-16", () => {
  for (const text of [CONSUL, ETCD, NESTED, ENV]) {
    const windows = `\ufeff${text.replaceAll("\n", "\r\n")}`;
    const utf16 = () => Buffer.from(windows, "utf16le");
    for (const saved of [windows, text.replaceAll("\n", "\r"), `\n${text}\n\n`, utf16(), utf16().swap16()]) {
      assertEquals(read(saved).items, read(text).items);
    }
  }
  assertThrows(() => read(Uint8Array.of(0x1f, 0x8b, 8)), ConfigurationError, "is compressed");
  assertThrows(() => read(Buffer.from("A=1\nB=café", "latin1")), ConfigurationError, "in:2 has a character");
});

Deno.test("every format refuses UTF-32, and UTF-16 without a byte-order mark, and names the encoding", () => {
  const text = "a=1\n";
  const utf32 = (text: string) => Buffer.from(Uint32Array.from(text, (one) => one.charCodeAt(0)).buffer);
  const files = [Buffer.from(text, "utf16le"), Buffer.from(text, "utf16le").swap16()];
  for (const mark of ["", "\ufeff"]) files.push(utf32(mark + text), utf32(mark + text).swap32());
  for (const format of FORMATS) {
    for (const bytes of files) assertThrows(() => read(bytes, format), ConfigurationError, "in has an encoding that");
  }
});

Deno.test("an invalid byte far into the input is refused with its line, however the lines end", () => {
  for (const end of ["\n", "\r\n"]) {
    const bytes = Buffer.concat([Buffer.from(`A=é${end}`.repeat(999)), Buffer.from(`B=é${end}`, "latin1")]);
    assertThrows(() => read(bytes), ConfigurationError, "in:1000 has a character that is not UTF-8");
  }
});

longTest("damaged input is read or refused, and accepted .env files agree with the runtime's parser", () => {
  const random = new Random(60);
  const plain = "A=one\nB = 'two #2'\n# note\nC=\"three\nlines\"\nD=four # 4\n";
  let compared = 0;
  for (let round = 0; round < 3000; round++) {
    const original = [CONSUL, ETCD, NESTED, ENV, plain][round % 5]!;
    const at = random.below(original.length);
    const inserted = original[random.below(2 * original.length)] ?? "";
    const text = original.slice(0, at) + inserted + original.slice(at + random.below(3));
    try {
      const { values } = read(text);
      if (original !== plain) continue;
      assertEquals(values, { ...parseEnv(text) }, text);
      compared++;
    } catch (error) {
      if (!(error instanceof ConfigurationError)) throw error;
    }
  }
  assert(compared > 100, `only ${compared} files were compared`);
});

systemTest("a directory gives its files' bytes, follows links, and leaves out hidden files", () => {
  const root = Deno.makeTempDirSync();
  using _ = { [Symbol.dispose]: () => Deno.removeSync(root, { recursive: true }) };
  const warnings: string[] = [];
  const items = () => {
    using found = Collector.collect("d", { warn: (text) => warnings.push(text) }, (keys) => readDirectory(root, keys));
    return [...found.items()];
  };
  for (const directory of ["tls", "..data", "empty"]) Deno.mkdirSync(`${root}/${directory}`);
  Deno.writeFileSync(`${root}/tls/key`, Uint8Array.of(0xff, 0));
  for (const name of ["..data/motd", "motd~", "Thumbs.db"]) Deno.writeTextFileSync(`${root}/${name}`, "\ufeffhi\r\n");
  Deno.symlinkSync("..data/motd", `${root}/motd`);
  assertEquals(items(), [{ key: "motd", value: "\ufeffhi\r\n" }, { key: "tls/key", value: "/wA=", binary: true }]);
  assertEquals(warnings.length, 3);
  for (const [target, error] of [["..", "a directory that contains it"], ["missing", "Cannot read"]]) {
    Deno.symlinkSync(target!, `${root}/tls/link`);
    assertThrows(items, ConfigurationError, error);
    Deno.removeSync(`${root}/tls/link`);
  }
  Deno.writeFileSync(`${root}/large`, new Uint8Array(2_000_001));
  assertThrows(items, ConfigurationError, "exceeds the limit");
});
