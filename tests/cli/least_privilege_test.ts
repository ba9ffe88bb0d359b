// Checks that a minimal set of Deno permissions is both sufficient and necessary for nodes and clients.
import { freePorts } from "../../src/cli/shared/local_cluster.ts";
import { linesOf } from "../../src/cli/shared/child.ts";
import { join } from "../../src/system/platform/paths.ts";
import { newSecret } from "../../src/system/security/secret.ts";
import { assert, assertEquals, assertMatch } from "../assert.ts";
import { longTest, systemTest } from "../permissions.ts";

const root = new URL("../../", import.meta.url);

/** Minimal permissions for a node with a secret and HTTP, and for two client commands. */
const LINES = `
deno run --no-prompt --allow-net=127.0.0.1 --allow-write=/var/lib/paxos \\
  --allow-read=/etc/paxos/paxos.json,/etc/paxos/paxos.secret,/var/lib/paxos \\
  --import-map=src/npm_import_map.json main.ts serve A --config /etc/paxos/paxos.json --http 9090
deno run --no-prompt --allow-net=127.0.0.1 --allow-read=/etc/paxos/paxos.json,/etc/paxos/paxos.secret \\
  --import-map=src/npm_import_map.json main.ts propose A hello --config /etc/paxos/paxos.json
deno run --no-prompt --allow-net=127.0.0.1 --allow-read=/etc/paxos/paxos.json,/etc/paxos/paxos.secret \\
  --import-map=src/npm_import_map.json main.ts get --config /etc/paxos/paxos.json
`;

/** A `deno run` command line, split into permissions and other arguments. */
interface CommandLine {
  readonly permissions: ReadonlyMap<string, readonly string[]>;
  readonly rest: readonly string[];
}

interface ProcessResult {
  readonly code: number;
  readonly output: string;
}

/** A cluster whose files are in a temporary directory instead of /etc and /var. */
class Installation implements AsyncDisposable {
  readonly directory: string = Deno.makeTempDirSync({ prefix: "paxos-privilege-" });
  readonly #ports = freePorts(3);
  readonly #nodes: { readonly child: Deno.ChildProcess; readonly ended: Promise<ProcessResult> }[] = [];

