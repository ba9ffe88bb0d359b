// Stands in for the scheduler, the kubelet and DNS: runs the pods that the controller has created, and reports on them.
import { assertEquals } from "../assert.ts";
import type { Hosts } from "../network/hosts.ts";
import { HANG_MS, until } from "../support/until.ts";
import { Container } from "./container.ts";
import type { ControlPlane } from "./control_plane.ts";
import type { Image } from "./image.ts";

/** How long CoreDNS caches an answer by default. */
const DNS_CACHE_MS = 30_000;

type ProbeName = "startupProbe" | "livenessProbe" | "readinessProbe";
type Probes = Record<
  ProbeName,
  { httpGet: { path: string; port: string }; timeoutSeconds: number; initialDelaySeconds?: number }
>;

interface PodContainer extends Probes {
  command?: string[];
  args?: string[];
  env: { name: string; value?: string; valueFrom?: { fieldRef: { fieldPath: string } } }[];
  ports: { name: string; containerPort: number }[];
  volumeMounts: { name: string; mountPath: string }[];
}

interface Volume {
  name: string;
  secret?: { secretName: string; defaultMode: number };
  persistentVolumeClaim?: { claimName: string };
}

interface Pod {
  kind: "Pod";
  metadata: { name: string; namespace: string; uid: string; deletionTimestamp?: string };
  spec: {
    containers: [PodContainer];
    volumes: Volume[];
    securityContext: { runAsUser: number; runAsGroup: number; fsGroup: number };
  };
}

interface Endpoints {
  kind: "Endpoints";
  metadata: Pod["metadata"];
  subsets?: { addresses?: { ip: string; hostname: string }[] }[];
}

export interface RunningPod extends Pod {
  readonly container: Container;
  readonly ip: string;
  readonly startedAtMs: number;
  isReady?: boolean;
}

/** Pod N runs on host N + 1, and the probes come from the last host. */
export class Kubelet {
  readonly pods = new Map<string, RunningPod>();
  /** The pods that are not started yet, as if their image were still being pulled. */
  readonly delayed = new Set<string>();
  #nextAddress = 10;
  readonly #names: { text: string; atMs: number }[] = [];

  constructor(readonly plane: ControlPlane, readonly hosts: Hosts, readonly image: Image, readonly folder: string) {}

  async runUntil(what: string, holds: (ready: RunningPod[]) => unknown): Promise<void> {
    await until(what, async () => {
      await this.#synchronize();
      const pods = [...this.pods.values()];
      const isDone = Boolean(await holds(pods.filter(({ isReady }) => isReady)));
      return { isDone, logs: pods.map(({ container }) => container.process.lines) };
    }, { holds: ({ isDone }) => isDone, intervalMs: 300, timeoutMs: 3 * HANG_MS });
  }

  async passes({ ip, spec: { containers: [container] } }: RunningPod, probe: ProbeName): Promise<boolean> {
    const { httpGet: { path, port }, timeoutSeconds } = container[probe];
    const url = `http://${ip}:${container.ports.find(({ name }) => name === port)!.containerPort}${path}`;
    const curl = ["curl", "-sf", "--noproxy", "*", "-m", `${timeoutSeconds}`, url];
    return (await this.hosts.run(this.hosts.count, ...curl)).code === 0;
  }

