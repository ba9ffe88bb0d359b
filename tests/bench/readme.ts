// The README's summary of the benchmarks page.
const README = new URL("../../README.md", import.meta.url);
const PAGE = "src/docs/reference/benchmarks.md";

export function speedSummary(): string {
  const page = Deno.readTextFileSync(new URL(PAGE, README)).replaceAll("**", "");
  /** The default mode follows the peer's column. */
  const row = (title: string) =>
    new RegExp(`^\\| ${title} +\\|[^|]+\\| (?<rate>\\S+) \\((?<ratio>.*?)×`, "m").exec(page)?.groups;
  const [many, cold] = [row("put, 64 clients")!, row("put, 1 client, cold")];
  return `- **Speed:** On two cores, 64 clients commit ${many.rate} writes per second, ${many.ratio} times as many ` +
    `as with ${/\| (etcd \d+\.\d+)/.exec(page)![1]}. A single client gets ${row("put, 1 client")!.ratio} times ` +
    `etcd's rate${
      cold ? ` on a warm cluster, and ${cold.ratio} times on a fresh one` : ""
    }. Over HTTP, 64 clients write at ` +
    `${row("PUT, 64 clients")!.ratio} times Consul's rate, and read at ${row("GET, 64 clients")!.ratio} times ` +
    `([method and all figures](${PAGE})).`;
}

export function writeSpeedSummary(): void {
  const text = Deno.readTextFileSync(README);
  Deno.writeTextFileSync(README, text.replace(/^- \*\*Speed:\*\*.*(\n {2}.*)*/m, speedSummary));
  new Deno.Command(Deno.execPath(), { args: ["fmt", "README.md"], cwd: new URL(".", README) }).outputSync();
}
