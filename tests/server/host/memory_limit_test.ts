import { cgroupLimit, memoryLimit } from "../../../src/server/host/memory_limit.ts";
import { serverPlatform } from "../../../src/system/platform/server_platform.ts";
import { assertEquals } from "../../assert.ts";
import { succeeds, systemTest } from "../../permissions.ts";

/** What cgroup v1 shows for a group without a limit. */
const UNLIMITED = 2 ** 63 - 4096;

/** Returns a reader for a process in `groups`, with these files in /sys/fs/cgroup. */
function host(groups: string, files: Readonly<Record<string, string | number>>): (paths: readonly string[]) => string {
  const textOf = (path: string) => path.startsWith("/proc/") ? groups : files[path.replace("/sys/fs/cgroup/", "")];
  return (paths) => paths.map(textOf).map((text) => text === undefined ? "" : `${text}\n`).join("");
}

Deno.test("on cgroup v2, the lowest limit of the group and its parents counts", () => {
  const files = { "a/memory.max": 300, "a/b/memory.max": "max", "a/b/c/memory.max": 500, "c/memory.max": 100 };
  assertEquals(cgroupLimit(host("0::/a/b/c", files)), 300);
  assertEquals(cgroupLimit(host("0::/", { "memory.max": 200 })), 200, "the root of a cgroup namespace");
  assertEquals(cgroupLimit(host("0::/a", { "a/memory.max": "max" })), Infinity);
  assertEquals(cgroupLimit(host("0::/../a", { "memory.max": 200 })), null, "a group outside the namespace");
  assertEquals(cgroupLimit(host("", files)), null);
});

Deno.test("on cgroup v1, the hierarchical limit counts, also if only a container's group is mounted", () => {
  const stat = (bytes: number) => `rss 7\nhierarchical_memory_limit ${bytes}\nhierarchical_memsw_limit 9`;
  const groups = "5:cpu,cpuacct:/other\n4:memory:/docker/1f\n0::/";
  assertEquals(cgroupLimit(host(groups, { "memory/memory.limit_in_bytes": 300 })), 300);
  const files = {
    "memory/docker/1f/memory.limit_in_bytes": UNLIMITED,
    "memory/docker/1f/memory.stat": stat(400),
    "memory/1f/memory.stat": stat(100),
  };
  assertEquals(cgroupLimit(host(groups, files)), 400);
  assertEquals(cgroupLimit(host("4:blkio,memory:/docker/1f/app", { "memory/app/memory.stat": stat(200) })), 200);
});

systemTest("a parent's limit is read once a minute, and survives a failed read", () => {
  const { readKernelFiles } = serverPlatform;
  // Later than any read by another test in this process, even one in virtual time.
  const start = 1e13;
  const at = (seconds: number, files: Readonly<Record<string, number>>) => {
    serverPlatform.readKernelFiles = host("0::/a/b", files);
    return memoryLimit(start + 1000 * seconds);
  };
  try {
    assertEquals(at(60, { "a/memory.max": 300 }), 300);
    assertEquals([at(70, { "a/memory.max": 400 }), at(121, {}), at(182, { "a/memory.max": 400 })], [300, 300, 400]);
  } finally {
    // Other tests share the cached limit.
    at(300, { "a/memory.max": UNLIMITED });
    serverPlatform.readKernelFiles = readKernelFiles;
  }
}, { needs: [succeeds("Linux", "test", "-d", "/proc/self")] });
