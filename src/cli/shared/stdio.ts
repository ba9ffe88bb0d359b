import { fstatSync, type Stats } from "node:fs";

type Fstat = (fd: number) => Pick<Stats, "isFIFO" | "isCharacterDevice">;

/** Classifies a standard stream. On Windows, fstat throws for the console and NUL, which are both devices. */
export function streamType(fd: number, fstat: Fstat = fstatSync): "pipe" | "device" | "other" {
  try {
    const stats = fstat(fd);
    return stats.isFIFO() ? "pipe" : stats.isCharacterDevice() ? "device" : "other";
  } catch {
    return "device";
  }
}
