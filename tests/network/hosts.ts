// Test hosts in network namespaces, each with its own interface, firewall and hosts file. Requires root.
import { selfCommand } from "../../src/cli/shared/self.ts";
import { linesOf } from "../../src/cli/shared/child.ts";
import { type Requirement, succeeds } from "../permissions.ts";
import { until } from "../support/until.ts";
import { enterNamespace } from "./namespace.ts";

async function run(command: string, ...args: string[]): Promise<{ code: number; stdout: string; stderr: string }> {
  const { code, stdout, stderr } = await new Deno.Command(command, { args, stdin: "null" }).output();
  return { code, stdout: new TextDecoder().decode(stdout), stderr: new TextDecoder().decode(stderr) };
}

/** Runs a program, and returns its output. */
export async function runOrThrow(command: string, ...args: string[]): Promise<string> {
  const { code, stdout, stderr } = await run(command, ...args);
  if (code !== 0) throw new Error(`${command} ${args.join(" ")}: ${stderr}`);
  return stdout;
}

/** Returns the command line that runs a program of this folder, or the one at a URL. */
export function denoRun(file: string): string[] {
  const importMap = `--import-map=${import.meta.resolve("../../src/npm_import_map.json")}`;
  return [Deno.execPath(), "run", "-A", "--quiet", "--unstable-net", importMap, new URL(file, import.meta.url).href];
}

/** Random, because concurrent tests in one process each create a network. */
const newName = () => `px${crypto.randomUUID().slice(0, 8)}`;

/** What `Hosts` needs. The probe creates a namespace, because root in a container may not be allowed to. */
export const NAMESPACES: Requirement = succeeds(
  "root on Linux with /dev/net/tun + iproute2 + nftables",
  "sh",
  "-c",
  'test -e /dev/net/tun && nft --version && ip netns add "$0" && ip netns del "$0"',
  newName(),
);

/**
 * Hosts `h1`, `h2` and so on at 10.77.0.1, 10.77.0.2 and so on, on one network. `await using` removes them and their
 * processes.
 */
export class Hosts implements AsyncDisposable {
  readonly #name = newName();
  readonly #children = new Set<HostProcess>();
  #router: HostProcess | null = null;

  private constructor(readonly count: number) {}