  constructor() {
    for (const made of ["etc", "state"]) Deno.mkdirSync(join(this.directory, made));
    const nodes = Object.fromEntries(
      ["A", "B", "C"].map((name, i) => [name, { host: "127.0.0.1", port: this.#ports[i] }]),
    );
    const configuration = {
      cluster: "test",
      nodes,
      stateDir: join(this.directory, "state"),
      secretFile: "paxos.secret",
    };
    Deno.writeTextFileSync(join(this.directory, "etc/paxos.json"), JSON.stringify(configuration));
    Deno.writeTextFileSync(join(this.directory, "etc/paxos.secret"), newSecret(), { mode: 0o600 });
  }

  /** The command lines of `serve`, `propose` and `get`, for this directory. */
  lines(): [serve: CommandLine, propose: CommandLine, get: CommandLine] {
    const [serve, propose, get] = LINES.replaceAll("\\\n", " ").trim().split("\n").map((line) => this.#parse(line));
    return [serve!, propose!, get!];
  }

  #parse(line: string): CommandLine {
    const [deno, run, ...words] = line
      .replaceAll("/etc/paxos/", `${this.directory}/etc/`)
      .replaceAll("/var/lib/paxos", `${this.directory}/state`)
      .replace("--http 9090", "--http 0")
      .split(/ +/);
    assertEquals([deno, run], ["deno", "run"]);
    const allowed = words.filter((word) => word.startsWith("--allow-"));
    const permissions = new Map(allowed.map((word) => {
      const [flag, values] = word.split("=");
      return [flag!.replace("--allow-", ""), values!.split(",")];
    }));
    return { permissions, rest: words.filter((word) => !allowed.includes(word)) };
  }

  /** Path of Deno's permission audit log. It omits subprocess requests, but a denied one is fatal anyway. */
  auditLog(name: string): string {
    return join(this.directory, `${name}.jsonl`);
  }

  /** Starts a node, and waits until it listens. */
  async serve({ permissions, rest }: CommandLine, name: string): Promise<void> {
    const words = rest.map((word, at) => rest[at - 1] === "serve" ? name : word);
    const child = this.#spawn({ permissions, rest: words }, this.auditLog(name));
    const { promise: listens, resolve, reject } = Promise.withResolvers<void>();
    const ended = this.#read(child, (text) => /serves HTTP/.test(text) && resolve());
    ended.then(({ output }) => reject(new Error(output)));
    this.#nodes.push({ child, ended });
    await listens;
  }

  /** Runs a command to completion. A node that starts successfully gets SIGTERM. */
  async run(line: CommandLine, auditLog = this.auditLog("other")): Promise<ProcessResult> {
    const child = this.#spawn(line, auditLog);
    return await this.#read(child, (text) => /serves HTTP/.test(text) && child.kill("SIGTERM"));
  }

  async #read(child: Deno.ChildProcess, onLine: (text: string) => void): Promise<ProcessResult> {
    const output: string[] = [];
    const take = async (stream: ReadableStream<Uint8Array>) => {
      for await (const text of linesOf(stream)) {
        output.push(text);
        onLine(text);
      }
    };
    const [{ code }] = await Promise.all([child.status, take(child.stdout), take(child.stderr)]);
    return { code, output: output.join("\n") };
  }

  #spawn({ permissions, rest }: CommandLine, auditLog: string): Deno.ChildProcess {
    const allowed = [...permissions].map(([name, values]) => `--allow-${name}=${values.join(",")}`);
    const args = ["run", ...allowed, ...rest];
    const env = { DENO_AUDIT_PERMISSIONS: auditLog, NO_COLOR: "1" };
    return new Deno.Command(Deno.execPath(), { args, cwd: root, env, stdin: "null", stdout: "piped", stderr: "piped" })
      .spawn();
  }

  /** Stops the nodes, and waits for them to exit. */
  async stop(): Promise<void> {
    for (const { child } of this.#nodes) child.kill("SIGTERM");
    await Promise.all(this.#nodes.map(({ ended }) => ended));
    this.#nodes.length = 0;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.stop();
    Deno.removeSync(this.directory, { recursive: true });
  }
}

/** Returns the audited permission requests that the command line does not grant. */
function excessRequests(auditLog: string, { permissions }: CommandLine): string[] {
  const asked = Deno.readTextFileSync(auditLog).trim().split("\n").map((line) => JSON.parse(line));
  assert(asked.length > 0, "the audit log is empty");
  return asked.filter(({ permission, value }) => {
    const allowed = permissions.get(permission) ?? [];
    return !allowed.some((one) =>
      permission === "net" ? String(value).startsWith(`${one}:`) : value === one || String(value).startsWith(`${one}/`)
    );
  }).map(({ permission, value }) => `${permission} ${value}`);
}

/** Returns every variant of the command line that lacks one permission. */
function oneFewer({ permissions, rest }: CommandLine): { readonly without: string; readonly line: CommandLine }[] {
  return [...permissions].flatMap(([name, values]) =>
    values.map((value) => {
      const left = values.filter((other) => other !== value);
      const fewer = new Map([...permissions].filter(([other]) => other !== name));
      if (left.length > 0) fewer.set(name, left);
      return { without: `${name} ${value}`, line: { permissions: fewer, rest } };
    })
  );
}

longTest("nodes and clients request only the minimal permissions", async () => {
  await using installation = new Installation();
  const [serve, propose, get] = installation.lines();
  await Promise.all(["A", "B", "C"].map((name) => installation.serve(serve, name)));
  assertMatch((await installation.run(propose, installation.auditLog("propose"))).output, /^chosen \d+ hello$/);
  assertEquals(await installation.run(get, installation.auditLog("get")), { code: 0, output: "hello" });
  await installation.stop();
  const auditLogs = [...["A", "B", "C"].map((name) => [name, serve] as const), ["propose", propose], [
    "get",
    get,
  ]] as const;
  for (const [name, line] of auditLogs) assertEquals(excessRequests(installation.auditLog(name), line), [], name);
});

longTest(
  "without any one of the minimal permissions, paxos names it and exits with code 2",
  async () => {
    await using installation = new Installation();
    const fewer = installation.lines().flatMap(oneFewer);
    assertEquals(fewer.length, 5 + 3 + 3);
    for (const { without, line } of fewer) {
      const { code, output } = await installation.run(line);
      assertEquals(code, 2, `without ${without}: ${output}`);
      assertMatch(output, new RegExp(`Deno does not allow this: Requires ${without.split(" ")[0]} access to`));
    }
  },
);

systemTest("the permission audit detects extra requests even if their errors are caught", async () => {
  await using installation = new Installation();
  const [, , get] = installation.lines();
  const greedy = join(installation.directory, "greedy.ts");
  const attempts = [
    "Deno.hostname()",
    'Deno.env.get("HOME")',
    'Deno.statSync("/")',
    "Deno.listen({ port: 0 }).close()",
  ];
  const tries = attempts.map((attempt) => `try { ${attempt} } catch { /* then not */ }`);
  Deno.writeTextFileSync(
    greedy,
    `${tries.join("\n")}\nawait import(${JSON.stringify(new URL("main.ts", root).href)});\n`,
  );
  const auditLog = installation.auditLog("greedy");
  await installation.run({ ...get, rest: get.rest.map((word) => word === "main.ts" ? greedy : word) }, auditLog);
  const kinds = new Set(excessRequests(auditLog, get).map((found) => found.split(" ")[0]));
  assertEquals([...kinds].sort(), ["env", "net", "read", "sys"]);
});
