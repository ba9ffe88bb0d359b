// Formats the counts of a node for Prometheus: in its classic text format, or as OpenMetrics 1.0.
import type { StatusResult } from "../node/requests.ts";
import type { Traffic } from "../server/messenger.ts";
import { VERSION } from "../version.ts";
import type { Counts } from "./counts.ts";
import type { Histogram } from "./histogram.ts";
import type { RequestCounts } from "./request_counts.ts";

const CLASSIC = "text/plain; version=0.0.4; charset=utf-8";
const OPEN_METRICS = "application/openmetrics-text; version=1.0.0; charset=utf-8";

/** Returns the media type to answer with: the classic format, unless the client asks for OpenMetrics. */
export function metricsType(accept: string | null): string {
  return accept?.includes("application/openmetrics-text") ? OPEN_METRICS : CLASSIC;
}

/** What the metrics tell about. */
export interface Measured {
  /** The node's name. */
  readonly name: string;
  /** Its status. Without it, some metrics are missing. */
  readonly status: StatusResult | null;
  /** Its events. */
  readonly counts: Counts;
  /** Its datagrams. */
  readonly traffic: Traffic;
  /** The requests over HTTP. */
  readonly requests: RequestCounts;
}

type Labels = Readonly<Record<string, string>>;
type Sample = readonly [labels: Labels, value: number, suffix?: string];

interface Family {
  readonly name: string;
  readonly type: "counter" | "gauge" | "info" | "histogram";
  readonly help: string;
  readonly samples: readonly Sample[];
  readonly unit?: string;
}

/** Returns the metrics as a text of this media type. */
export function metricsText(measured: Measured, type: string): string {
  const families = familiesOf(measured);
  return type === OPEN_METRICS
    ? [...families.flatMap(openMetrics), "# EOF", ""].join("\n")
    : [...families.flatMap(classic), ""].join("\n");
}

function familiesOf({ name, status, counts, traffic, requests }: Measured): Family[] {
  const { learned, snapshots, drops, saves } = counts;
  const { outcomes, sent, received, sentBytes, receivedBytes } = traffic;
  const { read, write } = requests.durations;
  return [
    {
      name: "paxos_build",
      type: "info",
      help: "The program and the node",
      samples: [[{ version: VERSION, node: name }, 1]],
    },
    ...status === null ? [] : ofStatus(name, status),
    counter("paxos_instances_learned", "Instances that this node has learned one by one", learned),
    counter("paxos_snapshots", "How often a snapshot of a peer has brought this node up to date", snapshots),
    {
      ...counter("paxos_proposals", "Answers to clients that wanted to write, by outcome", 0),
      samples: Object.entries(outcomes).map(([outcome, count]) => [{ outcome }, count]),
    },
    counter("paxos_datagrams_sent", "Datagrams that left", sent),
    counter("paxos_datagrams_received", "Datagrams that came, whatever they were", received),
    counter("paxos_sent_bytes", "Payload of the datagrams that left", sentBytes, "bytes"),
    counter("paxos_received_bytes", "Payload of the datagrams that came", receivedBytes, "bytes"),
    {
      ...counter("paxos_drops", "What was thrown away", 0),
      samples: [...drops].map(([reason, count]) => [{ reason }, count]),
    },
    histogram("paxos_save_seconds", "How long saves took", samplesOf(saves)),
    {
      ...counter("paxos_http_requests", "HTTP requests, by method and status", 0),
      samples: [...requests.answers].map(([key, count]) => {
        const [method = "", code = ""] = key.split(" ");
        return [{ method, code }, count];
      }),
    },
    histogram("paxos_http_request_seconds", "How long reads and writes of values over HTTP took", [
      ...samplesOf(read, { operation: "read" }),
      ...samplesOf(write, { operation: "write" }),
    ]),
  ];
}

function ofStatus(name: string, status: StatusResult): Family[] {
  const { nodeInstanceNumber, master, leaseRemainingMs, mode, peers, troubles, uptimeMs, votes } = status;
  const leases = mode === "plain" ? [] : [
    gauge("paxos_lease_held", "Whether this node is the master", Number(master === name)),
    gauge("paxos_lease_known", "Whether this node knows of a master", Number(master !== null)),
    gauge("paxos_lease_remaining_seconds", "What is left of the lease", (leaseRemainingMs ?? 0) / 1000, "seconds"),
  ];
  return [
    gauge("paxos_uptime_seconds", "Since the node was started", uptimeMs / 1000, "seconds"),
    gauge("paxos_instance_number", "The instance that this node is deciding", nodeInstanceNumber),
    gauge("paxos_votes", "Whether this node has a vote", Number(votes)),
    gauge("paxos_troubles", "What is wrong, as far as this node can see", troubles.length),
    {
      ...gauge("paxos_peer_up", "Whether the peer has answered when this was asked for", 0),
      samples: peers.flatMap(({ name: peer, answers }): Sample[] =>
        answers === null ? [] : [[{ peer }, Number(answers)]]
      ),
    },
    ...leases,
  ];
}

function samplesOf({ boundsMs, within, count, sumMs }: Histogram, labels: Labels = {}): Sample[] {
  const buckets = boundsMs.map((boundMs, place): Sample => [
    { ...labels, le: String(boundMs / 1000) },
    within[place] ?? 0,
    "_bucket",
  ]);
  return [...buckets, [{ ...labels, le: "+Inf" }, count, "_bucket"], [labels, count, "_count"], [
    labels,
    sumMs / 1000,
    "_sum",
  ]];
}

function counter(name: string, help: string, value: number, unit?: string): Family {
  return { name, type: "counter", help, samples: [[{}, value]], ...(unit !== undefined && { unit }) };
}

function gauge(name: string, help: string, value: number, unit?: string): Family {
  return { name, type: "gauge", help, samples: [[{}, value]], ...(unit !== undefined && { unit }) };
}

function histogram(name: string, help: string, samples: readonly Sample[]): Family {
  return { name, type: "histogram", help, samples, unit: "seconds" };
}

/** What OpenMetrics adds to the names of samples. In the classic format it is part of the metric's name. */
const SUFFIX = { counter: "_total", info: "_info", gauge: "", histogram: "" } as const;

function openMetrics({ name, type, help, unit, samples }: Family): string[] {
  return [
    `# TYPE ${name} ${type}`,
    ...unit === undefined ? [] : [`# UNIT ${name} ${unit}`],
    `# HELP ${name} ${help}.`,
    ...samples.map((sample) => line(name + SUFFIX[type], sample)),
  ];
}

function classic({ name, type, help, samples }: Family): string[] {
  const full = name + SUFFIX[type];
  return [
    `# HELP ${full} ${help}.`,
    `# TYPE ${full} ${type === "info" ? "gauge" : type}`,
    ...samples.map((sample) => line(full, sample)),
  ];
}

function line(name: string, [labels, value, suffix = ""]: Sample): string {
  const pairs = Object.entries(labels).map(([label, value]) => `${label}="${escapeLabel(value)}"`);
  return `${name}${suffix}${pairs.length === 0 ? "" : `{${pairs.join(",")}}`} ${value}`;
}

function escapeLabel(value: string): string {
  return value.replaceAll("\\", "\\\\").replaceAll('"', '\\"').replaceAll("\n", "\\n");
}
