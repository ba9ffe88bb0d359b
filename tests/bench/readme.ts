// The README's summary of the benchmarks page.
const README = new URL("../../README.md", import.meta.url);
const PAGE = "src/docs/reference/benchmarks.md";

export function speedSummary(): string {
  const page = Deno.readTextFileSync(new URL(PAGE, README)).replaceAll("**", "");
  /**
   * Returns the figures of the first row with this title. The peer's comes first, and then that of the default mode.
   */
  const cells = (title: string) =>
    new RegExp(`^\\| ${title} +\\|(.*)`, "m").exec(page)![1]!.split("|").map((cell) => cell.trim());
  /** The first table with a workload has its rates, followed by their ratios. */
  const rate = (title: string) => cells(title)[1];
  const ratio = (title: string) => cells(title)[3]!.replace("×", "");
  const peer = (name: string) => new RegExp(`\\| (${name} \\d+\\.\\d+)`).exec(page)![1];
  /** Returns the medians of the default mode and of etcd. The first table with the row has three nodes and 20 ms. */
  const apart = (title: string) => {
    const [etcd, ours] = cells(title).map(Number);
    return { ours: ours!.toFixed(1), etcd: etcd!.toFixed(1) };
  };
  const [leader, changing, busy] = [
    "now and then, at the leader",
    "now and then, at changing nodes",
    "16 clients, at the leader",
  ]
    .map((title) => apart(`put, ${title}`));
  return `- **Speed:** On loopback and two cores, 64 clients of the leader commit ${
    rate("put, 64 clients")
  } writes per second, ` +
    `${ratio("put, 64 clients")} times as many as with ${peer("etcd")}. The ratio is ` +
    `${ratio("put, 64 clients on all nodes")} if they use all nodes, and ${
      ratio("put, 1 client")
    } for a single client. ` +
    `Over HTTP, 64 clients write at ${ratio("PUT, 64 clients")} times the rate of ${peer("Consul")}, and read at ` +
    `${ratio("GET, 64 clients")} times its rate. With 20 ms between three nodes, an occasional write takes ` +
    `${leader!.ours} round trips at the leader (etcd: ${leader!.etcd}), and ${
      changing!.ours
    } if clients change nodes ` +
    `(etcd: ${changing!.etcd}). With 16 clients at the leader, a write takes ${busy!.ours} (etcd: ${
      busy!.etcd
    }). At 2 ms, etcd ` +
    `writes faster in most cases ([method and all figures](${PAGE})).`;
}

export function writeSpeedSummary(): void {
  const text = Deno.readTextFileSync(README);
  Deno.writeTextFileSync(README, text.replace(/^- \*\*Speed:\*\*.*(\n {2}.*)*/m, speedSummary));
  new Deno.Command(Deno.execPath(), { args: ["fmt", "README.md"], cwd: new URL(".", README) }).outputSync();
}
