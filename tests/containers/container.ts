// Runs the image as a container engine would: as an unprivileged PID 1, on a read-only root.
import { type HostProcess, type Hosts, runOrThrow } from "../network/hosts.ts";
import { until } from "../support/until.ts";
import type { Image } from "./image.ts";

export interface ContainerOptions {
  readonly args?: readonly string[] | null | undefined;
  readonly env?: Readonly<Record<string, string>>;
  /** UID:GID, if it is not the image's. */
  readonly user?: string;
  /** The directory to mount at each path. `null` is a new, empty one. */
  readonly mounts: Readonly<Record<string, string | null>>;
}

/** Without a name server, only the names in the test host's hosts file exist. */
const SET_UP = `
  root=$1; shift; mount --bind "$root" "$root"; cd "$root"
  touch etc/hosts etc/resolv.conf; mount --bind /etc/hosts etc/hosts; mount --bind /dev/null etc/resolv.conf
  mount -t proc proc proc; mount -t tmpfs tmpfs dev
  for device in null urandom; do touch dev/$device; mount --bind /dev/$device dev/$device; done
  while [ "$1" != -- ]; do
    mkdir -p ".$1"
    if [ "$2" ]; then mount --bind "$2" ".$1"; else mount -t tmpfs -o noexec tmpfs ".$1"; fi
    shift 2
  done; shift
  mount -o remount,bind,ro "$root"; exec chroot . "$@"`;

export class Container {
  readonly process: HostProcess;
  /** The words that give a command the container's user and environment. */
  readonly #prefix: readonly string[];
  #code: number | null = null;

  constructor(readonly hosts: Hosts, readonly host: number, image: Image, options: ContainerOptions) {
    const [uid, gid] = (options.user ?? image.User).split(":");
    this.#prefix = [
      ...["setpriv", `--reuid=${uid}`, `--regid=${gid}`, "--clear-groups", "--bounding-set=-all", "--no-new-privs"],
      ...["--pdeathsig=keep", "env", "-i", ...image.Env],
      ...Object.entries(options.env ?? {}).map((pair) => pair.join("=")),
    ];
    this.process = hosts.spawn(
      host,
      ...["unshare", "--mount", "--pid", "--fork", "--kill-child", "sh", "-ec", SET_UP, "sh", image.root],
      ...Object.entries(options.mounts).flatMap(([path, source]) => [path, source ?? ""]),
      ...["--", ...this.#prefix, ...image.Entrypoint, ...options.args ?? image.Cmd],
    );
    this.process.child.status.then(({ code }) => this.#code = code);
  }

  /** Runs a program in the container, like `docker exec`. */
  async exec(...line: string[]): Promise<{ code: number; stdout: string; stderr: string }> {
    const enter = ["nsenter", `--target=${await this.#pid()}`, "--mount", "--pid", "--root", "--wd"];
    return this.hosts.run(this.host, ...enter, ...this.#prefix, ...line);
  }

  /** Runs a program that must succeed, and returns its output. */
  async output(...line: string[]): Promise<string> {
    const { code, stdout, stderr } = await this.exec(...line);
    if (code !== 0) throw new Error(`${line.join(" ")} exited with code ${code}: ${stdout}${stderr}`);
    return stdout.trim();
  }

  /** Sends SIGTERM to PID 1, and returns its exit code. It has the ten seconds that `docker stop` allows. */
  async stop(): Promise<number> {
    Deno.kill(await this.#pid(), "SIGTERM");
    return until("the container exits", () => this.#code, { holds: (code) => code !== null, timeoutMs: 10_000 });
  }

  assertRunning(): void {
    if (this.#code !== null) throw new Error(`exited with code ${this.#code}: ${this.process.lines.join("\n")}`);
  }

  /** Waits until PID 1 has left the set-up, which runs as root, and returns its ID on the host. */
  #pid(): Promise<number> {
    return until("the container starts", async () => {
      this.assertRunning();
      const row = await runOrThrow("ps", "-o", "pid=,uid=", "--ppid", `${this.process.child.pid}`).catch(() => "");
      return Number(/(\d+) +[1-9]/.exec(row)?.[1]);
    });
  }
}
