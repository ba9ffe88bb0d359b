// Input that has passed through a Windows shell, or comes from Consul or etcd.
import { Buffer } from "node:buffer";
import { gzipSync } from "node:zlib";
import { anyFormat, exportFormat, readAs } from "../../src/backup/import/formats.ts";
import { Random } from "../../src/machine/define/random.ts";
import { ConfigurationError } from "../../src/system/platform/errors.ts";
import { assertEquals, assertStringIncludes, assertThrows } from "../assert.ts";
import { systemTest } from "../permissions.ts";
import { startStore } from "../support/store.ts";
import { FakeTerminal, paxos } from "./fake_terminal.ts";

function read(bytes: Uint8Array, recognize = anyFormat) {
  const warnings: string[] = [];
  const input = { source: "in", size: null, chunks: Array.from(bytes, (byte) => Uint8Array.of(byte)) };
  using keys = readAs(input, recognize, { warn: (text) => warnings.push(text) });
  return { pairs: Array.from(keys.items(), ({ key, value }) => [key, value]), warned: warnings.join("\n") };
}

const utf16 = (text: string) => Buffer.from(`\ufeff${text}\n`.replaceAll("\n", "\r\n"), "utf16le");
/** What Windows PowerShell's `>` saves of a program's output. */
const redirected = (text: string) => utf16(new TextDecoder("ibm866").decode(Buffer.from(text)));
const consul = (key: string) => JSON.stringify([{ key, flags: 0, value: "" }]);

Deno.test("a snapshot is refused with the export command of its store", () => {
  const random = new Random(1);
  const file = (start: string) =>
    Buffer.concat([Buffer.from(start, "latin1"), Uint8Array.from({ length: 3000 }, () => random.below(256))]);
  for (const recognize of [anyFormat, exportFormat]) {
    const refuses = (bytes: Uint8Array, text: string) =>
      assertThrows(() => read(bytes, recognize), ConfigurationError, text);
    refuses(file(`${"\0".repeat(16)}\xed\xda\x0c\xed`), 'etcdctl get --prefix "" -w json |');
    refuses(file("meta.json\0"), "consul kv export |");
    refuses(gzipSync(file("meta.json\0")), "consul kv export |");
    refuses(gzipSync("{}"), "gunzip");
  }
});

Deno.test("a Consul key with question marks in a row is refused, and other text beyond ASCII is not", () => {
  assertThrows(() => read(Buffer.from(consul("caf??"))), ConfigurationError, "may have lost characters");
  for (const key of ["café", "日本", "├── a"]) {
    assertEquals(read(utf16(consul(key))), { pairs: [[key, ""]], warned: "" });
  }
});

systemTest(
  "exports survive PowerShell, and etcd's leading slashes cause a warning unless they are removed",
  async () => {
    await using servers = await startStore();
    const run = (args: string[], input: string | Uint8Array = "") =>
      paxos([...args, "--config", `${servers.directory}/paxos.json`], new FakeTerminal(Buffer.from(input)));
    await run(["kv", "import", "-", "--literal"], "größe=$A\\日本😀");
    for (const command of [["kv", "export"], ["backup", "-"]]) {
      const saved = redirected((await run(command)).printed.join("\n"));
      assertEquals(read(saved), { pairs: [["größe", "$A\\日本😀"]], warned: "" });
    }
    const replace = ["kv", "import", "-", "--prefix", "x/", "--delete"];
    assertEquals((await run(replace, consul("caf??"))).code, 2);
    assertEquals((await run(replace, utf16("A=é"))).code, 0);
    const etcd = '{"header": {}, "kvs": [{"key": "L2E=", "value": "MQ=="}]}';
    for (const command of [["kv", "import", "-"], ["restore", "-"]]) {
      assertStringIncludes(
        (await run(command, etcd)).noted[0]!,
        "such as /a: load them with --strip-prefix /. If they have been written, delete them",
      );
      assertEquals((await run([...command, "--strip-prefix", "/"], etcd)).noted, []);
    }
    const notes = async (line: string) => (await run(`kv import - ${line}`.split(" "), etcd)).noted.join();
    assertStringIncludes(await notes("--strip-prefix / --prefix /x/"), "begin with a slash, such as /x/a");
    assertStringIncludes(await notes("--prefix etcd/"), "two slashes in a row, such as etcd//a");
    assertEquals(await notes("--strip-prefix / --prefix etcd/"), "");
  },
);
