// Renders a node's metrics in the Prometheus text format or as OpenMetrics 1.0.
import { BACKLOG_STATES, type Backlogs } from "../../protocol/activity.ts";
import type { CapacityReport, StatusResult } from "../../protocol/requests.ts";
import type { Traffic } from "../host/messenger.ts";
import { isStall } from "../../protocol/diagnostic.ts";
import { VERSION } from "../../version.ts";
import { type Counts, type Histogram, type RequestCounts, USER_FIELDS, type UserReport } from "./counts.ts";
import { hasQuorum, nodeFindings } from "./findings.ts";
import { type Activity, OUTCOMES } from "./node_view.ts";

const CLASSIC = "text/plain; version=0.0.4; charset=utf-8";
const OPEN_METRICS = "application/openmetrics-text; version=1.0.0; charset=utf-8";

/** Returns the media type to answer with: the classic format, unless the client asks for OpenMetrics. */
export function metricsType(accept: string | null): string {
  return accept?.includes("application/openmetrics-text") ? OPEN_METRICS : CLASSIC;
}

interface MetricSources {
  readonly name: string;
  /** `null` if the node did not respond, in which case the gauges are omitted. */
  readonly status: StatusResult | null;
  readonly counts: Counts;
  readonly traffic: Traffic;
  readonly activity?: Activity | null;
  /** Whether a finding names the token that has caused it. */
  readonly namesTokens?: boolean;
  /** An embedded node has no HTTP service. */
  readonly requests?: RequestCounts;
  readonly users?: readonly UserReport[];
}

type Labels = Readonly<Record<string, string>>;
type Sample = readonly [labels: Labels, value: number, suffix?: string];

interface Family {
  readonly name: string;
  readonly type: "counter" | "gauge" | "info" | "histogram" | "summary";
  readonly help: string;
  readonly samples: readonly Sample[];
}

export function metricsText(sources: MetricSources, type: string): string {
  const families = familiesOf(sources);
  return type === OPEN_METRICS
    ? [...families.flatMap(openMetrics), "# EOF", ""].join("\n")
    : [...families.flatMap(classic), ""].join("\n");
}

function familiesOf(sources: MetricSources): Family[] {
  const { name, status, counts, traffic, activity, requests, users = [], namesTokens = true } = sources;
  const { learned, updates, snapshots, drops, saves } = counts;
  const { outcomes, sent, received, sentBytes, receivedBytes } = traffic;
  return [
    family("info", "paxos_build", "Program version and node name", [[{ version: VERSION, node: name }, 1]]),
    ...status === null ? [] : statusGauges(name, status, namesTokens),
    counter("paxos_instances_learned", "Instances that this node has learned one by one", learned),
    counter("paxos_updates_learned", "Client writes in those instances, whichever node received them", updates),
    counter("paxos_snapshots", "Snapshots installed from peers", snapshots),
    counter("paxos_proposals", "Responses to client writes, by outcome", byLabel("outcome", Object.entries(outcomes))),
    counter("paxos_datagrams_sent", "Datagrams sent", sent),
    counter("paxos_datagrams_received", "Datagrams received, including invalid ones", received),
    counter("paxos_sent_bytes", "Payload bytes sent", sentBytes),
    counter("paxos_received_bytes", "Payload bytes received", receivedBytes),
    counter("paxos_drops", "Dropped messages, by reason", byLabel("reason", [...drops])),
    histogram("paxos_save_seconds", "How long saves took", samplesOf(saves)),
    ...activity ? activityFamilies(activity) : [],
    ...requests === undefined ? [] : httpFamilies(requests, users),
  ];
}

function activityFamilies({ commands, queries, timers, backlogs }: Activity): Family[] {
  const outcomes = (all: typeof commands) =>
    all.flatMap((calls) => OUTCOMES.map((outcome): Sample => [{ name: calls.name, outcome }, calls[outcome]]));
  const runs = Object.entries({ command: commands, query: queries }).flatMap(([type, all]) =>
    all.flatMap((
      { name, runs, run_ms: ms },
    ): Sample[] => [[{ type, name }, runs, "_count"], [{ type, name }, ms / 1000, "_sum"]])
  );
  return [
    counter("paxos_commands", "Commands that this node has learned, whichever node ran them", outcomes(commands)),
    counter("paxos_queries", "Queries that this node has run", outcomes(queries)),
    family("summary", "paxos_run_seconds", "How long calls ran on this node, including repeated runs", runs),
    ...timers === null ? [] : [
      gauge("paxos_timers_pending", "Number of timers that wait for their time", timers.pending),
      gauge("paxos_timers_overdue", "Number of timers whose time has passed", timers.overdue),
      gauge("paxos_timers_overdue_seconds", "Delay of the oldest overdue timer", timers.overdue_ms / 1000),
    ],
    ...backlogs ? [gauge("paxos_actions_held", "Number of actions that a restore has held", backlogs.held)] : [],
    ...backlogs?.actions.length ? actionGauges(backlogs) : [],
  ];
}

