// Checks that the reference lists exactly the options of `machine`, and the metrics.
import type { MachineDefinition } from "../../src/machine/machine.ts";
import { USER_FIELDS } from "../../src/server/http/counts.ts";
import { assertEquals } from "../assert.ts";
import { systemTest } from "../permissions.ts";
import { read, sectionOf } from "../support/documents.ts";

type Option = keyof MachineDefinition<never, never, never>;

/** The compiler keeps this list complete. */
const OPTIONS: Record<Option, true> = {
  name: true,
  collections: true,
  commands: true,
  queries: true,
  actions: true,
  recurring: true,
  versions: true,
  buildId: true,
  timeLimitMs: true,
  idempotencyTtlMs: true,
  sample: true,
  check: true,
};

function captures(text: string, pattern: RegExp): string[] {
  return Array.from(text.matchAll(pattern), ([, found]) => found!);
}

/** Returns the sorted names in one column of a section's table. Columns count from 1. */
function namesInTable(page: string, title: string, column: number): string[] {
  const rows = captures(sectionOf(read(`src/docs/reference/${page}`), title), /^(\|.*)/gm);
  return rows.flatMap((row) => captures(row.split("|")[column]!, /`(\w+)`/g)).sort();
}

systemTest("machines.md lists every option of machine", () => {
  assertEquals(namesInTable("machines.md", "Options of `machine`", 1), Object.keys(OPTIONS).sort());
});

systemTest("monitoring.md lists every metric", () => {
  // A scrape would lack the metrics that do not apply to its node.
  const source = read("src/server/http/metrics.ts").text
    .replace(/counter\(\s*"\w+/g, "$&_total")
    .replace(/"info",\s*"\w+/g, "$&_info");
  assertEquals(captures(source, /`paxos_(\w*)\$/g), ["token_", "capacity_"], "the prefixes of computed names");
  const names = [
    ...captures(source, /"paxos_(\w+)"/g),
    ...Object.keys(USER_FIELDS).map((field) => `token_${field}`),
    ...captures(source, /perResource\(\s*"(\w+)"/g).map((name) => `capacity_${name}`),
  ];
  assertEquals(namesInTable("monitoring.md", "Metrics", 2), names.sort());
});
