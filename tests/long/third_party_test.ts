// Tests the documented configurations for nginx, HAProxy, Prometheus and shells against the real programs.
import { freePorts } from "../../src/cli/shared/local_cluster.ts";
import { assert, assertEquals, assertMatch } from "../assert.ts";
import { HttpCluster } from "../server/http/service.ts";
import { paxos } from "../cli/fake_terminal.ts";
import { systemTest } from "../permissions.ts";
import { read } from "../support/documents.ts";
import { until } from "../support/until.ts";

/** A third-party program with a temporary folder and a reserved port. Disposal stops it. */
class ExternalProgram implements AsyncDisposable {
  readonly folder: string = Deno.makeTempDirSync({ prefix: "paxos-neighbour-" });
  readonly port: number = freePorts(1)[0]!;
  #child: Deno.ChildProcess | null = null;

  write(name: string, text: string): string {
    Deno.writeTextFileSync(`${this.folder}/${name}`, text);
    return `${this.folder}/${name}`;
  }

  /** Starts the program, and waits until this address answers. */
  async start(command: string, args: readonly string[], url: string): Promise<void> {
    this.#child = new Deno.Command(command, { args: [...args], stdin: "null", stdout: "null", stderr: "inherit" })
      .spawn();
    await until(`${command} answers at ${url}`, async () => {
      const answer = await fetch(url);
      await answer.body?.cancel();
      return answer.status;
    }, { holds: (status) => status === 200, intervalMs: 50, retryErrors: true });
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#child?.kill("SIGTERM");
    await this.#child?.status;
    Deno.removeSync(this.folder, { recursive: true });
  }
}

/** A block of operations.md, with the addresses of this test. */
function documentedConfig(language: string, addresses: Readonly<Record<string, string>>): string {
  const block = new RegExp(`^\`\`\`${language}\\n([\\s\\S]*?)^\`\`\``, "m").exec(
    read("src/docs/guides/operations.md").text,
  )
    ?.[1];
  assert(block !== undefined, language);
  return Object.entries(addresses).reduce((text, [from, to]) => text.replaceAll(from, to), block);
}

/** Checks conditional writes, long polling and unbuffered event streaming through a proxy. */
async function checkProxy(url: string): Promise<void> {
  const ask = async (path: string, init: RequestInit = {}) => {
    const response = await fetch(`${url}${path}`, init);
    return [response.status, response.headers.get("etag"), await response.text()] as const;
  };
  const events = (await fetch(`${url}/events`)).body!.pipeThrough(new TextDecoderStream()).getReader();
  assertMatch((await events.read()).value ?? "", /^data: /);
  const [created, tag] = await ask("/values/x", { method: "PUT", body: "1", headers: { "if-none-match": "*" } });
  const waiting = ask(`/values/x?after=${JSON.parse(tag!)}`);
  const [changed] = await ask("/values/x", { method: "PUT", body: "2", headers: { "if-match": tag! } });
  const [refused] = await ask("/values/x", { method: "PUT", body: "3", headers: { "if-match": tag! } });
  assertEquals([created, changed, refused, (await waiting)[2]], [200, 200, 412, "2"]);
  await events.cancel();
}

systemTest("writes, long polls and events work through nginx", async () => {
  await using http = await HttpCluster.start();
  await using nginx = new ExternalProgram();
  const location = documentedConfig("nginx", { "http://127.0.0.1:8080/": http.url("/") });
  const server = `server { listen 127.0.0.1:${nginx.port}; client_body_temp_path ${nginx.folder}/body; ${location} }`;
  const file = nginx.write(
    "nginx.conf",
    `daemon off; pid ${nginx.folder}/pid; error_log stderr crit; events {} http { access_log off; ${server} }`,
  );
  const url = `http://127.0.0.1:${nginx.port}/paxos`;
  await nginx.start("nginx", ["-e", "stderr", "-c", file], `${url}/readyz`);
  await checkProxy(url);
  for (const key of ["p/1", "p/2"]) await http.ask("PUT", `/values/${key}`);
  const first = await fetch(`${url}/values?prefix=p/&keys&limit=1`);
  const second = await fetch(new URL(/<(.*)>/.exec(first.headers.get("link")!)![1]!, first.url));
  assertEquals([await first.json(), await second.json()], [["p/1"], ["p/2"]]);
}, { needs: ["nginx"] });

systemTest("writes, long polls and events work through HAProxy with a readiness check", async () => {
  await using http = await HttpCluster.start();
  await using haproxy = new ExternalProgram();
  const listen = documentedConfig("haproxy", {
    "127.0.0.1:8080": new URL(http.url("/")).host,
    "127.0.0.1:8000": `127.0.0.1:${haproxy.port}`,
  });
  const file = haproxy.write(
    "haproxy.cfg",
    `defaults\n  timeout connect 5s\n  timeout client 50s\n  timeout server 50s\n${listen}`,
  );
  const url = `http://127.0.0.1:${haproxy.port}`;
  await haproxy.start("haproxy", ["-db", "-f", file], `${url}/readyz`);
  await checkProxy(url);
}, { needs: ["haproxy"] });

