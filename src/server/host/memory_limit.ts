import { totalmem } from "node:os";
import process from "node:process";
import { platform } from "../../system/platform/platform.ts";
import { serverPlatform } from "../../system/platform/server_platform.ts";

/** On Deno, reading the cgroups starts two processes. */
const CGROUP_INTERVAL_MS = 60_000;
/** A limit that the runtime overlooks: that of a parent group, or of a container on cgroup v1. */
let overlooked = { bytes: Infinity, readAtMs: -Infinity };

/** Returns the memory of the host or the limit of the process's cgroups, whichever is less. */
export function memoryLimit(nowMs: number = performance.now()): number {
  const reported = Math.min(totalmem(), process.constrainedMemory() || Infinity);
  if (platform.os === "linux" && nowMs - overlooked.readAtMs >= CGROUP_INTERVAL_MS) {
    const bytes = cgroupLimit(serverPlatform.readKernelFiles) ?? overlooked.bytes;
    overlooked = { bytes: bytes < reported ? bytes : Infinity, readAtMs: nowMs };
  }
  return Math.min(reported, overlooked.bytes);
}

/**
 * Returns the lowest limit of the process's cgroup and its parents; `null` if there is no file to tell. See cgroups(7).
 */
export function cgroupLimit(read: (paths: readonly string[]) => string): number | null {
  const groups = read([`/proc/${process.pid}/cgroup`]);
  const v1 = /^\d+:(?:\w+,)*memory(?:,\w+)*:(.*)$/m.exec(groups)?.[1];
  const names = (v1 ?? /^0::(.*)$/m.exec(groups)?.[1])?.split("/").filter((name) => name !== "");
  // A group outside the process's cgroup namespace is not mounted.
  if (names === undefined || names.includes("..")) return null;
  const files = [...names.keys(), names.length].flatMap((at) =>
    v1 === undefined
      ? [[...names.slice(0, at), "memory.max"]]
      // A container has only the end of its path mounted. Version 1 includes the parents' limits in memory.stat.
      : ["memory.stat", "memory.limit_in_bytes"].map((file) => ["memory", ...names.slice(at), file])
  );
  const text = read(files.map((parts) => `/sys/fs/cgroup/${parts.join("/")}`));
  const limits = [...text.matchAll(/^(?:hierarchical_memory_limit )?(\d+)$/gm)].map(([, bytes]) => Number(bytes));
  return text === "" ? null : Math.min(...v1 === undefined ? limits : limits.slice(0, 1));
}
