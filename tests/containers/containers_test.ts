// Builds the image, and runs it as the files in src/containers describe.
import { VERSION } from "../../src/version.ts";
import { assert, assertEquals, assertMatch, assertNotEquals, assertRejects, assertStringIncludes } from "../assert.ts";
import { Hosts, NAMESPACES, runOrThrow } from "../network/hosts.ts";
import { longTest } from "../permissions.ts";
import { read } from "../support/documents.ts";
import { TOKEN } from "../support/tokens.ts";
import { until } from "../support/until.ts";
import { Container } from "./container.ts";
import { ControlPlane } from "./control_plane.ts";
import { buildImage, FILES, type Image } from "./image.ts";
import { Kubelet } from "./kubelet.ts";

const NEEDS = [NAMESPACES, "buildah", "mmdebstrap", "npm", "curl"];
const GUIDE = "src/docs/guides/containers.md";
const SECRET = "0123456789abcdef".repeat(4);

const folders: string[] = [];
Deno.test.afterAll(() => folders.forEach((path) => Deno.removeSync(path, { recursive: true })));

function newFolder(): string {
  folders.push(Deno.makeTempDirSync({ prefix: "paxos-containers-" }));
  return folders.at(-1)!;
}

/** Returns the words of the guide that the pattern's group matches. */
const wordsIn = (pattern: RegExp) => pattern.exec(read(GUIDE).text)![1]!.split(" ");

let built: Promise<Image> | undefined;
const builtImage = () => built ??= buildImage(newFolder());

longTest("the guide's development container serves another host, and reaps orphaned processes", async () => {
  await using hosts = await Hosts.create(2);
  const args = wordsIn(/docker run .* paxos:local (serve .*)/);
  const node = new Container(hosts, 1, await builtImage(), { args, mounts: { "/tmp": null } });
  await node.process.waitForLine(/is ready/);
  assertStringIncludes(await node.output("paxos", "--version"), VERSION);
  assertMatch(await node.output("cat", "/proc/1/status"), /^Uid:\s+10001\b/m);
  await assertRejects(() => node.output("touch", "/var/lib/paxos/file"), Error, "Read-only file system");
  const curl = "curl -fsS --noproxy '*' 10.77.0.1:8080";
  await hosts.shell(2, `${curl}/values/k -X PUT -d v`, `${curl}/ui/ui.js`);
  assertEquals(await node.output("paxos", "kv", "get", "k"), "v");

  const script = 'orphan=$(sleep 0.1 & echo $!); while [ -e "/proc/$orphan" ]; do sleep 0.1; done; ' +
    `timeout 60 sh -c 'trap "echo stopped; exit" TERM; echo reaped; sleep 60 & wait'`;
  for (const command of [["elect", "w", "--key", "e"], ["kv", "watch", "k"]]) {
    const args = [...command, "--", "sh", "-c", script];
    const client = new Container(hosts, 1, await builtImage(), { args, mounts: {} });
    await client.process.waitForLine(/^reaped$/);
    assertEquals(await client.stop(), 0);
    // `timeout` has a process group of its own, which only a listing of the processes reveals.
    await client.process.waitForLine(/^stopped$/);
  }
  assertEquals(await node.stop(), 0);
}, { needs: NEEDS });

longTest(
  "a node with a mounted paxos.json keeps its state on the volume, and SIGTERM ends a blocked restore",
  async () => {
    await using hosts = await Hosts.create(1);
    const image = await builtImage();
    const volume = `${newFolder()}/state`;
    await runOrThrow("cp", "-a", `${image.root}/var/lib/paxos`, volume);
    const nodes = { A: { host: "127.0.0.1", port: 1234 }, B: { host: "127.0.0.1", port: 1235 } };
    Deno.writeTextFileSync(`${volume}/paxos.json`, JSON.stringify({ cluster: "shop", nodes }));
    const start = (...args: string[]) => new Container(hosts, 1, image, { args, mounts: { "/var/lib/paxos": volume } });
    const node = start("serve", "A", "--config", "/var/lib/paxos/paxos.json");
    await node.process.waitForLine(/keeps its state in \/var\/lib\/paxos\/shop\/A\.json/);

    await node.output("mkfifo", "/var/lib/paxos/pipe");
    const restore = start("restore", "/var/lib/paxos/pipe");
    await hosts.spawn(1, "sh", "-c", 'exec 3>"$0"; echo opened; exec sleep 60', `${volume}/pipe`).waitForLine(/opened/);
    assertEquals(await restore.stop(), 143);
  },
  { needs: NEEDS },
);

interface Service {
  command: string[] | null;
  environment: Record<string, string>;
  healthcheck: { test: string[] };
  tmpfs: string[];
  volumes: { source: string; target: string }[];
}

async function composeServices(...env: string[]): Promise<[string, Service][]> {
  const compose = ["docker-compose", "--env-file=/dev/null", `--file=${FILES}/compose.yaml`, "config", "--format=json"];
  return Object.entries(JSON.parse(await runOrThrow("unshare", "--net", "env", ...env, ...compose)).services);
}

