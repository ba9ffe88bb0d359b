import { fstatSync, type Stats } from "node:fs";
import { ignoreErrors } from "../../system/platform/errors.ts";

type Fstat = (fd: number) => Pick<Stats, "isFIFO" | "isCharacterDevice">;

/** Classifies a standard stream. On Windows, fstat throws for the console and NUL, which are both devices. */
export function streamType(fd: number, fstat: Fstat = fstatSync): "pipe" | "device" | "other" {
  const stats = ignoreErrors(() => fstat(fd));
  if (stats === null) return "device";
  return stats.isFIFO() ? "pipe" : stats.isCharacterDevice() ? "device" : "other";
}