  /**
   * Creates `count` hosts. Every packet is delayed by half of `roundTripMs`. This process becomes the host `ownHost`,
   * for which it must have called `enterPrivateNetwork`.
   */
  static async create(count: number, roundTripMs = 0, ownHost?: number): Promise<Hosts> {
    await using undo = new AsyncDisposableStack();
    const hosts = undo.use(new Hosts(count));
    const bridge = hosts.#name;
    // The bridge gets its own namespace, since a browser in another test aborts requests when an interface appears.
    await runOrThrow("ip", "netns", "add", bridge);
    if (roundTripMs === 0) await runOrThrow("ip", "-n", bridge, "link", "add", bridge, "up", "type", "bridge");
    else {
      const devices = Array.from({ length: count }, (_, index) => hosts.#nameOf(index + 1));
      const router = [...denoRun("router.ts"), `${roundTripMs / 2}`, ...devices];
      hosts.#router = hosts.#spawn("ip", "netns", "exec", bridge, ...router);
      await hosts.#router.waitForLine(/^ready$/);
    }
    for (let host = 1; host <= count; host++) {
      const name = hosts.#nameOf(host);
      Deno.mkdirSync(`/etc/netns/${name}`, { recursive: true });
      hosts.writeHostsFile(host, "");
      await runOrThrow("ip", "netns", ...host === ownHost ? ["attach", name, `${Deno.pid}`] : ["add", name]);
      if (roundTripMs === 0) {
        await runOrThrow(
          "ip",
          "-n",
          bridge,
          "link",
          "add",
          name,
          "type",
          "veth",
          "peer",
          "name",
          "eth0",
          "netns",
          name,
        );
        await runOrThrow("ip", "-n", bridge, "link", "set", name, "master", bridge, "up");
      } else await runOrThrow("ip", "-n", bridge, "link", "set", name, "netns", name, "name", "eth0");
      await runOrThrow("ip", "-n", name, "link", "set", "lo", "up");
      await runOrThrow("ip", "-n", name, "link", "set", "eth0", "up");
      await hosts.setAddress(host, `10.77.0.${host}`);
    }
    undo.move();
    return hosts;
  }

  /**
   * Gives the router real-time priority, so that busy CPUs do not lengthen the delay. Returns whether that is
   * permitted.
   */
  async prioritizeRouter(): Promise<boolean> {
    return (await run("chrt", "--fifo", "--all-tasks", "--pid", "1", `${this.#router!.child.pid}`)).code === 0;
  }

  /** Replaces a host's IP address. */
  async setAddress(host: number, ip: string): Promise<void> {
    await runOrThrow("ip", "-n", this.#nameOf(host), "address", "flush", "dev", "eth0");
    await runOrThrow("ip", "-n", this.#nameOf(host), "address", "add", `${ip}/24`, "dev", "eth0");
  }

  /** Writes the hosts file of a host. */
  writeHostsFile(host: number, text: string): void {
    Deno.writeTextFileSync(`/etc/netns/${this.#nameOf(host)}/hosts`, `127.0.0.1 localhost\n${text}`);
  }

  /** Drops a host's incoming packets that match an nftables rule. */
  async drop(host: number, rule: string): Promise<void> {
    const name = this.#nameOf(host);
    const rules = [
      "add table ip faults",
      "add chain ip faults in { type filter hook prerouting priority -500; }",
      `add rule ip faults in ${rule} drop`,
    ];
    for (const text of rules) await runOrThrow("ip", "netns", "exec", name, "nft", text);
  }

  /** Removes a host's drop rules. */
  async heal(host: number): Promise<void> {
    await runOrThrow("ip", "netns", "exec", this.#nameOf(host), "nft", "delete", "table", "ip", "faults");
  }

  /** Runs a `paxos` command on a host and waits for it to exit. */
  async paxos(host: number, ...given: string[]): Promise<{ code: number; stdout: string; stderr: string }> {
    const { command, args } = selfCommand(given, ["--allow-run"]);
    return await this.run(host, command, ...args);
  }

  /** Runs a program on a host and waits for it to exit. */
  run(host: number, ...line: string[]): Promise<{ code: number; stdout: string; stderr: string }> {
    return run("ip", "netns", "exec", this.#nameOf(host), ...line);
  }

  /** Runs shell commands on a host, and returns their output. Throws if one fails. */
  shell(host: number, ...commands: string[]): Promise<string> {
    return runOrThrow("ip", "netns", "exec", this.#nameOf(host), "sh", "-ec", commands.join("\n"));
  }

  /**
   * Runs `open` with this thread on a host. The sockets that it opens stay there. Calls must not overlap with each
   * other, or with anything else that opens sockets.
   */
  async openOn<T>(host: number, open: () => T | Promise<T>): Promise<T> {
    using _ = enterNamespace(`/run/netns/${this.#nameOf(host)}`);
    return await open();
  }

  /** Starts a `paxos` command on a host. */
  start(host: number, ...given: string[]): HostProcess {
    const { command, args } = selfCommand(given, ["--allow-run"]);
    return this.spawn(host, command, ...args);
  }

  /** Starts any program on a host. */
  spawn(host: number, ...line: string[]): HostProcess {
    return this.#spawn("ip", "netns", "exec", this.#nameOf(host), ...line);
  }

  #spawn(...[command, ...args]: string[]): HostProcess {
    const child = new Deno.Command(command!, { args, stdin: "piped", stdout: "piped", stderr: "piped" }).spawn();
    const process = new HostProcess(child);
    this.#children.add(process);
    return process;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const child of this.#children) await child.kill();
    for (let host = 1; host <= this.count; host++) {
      // The namespace of this process outlives its name.
      await run("ip", "-n", this.#nameOf(host), "link", "del", "eth0");
      await run("ip", "netns", "del", this.#nameOf(host));
      await run("rm", "-rf", `/etc/netns/${this.#nameOf(host)}`);
    }
    await run("ip", "netns", "del", this.#name);
  }

  #nameOf(host: number): string {
    return `${this.#name}h${host}`;
  }
}

/** A process on a host, with its captured output. */
export class HostProcess {
  readonly lines: string[] = [];

  constructor(readonly child: Deno.ChildProcess) {
    for (const stream of [child.stdout, child.stderr]) this.#read(stream);
  }

  /** Waits for a matching line of output. */
  async waitForLine(pattern: RegExp): Promise<void> {
    await until(`a line matches ${pattern}`, () => this.lines, {
      holds: (lines) => lines.some((line) => pattern.test(line)),
    });
  }

  /** Sends SIGKILL and waits for the process to exit. */
  async kill(): Promise<void> {
    try {
      this.child.kill("SIGKILL");
    } catch {
      // Already exited.
    }
    await this.child.status;
  }

  async #read(stream: ReadableStream<Uint8Array<ArrayBuffer>>): Promise<void> {
    for await (const line of linesOf(stream)) this.lines.push(line);
  }
}
