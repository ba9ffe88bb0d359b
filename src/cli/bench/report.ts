// The output of `paxos bench`.

export interface Measured {
  /** The number of successful operations. */
  readonly ops: number;
  readonly opsPerSecond: number;
  readonly p50Ms: number | null;
  readonly p99Ms: number | null;
  readonly maxMs: number | null;
  /** The number of operations that were refused or have an unknown outcome. */
  readonly errors: number;
  /** CPU time per operation, summed over all nodes; `null` if unknown. */
  readonly cpuUsPerOp: number | null;
  /** The largest resident set of any node at the end; `null` if unknown. */
  readonly memoryBytes: number | null;
}

export interface BenchReport {
  readonly clients: number;
  /** How long each kind of operation was measured. */
  readonly seconds: number;
  readonly mode: "plain" | "master";
  readonly writes: Measured;
  readonly reads: Measured;
  readonly bound: Measured;
  /** The baseline with message validation, sessions and a complete state file. */
  readonly fairBound: Measured;
}

export function reportToJson({ clients, seconds, mode, writes, reads, bound, fairBound }: BenchReport): unknown {
  return {
    clients,
    seconds,
    mode,
    ...measuredToJson(writes),
    reads: measuredToJson(reads),
    bound: measuredToJson(bound),
    fair_bound: measuredToJson(fairBound),
  };
}

function measuredToJson(measured: Measured): Record<string, number | null> {
  return {
    ops: measured.ops,
    ops_per_second: measured.opsPerSecond,
    p50_ms: measured.p50Ms,
    p99_ms: measured.p99Ms,
    max_ms: measured.maxMs,
    errors: measured.errors,
    cpu_us_per_op: measured.cpuUsPerOp,
    memory_bytes: measured.memoryBytes,
  };
}

const HEADER = ["", "ops/s", "p50 ms", "p99 ms", "max ms", "errors", "CPU us/op", "MB per node"];

export function reportLines({ clients, seconds, mode, writes, reads, bound, fairBound }: BenchReport): string[] {
  const results = Object.entries({ writes, reads, baseline: bound, "fair baseline": fairBound });
  const rows = [HEADER, ...results.map(([name, measured]) => row(name, measured))];
  const widths = HEADER.map((_, column) => Math.max(...rows.map((row) => row[column]!.length)));
  const table = rows.map((row) => row.map((cell, i) => i === 0 ? cell.padEnd(widths[i]!) : cell.padStart(widths[i]!)));
  const compared = ({ opsPerSecond, p50Ms }: Measured) =>
    `Compared with it, the cluster has ${ratioText(writes.opsPerSecond, opsPerSecond)} the throughput and ` +
    `${ratioText(writes.p50Ms, p50Ms)} the median latency.`;
  return [
    `${clients} client${clients === 1 ? "" : "s"}, ${mode} mode, ${seconds} s each`,
    "",
    ...table.map((row) => row.join("  ").trimEnd()),
    "",
    "The baseline is a minimal program that replicates the same writes, without elections, sessions or validation.",
    compared(bound),
    "The fair baseline adds validation, sessions and a complete state file.",
    compared(fairBound),
  ];
}

function row(name: string, measured: Measured): string[] {
  const { opsPerSecond, p50Ms, p99Ms, maxMs, errors, cpuUsPerOp, memoryBytes } = measured;
  const latencies = [fixedOrDash(p50Ms, 3), fixedOrDash(p99Ms, 3), fixedOrDash(maxMs, 1)];
  const resources = [fixedOrDash(cpuUsPerOp, 1), fixedOrDash(memoryBytes && memoryBytes / 1e6, 0)];
  return [name, Math.round(opsPerSecond).toLocaleString("en"), ...latencies, String(errors), ...resources];
}

function ratioText(own: number | null, other: number | null): string {
  return own === null || other === null ? "an unknown multiple of" : `${(own / other).toFixed(2)} times`;
}

function fixedOrDash(number: number | null, digits: number): string {
  return number === null ? "-" : number.toFixed(digits);
}