function actionGauges({ actions }: Backlogs): Family[] {
  const counts = actions.flatMap((action) =>
    BACKLOG_STATES.map((state): Sample => [{ name: action.name, state }, action[state]])
  );
  const delays = byLabel("name", actions.map(({ name, waiting_ms }) => [name, waiting_ms / 1000]));
  const retrying = byLabel("name", actions.map(({ name, retrying }) => [name, retrying]));
  const attempts = byLabel("name", actions.map(({ name, failed_attempts }) => [name, failed_attempts]));
  return [
    gauge("paxos_actions", "Number of actions in each state", counts),
    gauge("paxos_actions_waiting_seconds", "How long the oldest waiting action has been due", delays),
    gauge("paxos_actions_retrying", "Number of actions that are being retried", retrying),
    gauge("paxos_actions_failed_attempts", "Most failed attempts of an action that is being retried", attempts),
  ];
}

function machineGauges({ machine }: StatusResult): Family[] {
  if (machine === undefined) return [];
  const { later = -1, done = 0, total = done, closed = false } = machine.migration ?? {};
  return [
    gauge("paxos_machine_version", "Version of the state machine's data", machine.version),
    gauge("paxos_migration_steps", "Number of unfinished steps of a migration", later + 1),
    gauge("paxos_migration_done_items", "Number of items that the current step has handled", done),
    gauge("paxos_migration_remaining_items", "Number of items that are left in that step's collection", total - done),
    gauge("paxos_migration_closed", "Whether all calls wait for a migration", Number(closed)),
  ];
}

function httpFamilies(requests: RequestCounts, users: readonly UserReport[]): Family[] {
  const { read, write } = requests.durations;
  const answers = [...requests.answers].map(([key, count]): Sample => {
    const [method = "", code = ""] = key.split(" ");
    return [{ method, code }, count];
  });
  return [
    counter("paxos_http_requests", "HTTP requests, by method and status", answers),
    histogram("paxos_http_request_seconds", "How long reads and writes of values over HTTP took", [
      ...samplesOf(read, { operation: "read" }),
      ...samplesOf(write, { operation: "write" }),
    ]),
    ...Object.entries(USER_FIELDS).map(([field, help]) => {
      const values = users.map((user) => [user.name, user[field as keyof typeof USER_FIELDS]] as const);
      return gauge(`paxos_token_${field}`, help, byLabel("token", values));
    }),
  ];
}

function statusGauges(name: string, status: StatusResult, namesTokens: boolean): Family[] {
  const { nodeInstanceNumber, master, leaseRemainingMs, mode, peers, troubles, uptimeMs, votes, usage } = status;
  const { transfer, timers, capacity = [] } = status;
  const findings = nodeFindings(name, status);
  const shortages = findings.filter(({ level }) => level === "warning");
  const labels = findings.map(({ code, level, token = "", detail }) => ({
    code,
    level,
    token: namesTokens ? token : "",
    ...(detail && { detail }),
  }));
  const findingCounts = [...Map.groupBy(labels, (one) => JSON.stringify(one)).values()]
    .map((same): Sample => [same[0]!, same.length]);
  const peersUp = byLabel("peer", peers.map(({ name, answers }) => [name, answers]));
  const remainingBytes = transfer === undefined ? 0 : Math.max(transfer.totalBytes - transfer.bytes, 0);
  const leases = mode === "plain" ? [] : [
    gauge("paxos_lease_held", "Whether this node is the master", Number(master === name)),
    gauge("paxos_lease_known", "Whether this node knows of a master", Number(master !== null)),
    gauge("paxos_lease_remaining_seconds", "Time until the lease expires", (leaseRemainingMs ?? 0) / 1000),
  ];
  return [
    gauge("paxos_uptime_seconds", "Time since the node started", uptimeMs / 1000),
    gauge("paxos_instance_number", "The instance that this node is deciding", nodeInstanceNumber),
    gauge("paxos_votes", "Whether this node has a vote", Number(votes)),
    gauge("paxos_quorum", "Whether a majority of voters responded during this scrape", Number(hasQuorum(status))),
    gauge("paxos_stalled", "Whether updates are not decided despite a quorum", Number(troubles.some(isStall))),
    gauge("paxos_troubles", "Number of active diagnostics and shortages", troubles.length + shortages.length),
    gauge("paxos_findings", "Number of findings, as /status lists them", findingCounts),
    gauge("paxos_peer_up", "Whether the peer responded during this scrape", peersUp),
    ...leases,
    ...usage === undefined ? [] : [
      gauge("paxos_store_bytes", "Size of the replicated state", usage.bytes),
      gauge("paxos_store_limit_bytes", "Size at which the store is full", usage.maxBytes),
      gauge(
        "paxos_store_no_room",
        "Whether the hosts lack disk space or memory for the store to grow",
        Number("noRoom" in status),
      ),
      gauge("paxos_store_keys", "Number of keys", usage.keys),
      gauge("paxos_store_leases", "Number of key leases and Consul sessions", usage.leases),
      gauge("paxos_store_lease_bytes", "Size of the key leases", usage.leaseBytes),
      gauge("paxos_store_lease_limit_bytes", "Size at which new leases are refused", usage.maxLeaseBytes),
      gauge("paxos_index_bytes", "Estimated memory of this node's indexes", usage.indexBytes ?? 0),
    ],
    ...timers === undefined ? [] : [
      gauge("paxos_timers_failed", "Number of failed timers that are kept", timers.failed),
      gauge("paxos_timers_dropped", "Number of failed timers that an earlier release has dropped", timers.dropped),
    ],
    gauge("paxos_receiving", "Whether this node is receiving the store", Number(transfer !== undefined)),
    gauge("paxos_transfer_remaining_bytes", "Size of the keys that this node has yet to receive", remainingBytes),
    ...machineGauges(status),
    ...capacityGauges(capacity),
    ...credentialGauges(status),
  ];
}