longTest(
  "the Compose services become healthy, and keep a write when they swap addresses and one loses its volume",
  async () => {
    await assertRejects(() => composeServices("PAXOS_SECRET="), Error, "openssl rand");
    const image = await builtImage();
    const folder = newFolder();
    await using hosts = await Hosts.create(3);
    for (const isRestart of [false, true]) {
      const services = await composeServices(`PAXOS_SECRET=${SECRET}`);
      if (isRestart) services.push(services.shift()!);
      const nodes: Container[] = [];
      const check = (at: number) => nodes[at]!.exec(...services[at]![1].healthcheck.test.slice(1));
      let names = "";
      for (const [name, { command: args, environment: env, tmpfs, volumes }] of services) {
        // Only running containers have names.
        names += `10.77.0.${nodes.length + 1} ${name}\n`;
        for (const host of [1, 2, 3]) hosts.writeHostsFile(host, names);
        const mounts: Record<string, string | null> = Object.fromEntries(tmpfs.map((path) => [path, null]));
        for (const { source, target } of volumes) {
          assert(source, `${target} is no named volume, so it would not outlive its container`);
          mounts[target] = `${folder}/${source}`;
          const isLost = isRestart && nodes.length === 2;
          if (isLost) Deno.removeSync(mounts[target], { recursive: true });
          // A new volume begins as a copy of the image's directory.
          if (!isRestart || isLost) await runOrThrow("cp", "-a", image.root + target, mounts[target]);
        }
        nodes.push(new Container(hosts, nodes.length + 1, image, { args, env, mounts }));
        if (nodes.length > 1) continue;
        await until("a lone node is unhealthy", () => check(0), {
          holds: ({ code, stdout }) => code !== 0 && stdout.includes(isRestart ? "no quorum" : "not_created"),
          intervalMs: 300,
        });
      }
      if (!isRestart) assertMatch(await nodes[0]!.output(...wordsIn(/exec paxos-a (paxos create.*)/)), /^created/);
      for (const at of nodes.keys()) {
        await until("the node is healthy", () => check(at), { holds: ({ code }) => code === 0, intervalMs: 300 });
      }
      if (!isRestart) await nodes[0]!.output("paxos", "kv", "put", "k", "v");
      assertEquals(await nodes[2]!.output("paxos", "kv", "get", "k"), "v");
      for (const node of nodes) assertEquals(await node.stop(), 0);
    }
  },
  { needs: [...NEEDS, "docker-compose"] },
);

longTest("the StatefulSet starts, updates one pod at a time, and recovers from the loss of two volumes", async () => {
  await using plane = await ControlPlane.start(newFolder());
  await using hosts = await Hosts.create(4);
  const kubelet = new Kubelet(plane, hosts, await builtImage(), newFolder());
  const pod = (ordinal: number) => kubelet.pods.get(`paxos-${ordinal}`)!;
  const files = [`--from-literal=paxos.secret=${SECRET}`, `--from-literal=http.token=${TOKEN}`];
  await plane.kubectl("create", "secret", "generic", "paxos", ...files);
  await plane.kubectl("apply", "--validate=strict", "--warnings-as-errors", "-f", `${FILES}/statefulset.yaml`);

  kubelet.delayed.add("paxos-1").add("paxos-2");
  await kubelet.runUntil("the first pod has started", () => pod(0) && kubelet.passes(pod(0), "startupProbe"));
  assert(await kubelet.passes(pod(0), "livenessProbe"));
  assert(!await kubelet.passes(pod(0), "readinessProbe"));
  const create = () => pod(0).container.exec(...wordsIn(/until kubectl exec paxos-0 -- (.*?);/));
  assertNotEquals((await create()).code, 0);
  kubelet.delayed.clear();
  await kubelet.runUntil("the cluster is created", async () => (await create()).code === 0);
  await kubelet.runUntil("all pods are ready", (ready) => ready.length === 3);
  await pod(0).container.output("paxos", "kv", "put", "k", "first");
  await kubelet.runUntil(
    "the budget allows one disruption",
    async () => await plane.kubectl("get", "pdb/paxos", "--output=jsonpath={.status.disruptionsAllowed}") === "1",
  );

  const outdated = [...kubelet.pods.values()];
  await plane.kubectl("rollout", "restart", "statefulset/paxos");
  await kubelet.runUntil("all pods are updated", (ready) => {
    assert(ready.length >= 2, "the update has cost the quorum");
    return ready.filter((one) => !outdated.includes(one)).length === 3;
  });
  assertEquals(await pod(1).container.output("paxos", "kv", "get", "k"), "first");
  await pod(1).container.output("paxos", "kv", "put", "k", "second");

  const restartWith = async (changes: object) => {
    await plane.kubectl("scale", "statefulset/paxos", "--replicas=0");
    await kubelet.runUntil("all pods have stopped", () => kubelet.pods.size === 0);
    const spec = { replicas: 3, template: { spec: { containers: [{ name: "paxos", ...changes }] } } };
    await plane.kubectl("patch", "statefulset/paxos", "--patch", JSON.stringify({ spec }));
  };
  await restartWith({ command: /`command: \[(.*?)\]`/.exec(read(GUIDE).text)![1]!.split(", ") });
  for (const ordinal of [0, 2]) Deno.removeSync(`${kubelet.folder}/state-paxos-${ordinal}`, { recursive: true });
  await kubelet.runUntil("all pods are idle", () => kubelet.pods.size === 3);
  // Recovery refuses to run while DNS knows none of the nodes.
  await kubelet.runUntil(
    "the node is recovered",
    async () => (await pod(1).container.exec("paxos", "recover", "paxos-1")).code === 0,
  );
  await restartWith({ command: null, env: [{ name: "PAXOS_JOIN", value: "true" }] });
  await kubelet.runUntil("all pods are ready again", (ready) => ready.length === 3);
  assertEquals(
    await pod(2).container.output("curl", "-fsS", "--oauth2-bearer", TOKEN, "127.0.0.1:8080/values/k"),
    "second",
  );
  await until("status finds no problem", () => pod(2).container.output("paxos", "status"), { retryErrors: true });
}, { needs: [...NEEDS, "etcd", "kube-apiserver", "kube-controller-manager", "kubectl", "openssl"] });
