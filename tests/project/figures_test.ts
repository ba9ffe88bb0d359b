// Compares the figures in the pages on internals with the source. Most of the constants are private to their modules,
// so this reads their declarations.
import { readdirSync } from "node:fs";
import { assert, assertEquals } from "../assert.ts";
import { systemTest } from "../permissions.ts";
import { read } from "../support/documents.ts";

type Figure = readonly [phrase: string, file: string, declaration: string];

/** The figures of each page. All paths start at `src`. */
const FIGURES: Readonly<Record<string, readonly Figure[]>> = {
  "docs/internals/protocol.md": [
    ["1 to 64 characters", "protocol/wire/client_shapes.ts", "requestId = text(64, 1);"],
    ["within 50 ms", "client/transport/timing.ts", "MIN_RETRY_MS = 50;"],
    ["up to 500 ms", "client/transport/timing.ts", "MAX_RETRY_MS = 500;"],
    ["over 1,200 bytes", "system/net/datagram_socket.ts", "MAX_REMOTE_BYTES = 1200;"],
    ["× 2,048", "store/steps.ts", "POSITIONS = 2048;"],
    ["after 10 seconds", "protocol/wire/relay.ts", "HOLD_MS = 10_000;"],
  ],
  "docs/internals/safety.md": [
    ["1,024 instances", "node/replication/state_checksums.ts", "CHECKSUM_INSTANCES = 1024;"],
    ["drift of at most 2.5 %", "node/strategies/lease/lease.ts", "LEASE_MARGIN = 0.05;"],
    ["95 % of the window", "node/strategies/lease/lease.ts", "LEASE_MARGIN = 0.05;"],
    ["a third of the window", "node/strategies/lease/lease.ts", "RENEW_AFTER_SHARE = 1 / 3;"],
    ["1.06 times", "node/execution/lease_expiry.ts", "DRIFT_ALLOWANCE = 1.06;"],
  ],
  "docs/internals/storage.md": [
    ["blocks of 4,096 bytes", "node/log/frames.ts", "BLOCK_BYTES = 4096;"],
    ["reaches 16 MB", "node/sizes.ts", "journal: 16_000_000,"],
    ["an eighth of the store's weight", "node/log/checkpoints.ts", "JOURNAL_SHARE = 1 / 8;"],
    ["up to a minute", "node/strategies/lease/lease_extension.ts", "MAX_IDLE_MS = 60_000;"],
  ],
  "paxos/README.md": [["1334 to 1336", "paxos/example.ts", '"1334,1335,1336"']],
};

systemTest("the figures in the pages on internals match their constants", () => {
  for (const [page, figures] of Object.entries(FIGURES)) {
    const text = read(`src/${page}`).text.replace(/\s+/g, " ");
    for (const [phrase, file, declaration] of figures) {
      assert(text.includes(phrase), `${page} no longer says "${phrase}"`);
      assert(read(`src/${file}`).text.includes(declaration), `${page} says "${phrase}", but ${file} has changed`);
    }
  }
});

systemTest("the reading list's title gives the non-blank lines of its files, to the nearest hundred", () => {
  const files = readdirSync(new URL("../../src/paxos/", import.meta.url), { recursive: true, encoding: "utf8" });
  // core.ts only exports the others.
  const listed = files.filter((path) => path.endsWith(".ts") && path !== "core.ts");
  const lines = listed.flatMap((path) => read(`src/paxos/${path}`).text.split("\n")).filter((line) => line !== "");
  const rounded = Math.round(lines.length / 100) * 100;
  const [title] = read("src/paxos/README.md").text.split("\n");
  assertEquals(title, `# Multi-Paxos in ${rounded.toLocaleString("en")} lines`);
});