/** Metric samples at 15-second intervals. */
const SERIES = {
  "up{job='paxos',instance='a'}": "1x40",
  "up{job='paxos',instance='b'}": "1 0x40",
  "up{job='paxos',instance='c'}": "1x40",
  "paxos_quorum{instance='a'}": "1x19 0x20",
  "paxos_quorum{instance='c'}": "0x40",
  "paxos_findings{instance='a',code='slow_disk',level='problem'}": "_x10 1x30",
  "paxos_findings{instance='a',code='unreachable',level='problem'}": "1x40",
  "paxos_findings{instance='a',code='out_of_polls',level='warning',token='shop'}": "_x10 1x30",
  "paxos_findings{instance='c',code='credentials',level='notice'}": "1x40",
  "paxos_findings{instance='c',code='failed_timers',level='notice'}": "1x40",
  "paxos_save_seconds_bucket{instance='a',le='0.1'}": "0+1x40",
  "paxos_save_seconds_bucket{instance='a',le='1'}": "0+10x40",
  "paxos_save_seconds_bucket{instance='a',le='+Inf'}": "0+10x40",
};

systemTest("promtool accepts the metrics, and each documented alert fires on its condition", async () => {
  await using http = await HttpCluster.start();
  await using promtool = new ExternalProgram();
  const metrics = promtool.write("metrics", await (await fetch(http.url("/metrics"))).text());
  promtool.write("rules.yml", documentedConfig("yaml", {}));
  const fires = (alert: string, at: string, labels: Readonly<Record<string, string>> | null) => ({
    eval_time: at,
    alertname: alert,
    exp_alerts: labels === null ? [] : [{
      exp_labels: labels,
      exp_annotations: labels.code ? { description: `Look up ${labels.code} in src/docs/reference/findings.md` } : {},
    }],
  });
  const tests = promtool.write(
    "tests.yml",
    JSON.stringify({
      rule_files: ["rules.yml"],
      tests: [{
        interval: "15s",
        input_series: Object.entries(SERIES).map(([series, values]) => ({ series, values })),
        alert_rule_test: [
          fires("PaxosNodeDown", "1m", null),
          fires("PaxosNodeDown", "4m", { job: "paxos", instance: "b" }),
          fires("PaxosNoQuorum", "4m", null),
          fires("PaxosNoQuorum", "6m", {}),
          // By now every series has ended, as when all nodes are down.
          fires("PaxosNoQuorum", "30m", {}),
          fires("PaxosTrouble", "5m", null),
          fires("PaxosTrouble", "9m", { instance: "a", code: "slow_disk", level: "problem" }),
          fires("PaxosShortage", "1m", null),
          fires("PaxosShortage", "4m", { instance: "a", code: "out_of_polls", level: "warning", token: "shop" }),
          fires("PaxosFailedTimers", "1m", { instance: "c", code: "failed_timers", level: "notice" }),
          fires("PaxosCredentials", "1m", { instance: "c", code: "credentials", level: "notice" }),
          fires("PaxosSlowDisk", "9m", { instance: "a" }),
        ],
      }],
    }),
  );
  for (const command of [`promtool check metrics < ${metrics}`, `promtool test rules ${tests}`]) {
    const { code, stdout, stderr } = await new Deno.Command("sh", { args: ["-c", command] }).output();
    const output = new TextDecoder().decode(stdout) + new TextDecoder().decode(stderr);
    assertEquals(code, 0, output);
  }
}, { needs: ["promtool"] });

systemTest("the completion scripts work in fish and zsh", async () => {
  const output = async (shell: string, args: readonly string[]) => {
    const { stdout, stderr } = await new Deno.Command(shell, { args: [...args], stdin: "null" }).output();
    return new TextDecoder().decode(stdout) + new TextDecoder().decode(stderr);
  };
  const [fish] = (await paxos(["completions", "fish"])).printed;
  const fake = "function paxos; printf '%s\\n' status serve; end";
  assertEquals(
    await output("fish", ["--no-config", "-c", `${fake}\n${fish}\ncomplete -C 'paxos st'`]),
    "status\n",
  );
  const [zsh] = (await paxos(["completions", "zsh"])).printed;
  const script = `autoload -U compinit; compinit -u -D\n${zsh}\nprint $_comps[paxos]`;
  assertEquals(await output("zsh", ["-f", "-c", script]), "_paxos\n");
}, { needs: ["fish", "zsh"] });
