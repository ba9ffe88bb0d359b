import { assertEquals } from "../assert.ts";
import { streamType } from "../../src/cli/shared/stdio.ts";

Deno.test("a stream counts as a device if fstat throws, as for the Windows console and NUL", () => {
  const fstat = () => {
    throw new Error("Incorrect function. (os error 1)");
  };
  assertEquals([streamType(0, fstat), streamType(1, fstat)], ["device", "device"]);
});

Deno.test("streamType distinguishes pipes, devices and files", () => {
  const fstat = (fd: number) => ({ isFIFO: () => fd === 0, isCharacterDevice: () => fd === 1 });
  assertEquals([0, 1, 2].map((fd) => streamType(fd, fstat)), ["pipe", "device", "other"]);
});
