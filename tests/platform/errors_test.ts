import { isOutOfDescriptors } from "../../src/platform/errors.ts";
import { assertEquals } from "../assert.ts";

Deno.test("a lack of descriptors is recognized by the error numbers of the operating system", () => {
  const recognized = (os: string) =>
    [4, 23, 24, 240, 10024].filter((number) => isOutOfDescriptors(new Error(`failed (os error ${number})`), os));
  assertEquals(["linux", "darwin", "windows"].map(recognized), [[23, 24], [23, 24], [4, 10024]]);
});