function credentialGauges({ credentials }: StatusResult): Family[] {
  if (credentials === undefined) return [];
  const { warnings, certificateExpiresMs: atMs } = credentials;
  return [
    gauge("paxos_credential_warnings", "Expiring certificates and failed reloads", warnings.length),
    ...atMs === null
      ? []
      : [gauge("paxos_certificate_expiry_timestamp_seconds", "When the certificate expires", atMs / 1000)],
  ];
}

function capacityGauges(capacity: readonly CapacityReport[]): Family[] {
  const perResource = (name: string, help: string, valueOf: (report: CapacityReport) => number): Family =>
    gauge(`paxos_capacity_${name}`, help, byLabel("resource", capacity.map((one) => [one.resource, valueOf(one)])));
  return capacity.length === 0 ? [] : [
    perResource("limit_bytes", "What the host offers this node", (report) => report.limitBytes),
    perResource("needed_bytes", "Estimated need of the present store", (report) => report.neededBytes),
    perResource("needed_at_quota_bytes", "Estimated need of a full store", (report) => report.neededAtQuotaBytes),
    perResource("warning", "Whether the resource is nearly exhausted", ({ level }) => Number(level === "warning")),
  ];
}

function samplesOf({ boundsMs, buckets, count, sumMs }: Histogram, labels: Labels = {}): Sample[] {
  const samples = boundsMs.map((boundMs, index): Sample => [
    { ...labels, le: String(boundMs / 1000) },
    buckets[index] ?? 0,
    "_bucket",
  ]);
  const totals: Sample[] = [[labels, count, "_count"], [labels, sumMs / 1000, "_sum"]];
  return [...samples, [{ ...labels, le: "+Inf" }, count, "_bucket"], ...totals];
}

/** Returns a sample for each value of the label, except for those that are not measured. */
function byLabel(label: string, values: readonly (readonly [string, number | boolean | null])[]): Sample[] {
  return values.flatMap(([key, value]): Sample[] => value === null ? [] : [[{ [label]: key }, Number(value)]]);
}

/** If `value` is a number, the family has that one sample, without labels. */
function family(type: Family["type"], name: string, help: string, value: number | readonly Sample[]): Family {
  return { name, type, help, samples: typeof value === "number" ? [[{}, value]] : value };
}

const counter = family.bind(null, "counter");
const gauge = family.bind(null, "gauge");
const histogram = family.bind(null, "histogram");

/** What OpenMetrics adds to the names of samples. In the classic format it is part of the metric's name. */
const SUFFIX = { counter: "_total", info: "_info", gauge: "", histogram: "", summary: "" } as const;

function openMetrics({ name, type, help, samples }: Family): string[] {
  // OpenMetrics requires the name to end with the unit.
  const unit = /_(bytes|seconds)$/.exec(name)?.[1];
  return [
    `# TYPE ${name} ${type}`,
    ...unit === undefined ? [] : [`# UNIT ${name} ${unit}`],
    `# HELP ${name} ${help}.`,
    ...samples.map((sample) => sampleLine(name + SUFFIX[type], sample)),
  ];
}

function classic({ name, type, help, samples }: Family): string[] {
  const full = name + SUFFIX[type];
  return [
    `# HELP ${full} ${help}.`,
    `# TYPE ${full} ${type === "info" ? "gauge" : type}`,
    ...samples.map((sample) => sampleLine(full, sample)),
  ];
}

function sampleLine(name: string, [labels, value, suffix = ""]: Sample): string {
  const pairs = Object.entries(labels).map(([label, value]) => `${label}="${escapeLabel(value)}"`);
  return `${name}${suffix}${pairs.length === 0 ? "" : `{${pairs.join(",")}}`} ${value}`;
}

function escapeLabel(value: string): string {
  return value.replaceAll("\\", "\\\\").replaceAll('"', '\\"').replaceAll("\n", "\\n");
}
