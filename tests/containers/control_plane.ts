// Kubernetes' own API server and controllers, in a network namespace that has only loopback.
import { Hosts } from "../network/hosts.ts";
import { until } from "../support/until.ts";

export class ControlPlane implements AsyncDisposable {
  private constructor(private readonly hosts: Hosts, private readonly folder: string) {}

  static async start(folder: string): Promise<ControlPlane> {
    await using undo = new AsyncDisposableStack();
    const hosts = undo.use(await Hosts.create(1));
    const plane = new ControlPlane(hosts, folder);
    const key = `${folder}/key.pem`;
    const token = crypto.randomUUID();
    await hosts.shell(1, "ip link del eth0", `openssl genrsa -out '${key}' 2048`);
    Deno.writeTextFileSync(`${folder}/tokens`, `${token},admin,admin,system:masters\n`);
    const cluster = { server: "https://127.0.0.1:6443", "certificate-authority": `${folder}/apiserver.crt` };
    const configuration = {
      clusters: [{ name: "test", cluster }],
      users: [{ name: "admin", user: { token } }],
      contexts: [{ name: "test", context: { cluster: "test", user: "admin", namespace: "shop" } }],
      "current-context": "test",
    };
    Deno.writeTextFileSync(`${folder}/kubeconfig`, JSON.stringify(configuration));
    hosts.spawn(1, "etcd", `--data-dir=${folder}/etcd`);
    const server = hosts.spawn(
      1,
      ...["kube-apiserver", "--etcd-servers=http://127.0.0.1:2379", `--cert-dir=${folder}`],
      ...["--bind-address=127.0.0.1", "--advertise-address=127.0.0.1", "--endpoint-reconciler-type=none"],
      ...[`--token-auth-file=${folder}/tokens`, "--service-account-issuer=test"],
      ...[`--service-account-key-file=${key}`, `--service-account-signing-key-file=${key}`],
    );
    await until("the API server is ready", () => plane.kubectl("get", "--raw=/readyz"), {
      retryErrors: true,
      intervalMs: 1000,
    }).catch((cause) => Promise.reject(new Error(server.lines.slice(-20).join("\n"), { cause })));
    await plane.kubectl("create", "namespace", "shop");
    const labels = ["enforce", "warn"].map((mode) => `pod-security.kubernetes.io/${mode}=restricted`);
    await plane.kubectl("label", "namespace", "shop", ...labels);
    await plane.kubectl("create", "serviceaccount", "default");
    hosts.spawn(
      1,
      ...["kube-controller-manager", `--kubeconfig=${folder}/kubeconfig`, "--leader-elect=false", "--secure-port=0"],
      "--controllers=statefulset,disruption,endpoint",
    );
    undo.move();
    return plane;
  }

  /** Runs kubectl in a namespace that enforces the restricted Pod Security Standard. Throws if it fails. */
  async kubectl(...args: string[]): Promise<string> {
    const options = [`--kubeconfig=${this.folder}/kubeconfig`, `--cache-dir=${this.folder}/cache`];
    const { code, stdout, stderr } = await this.hosts.run(1, "kubectl", ...options, ...args);
    if (code !== 0) throw new Error(`kubectl ${args.join(" ")}: ${stderr}`);
    return stdout;
  }

  async get<T>(what: string): Promise<T> {
    return JSON.parse(await this.kubectl("get", what, "--output=json"));
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.hosts[Symbol.asyncDispose]();
  }
}