  async #synchronize(): Promise<void> {
    const { items } = await this.plane.get<{ items: (Pod | Endpoints)[] }>("pods,endpoints");
    for (const item of items) {
      const { name, deletionTimestamp } = item.metadata;
      if (item.kind === "Endpoints") this.#publish(item);
      else if (deletionTimestamp) await this.#stop(name);
      else if (!this.pods.has(name) && !this.delayed.has(name)) this.pods.set(name, await this.#start(item));
    }
    await Promise.all(this.pods.values().map((pod) => this.#report(pod)));
  }

  #publish({ metadata: { name, namespace }, subsets = [] }: Endpoints): void {
    const lines = subsets.flatMap(({ addresses = [] }) => addresses)
      .map(({ ip, hostname }) => `${ip} ${hostname}.${name}.${namespace}.svc\n`);
    this.#names.push({ text: lines.join(""), atMs: performance.now() });
    const cached = this.#names.findLast(({ atMs }) => performance.now() - atMs >= DNS_CACHE_MS);
    for (let host = 1; host <= this.hosts.count; host++) this.hosts.writeHostsFile(host, cached?.text ?? "");
  }

  async #report(pod: RunningPod): Promise<void> {
    pod.container.assertRunning();
    const { initialDelaySeconds = 0 } = pod.spec.containers[0].readinessProbe;
    const isReady = performance.now() - pod.startedAtMs >= 1000 * initialDelaySeconds &&
      await this.passes(pod, "readinessProbe");
    if (isReady === pod.isReady) return;
    pod.isReady = isReady;
    const { ip, metadata: { name, uid } } = pod;
    const conditions = [{ type: "Ready", status: isReady ? "True" : "False" }];
    const patch = { metadata: { uid }, status: { phase: "Running", podIP: ip, podIPs: [{ ip }], conditions } };
    await this.plane.kubectl("patch", "pod", name, "--subresource=status", "--patch", JSON.stringify(patch));
  }

  async #stop(name: string): Promise<void> {
    const pod = this.pods.get(name)!;
    assertEquals(await pod.container.stop(), pod.spec.containers[0].command ? 143 : 0);
    this.pods.delete(name);
    await this.plane.kubectl("delete", "pod", name, "--force", "--wait=false");
  }

  async #start(pod: Pod): Promise<RunningPod> {
    const { metadata, spec: { containers: [spec], volumes, securityContext } } = pod;
    const host = Number(metadata.name.at(-1)) + 1;
    const ip = `10.77.0.${this.#nextAddress++}`;
    await this.hosts.setAddress(host, ip);
    const binding = {
      apiVersion: "v1",
      kind: "Binding",
      metadata: { name: metadata.name },
      target: { name: `h${host}` },
    };
    Deno.writeTextFileSync(`${this.folder}/binding.json`, JSON.stringify(binding));
    await this.plane.kubectl("create", "-f", `${this.folder}/binding.json`);
    const fields: Record<string, string> = { "metadata.name": metadata.name, "metadata.namespace": metadata.namespace };
    const env: Record<string, string> = {};
    for (const { name, value, valueFrom } of spec.env) {
      env[name] = value?.replace(/\$\((\w+)\)/g, (text, other) => env[other] ?? text) ??
        fields[valueFrom!.fieldRef.fieldPath]!;
    }
    const mounts: Record<string, string | null> = {};
    for (const { name, mountPath } of spec.volumeMounts) {
      mounts[mountPath] = await this.#prepare(volumes.find((one) => one.name === name)!, securityContext.fsGroup);
    }
    const user = `${securityContext.runAsUser}:${securityContext.runAsGroup}`;
    const image = spec.command ? { ...this.image, Entrypoint: spec.command, Cmd: [] } : this.image;
    const container = new Container(this.hosts, host, image, { args: spec.args, env, mounts, user });
    return { ...pod, ip, container, startedAtMs: performance.now() };
  }

  /** A volume belongs to root, and the pod gets access through its fsGroup. */
  async #prepare({ secret, persistentVolumeClaim: claim }: Volume, group: number): Promise<string | null> {
    if (!secret && !claim) return null;
    const share = (path: string, mode: number) => {
      Deno.chownSync(path, 0, group);
      Deno.chmodSync(path, mode);
    };
    const path = `${this.folder}/${claim?.claimName ?? crypto.randomUUID()}`;
    Deno.mkdirSync(path, { recursive: true });
    share(path, claim ? 0o2775 : 0o755);
    if (claim) Deno.mkdirSync(`${path}/lost+found`, { recursive: true, mode: 0o700 });
    if (!secret) return path;
    const { data } = await this.plane.get<{ data: Record<string, string> }>(`secret/${secret.secretName}`);
    for (const [name, content] of Object.entries(data)) {
      Deno.writeTextFileSync(`${path}/..${name}`, atob(content));
      share(`${path}/..${name}`, secret.defaultMode | 0o440);
      Deno.symlinkSync(`..${name}`, `${path}/${name}`);
    }
    return path;
  }
}
