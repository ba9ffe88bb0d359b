import { isNamed, isOutOfDescriptors, osReason } from "../../../src/system/platform/errors.ts";
import { assertEquals } from "../../assert.ts";

Deno.test("a lack of descriptors is recognized by the error numbers of the operating system", () => {
  const recognized = (os: string) =>
    [4, 23, 24, 240, 10024].filter((number) => isOutOfDescriptors(new Error(`failed (os error ${number})`), os));
  assertEquals(["linux", "darwin", "windows"].map(recognized), [[23, 24], [23, 24], [4, 10024]]);
});

Deno.test("the system errors of Node.js are recognized, also if they come from another realm", () => {
  const missing = Object.assign(new Error("ENOENT: no such file or directory, open '/a, b'"), { code: "ENOENT" });
  assertEquals(osReason(missing), "ENOENT, no such file or directory");
  assertEquals([missing, { ...missing }, null].map((error) => isNamed(error, "NotFound")), [true, true, false]);
  assertEquals(["EMFILE", "ENFILE", "EIO"].map((code) => isOutOfDescriptors({ code })), [true, true, false]);
});
