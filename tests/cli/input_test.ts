import { Buffer } from "node:buffer";
import { readSingleToken } from "../../src/server/credentials/credentials.ts";
import { ConfigurationError } from "../../src/system/platform/errors.ts";
import { assertEquals, assertStringIncludes, assertThrows } from "../assert.ts";
import { systemTest } from "../permissions.ts";
import { paxos } from "./fake_terminal.ts";

systemTest("invalid keys and garbled arguments exit with code 2 before the configuration is read", async () => {
  const cases = {
    "1024 is the limit": ["elect", "w", "--key", "k".repeat(1025), "--", "true"],
    "is reserved": ["elect", "w", "--key", "*", "--", "true"],
    "not UTF-8": ["propose", "A", "caf\ufffd"],
    "the value is not UTF-8": ["propose", "caf\ufffd"],
    "the key is not UTF-8": ["propose", "A", "v", "--key", "caf\ufffd"],
  };
  for (const [error, args] of Object.entries(cases)) {
    const { code, noted } = await paxos(args.toSpliced(1, 0, "--config", "missing.json"));
    assertEquals(code, 2);
    assertStringIncludes(noted[0]!, error);
  }
});

systemTest("a token file may be UTF-16 with a byte-order mark, but may have no comment", () => {
  const file = Deno.makeTempFileSync();
  const token = "0123456789abcdef".repeat(2);
  const read = (text: string, encoding: "utf8" | "utf16le" = "utf8") => {
    Deno.writeFileSync(file, Buffer.from(text, encoding));
    return readSingleToken(file);
  };
  try {
    assertEquals(read(`\ufeff${token}\r\n`, "utf16le"), token);
    assertThrows(() => read(token, "utf16le"), ConfigurationError, "has an encoding");
    assertThrows(() => read(`# ours\n${token}`), ConfigurationError, "without comments");
  } finally {
    Deno.removeSync(file);
  }
});

systemTest("a key with U+FFFD can be read and deleted, because it may have been stored", async () => {
  for (const args of [["get"], ["watch"], ["propose", "A", "--delete"]]) {
    const { noted } = await paxos([...args, "--key", "caf\ufffd", "--config", "missing.json"]);
    assertStringIncludes(noted[0]!, "Cannot read the configuration file");
  }
});
