import { Counts, RequestCounts, SAVE_BOUNDS_MS } from "../../../src/server/http/counts.ts";
import { metricsText, metricsType } from "../../../src/server/http/metrics.ts";
import { PlainNode } from "../../../src/mod.ts";
import { DEFAULT_SETTINGS } from "../../../src/node/ports.ts";
import type { StatusResult } from "../../../src/protocol/requests.ts";
import { assert, assertEquals, assertThrows } from "../../assert.ts";
import { MetricsError, readMetrics } from "./open_metrics.ts";

const STATUS: StatusResult = {
  result: "status",
  nodeInstanceNumber: 7,
  value: "x",
  promisedId: null,
  acceptedId: null,
  master: "A",
  leaseRemainingMs: 2500,
  leaseWaitMs: 0,
  mode: "master",
  pid: 1,
  uptimeMs: 1500,
  votes: true,
  members: [],
  peers: [{ name: "B", heardMs: 1, answers: true }, { name: "C", heardMs: null, answers: false }],
  troubles: [{ kind: "other", about: null, text: "the moon is full" }],
};

const TRAFFIC = {
  ...{ sent: 10, sentBytes: 1000, received: 9, receivedBytes: 900 },
  outcomes: { chosen: 3, not_chosen: 2, unknown: 1 },
};
const OPEN_METRICS = metricsType("application/openmetrics-text;version=1.0.0,text/plain;q=0.5");
const CLASSIC = metricsType(null);

function metrics(status: StatusResult | null, type = OPEN_METRICS): string {
  const requests = new RequestCounts();
  const url = "http://localhost/values/x";
  requests.add("PUT", new URL(url), 412, 2);
  return metricsText({ name: "A", status, counts: counts(), traffic: TRAFFIC, requests }, type);
}

function counts(): Counts {
  const counts = new Counts();
  const node = new PlainNode({
    name: "A",
    founders: new Map([["A", ""]]),
    env: { now: () => 0, random: () => 0 },
    settings: DEFAULT_SETTINGS,
  });
  for (const saveMs of [0.05, 0.25, 3, 9999]) counts.add({ kind: "saved", state: node.save(), saveMs });
  for (let i = 0; i < 5; i++) counts.add({ kind: "chosen", instanceNumber: i, entry: {}, results: [] });
  counts.add({ kind: "caught_up", instanceNumber: 9, from: "B" });
  counts.add({ kind: "dropped", counts: new Map([["not UTF-8", 1]]) });
  counts.add({ kind: "dropped", counts: new Map([["not UTF-8", 1], ['a "strange"\\reason\n', 1]]) });
  return counts;
}

Deno.test("metrics are valid OpenMetrics, with escaped labels and cumulative histogram buckets", () => {
  const samples = readMetrics(metrics(STATUS));
  const expected: Record<string, number> = {
    paxos_instance_number: 7,
    paxos_uptime_seconds: 1.5,
    paxos_troubles: 1,
    'paxos_peer_up{peer="B"}': 1,
    'paxos_peer_up{peer="C"}': 0,
    paxos_lease_held: 1,
    paxos_lease_remaining_seconds: 2.5,
    paxos_instances_learned_total: 5,
    paxos_datagrams_received_total: 9,
    'paxos_drops_total{reason="not UTF-8"}': 2,
    'paxos_drops_total{reason="a \\"strange\\"\\\\reason\\n"}': 1,
    'paxos_save_seconds_bucket{le="0.0001"}': 1,
    'paxos_save_seconds_bucket{le="0.00025"}': 2,
    'paxos_save_seconds_bucket{le="0.005"}': 3,
    'paxos_save_seconds_bucket{le="2.5"}': 3,
    'paxos_save_seconds_bucket{le="+Inf"}': 4,
    paxos_save_seconds_count: 4,
    'paxos_proposals_total{outcome="unknown"}': 1,
    'paxos_http_requests_total{method="PUT",code="412"}': 1,
    'paxos_http_request_seconds_count{operation="write"}': 1,
  };
  for (const [name, value] of Object.entries(expected)) assertEquals(samples.get(name), value, name);
  assertEquals([...SAVE_BOUNDS_MS].sort((a, b) => a - b), SAVE_BOUNDS_MS);
});

Deno.test("metrics omit gauges without a node status, and lease gauges without a master", () => {
  const silent = readMetrics(metrics(null));
  assertEquals(silent.get("paxos_instances_learned_total"), 5);
  assertEquals(silent.has("paxos_instance_number"), false);
  const plain = readMetrics(metrics({ ...STATUS, mode: "plain" }));
  assert(![...plain.keys()].some((name) => name.includes("lease")));
});

Deno.test("metrics default to the Prometheus text format, with _total in counter names", () => {
  const lines = (metrics(STATUS, CLASSIC)).split("\n");
  const at = lines.indexOf("# TYPE paxos_instances_learned_total counter");
  assertEquals(lines.slice(at - 1, at + 2), [
    "# HELP paxos_instances_learned_total Instances that this node has learned one by one.",
    "# TYPE paxos_instances_learned_total counter",
    "paxos_instances_learned_total 5",
  ]);
  assert(!lines.some((line) => line.startsWith("# UNIT") || line === "# EOF"));
});

Deno.test("the test's OpenMetrics parser rejects malformed input", () => {
  const good = metrics(STATUS);
  const broken = [
    good.replace("# EOF\n", ""),
    good.replace("paxos_instances_learned_total", "paxos_instances_learned"),
    good.replace(/paxos_troubles 1/, "paxos_troubles one"),
    good.replace(/# TYPE paxos_snapshots counter/, "# TYPE paxos_troubles gauge"),
    good.replace("# UNIT paxos_sent_bytes bytes", "# UNIT paxos_sent_bytes octets"),
    good.replace(/(paxos_troubles 1\n)/, "$1$1"),
  ];
  for (const text of broken) assertThrows(() => readMetrics(text), MetricsError);
});

Deno.test("metrics show the progress of a migration, but not its collection", () => {
  const migration = { step: "each", target: "orders", done: 30, total: 100, later: 1, closed: true };
  const text = metrics({ ...STATUS, machine: { name: "shop", version: 2, next: null, lacking: [], migration } });
  const names = ["steps", "done_items", "remaining_items", "closed"];
  assertEquals(names.map((name) => readMetrics(text).get(`paxos_migration_${name}`)), [2, 30, 70, 1]);
  assert(!text.includes("orders"));
});
