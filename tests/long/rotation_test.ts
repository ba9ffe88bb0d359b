// Rotates the secret of real processes host by host, while clients write, read, watch and hold a lease.
import { writeSecrets } from "../../src/cli/secret/secret.ts";
import { fingerprintsOf, secretsAfter } from "../../src/cli/secret/steps.ts";
import { PaxosClient } from "../../src/client/client.ts";
import { readSecrets } from "../../src/system/security/secret.ts";
import { checkLinearizability, explainLinearizability } from "../../src/sim/checkers/linearizability.ts";
import { assert, assertEquals } from "../assert.ts";
import { systemTest } from "../permissions.ts";
import { Cluster } from "../support/cluster.ts";
import { PaxosProcess } from "../support/paxos_process.ts";
import { SteadyLoad } from "../torture/steady_load.ts";

const ROTATIONS = 100;
const TIMEOUT_MS = 30_000;
const CLIENTS = ["one", "two"];

systemTest(
  "100 rotations of the secret fail no write, lose no update, end no lease, and are linearizable",
  async () => {
    await using cluster = await Cluster.create({
      secret: true,
      serveArgs: ["--quiet", "--master"],
      settings: (name, directory) => ({ secretFile: `${directory}/${name}.secret` }),
    });
    const { names, nodes, client: operator } = cluster;
    const hosts = [...names, ...CLIENTS];
    const fileOf = (host: string) => `${cluster.directory}/${host}.secret`;
    let secrets = readSecrets(cluster.secretFile!);
    for (const host of [...hosts, "forgotten"]) writeSecrets(fileOf(host), secrets);
    await cluster.start();
    await cluster.founded();
    const open = (host: string) => PaxosClient.open({ cluster: cluster.cluster, nodes, secretFile: fileOf(host) });
    const clients = await Promise.all(CLIENTS.map(open));
    const forgotten = await open("forgotten");
    using undo = new DisposableStack();
    for (const client of [...clients, forgotten]) undo.defer(() => client.close());

    const run = (command: string, ...args: string[]) => {
      const lines: string[] = [];
      const process = new PaxosProcess(
        [command, "--config", cluster.configFile, ...args],
        (line) => lines.push(line),
        {},
        import.meta.resolve("../../main.ts"),
      );
      cluster.running.set(command, process);
      return { process, lines };
    };
    const watch = run("watch", "--key", "steps", "--from", "0");
    const elect = run("elect", "--key", "lease", "holder", "--", "sh", "-c", "echo serving; exec sleep 600");
    const written: string[] = [];
    const write = async () => {
      written.push(`step-${written.length}`);
      const result = await operator.propose(written.at(-1)!, { key: "steps", timeoutMs: TIMEOUT_MS });
      assertEquals(result.outcome, "chosen");
    };
    await Promise.all([watch.process.line(/step-0/), elect.process.line(/^serving/), write()]);

    const load = new SteadyLoad(clients);
    let history;
    try {
      for (let rotation = 0; rotation < ROTATIONS; rotation++) {
        for (const step of ["add", "promote", "retire"] as const) {
          secrets = secretsAfter(step, secrets);
          const fingerprints = fingerprintsOf(secrets).join();
          writeSecrets(cluster.secretFile!, secrets);
          for (const turn of hosts.keys()) {
            const host = hosts[(rotation + turn) % hosts.length]!;
            writeSecrets(fileOf(host), secrets);
            if (names.includes(host)) {
              await cluster.until(
                host,
                step,
                (status) => status.secrets?.fingerprints.join() === fingerprints,
                TIMEOUT_MS,
              );
            }
            // Write at least once per step while the hosts have different secret files.
            if (turn === 2) {
              await write();
            }
          }
        }
      }
    } finally {
      history = await load.end();
    }
    await Promise.all([watch.process.line(new RegExp(`step-${written.length}`)), write()]);

    assertEquals(
      history.filter(({ outcome }) => outcome.type !== "chosen" && outcome.type !== "ok"),
      [],
    );
    assert(history.length > ROTATIONS, `${history.length} operations`);
    const report = checkLinearizability(history, 1_000_000);
    assertEquals(report.verdict, "LINEARIZABLE", explainLinearizability(report));
    assertEquals(watch.lines.flatMap((line) => /step-\d+/.exec(line) ?? []), written);
    const renewals = operator.watch({ key: "lease", signal: AbortSignal.timeout(TIMEOUT_MS) });
    const { value: renewal } = await renewals.next();
    assertEquals(renewal?.kind === "update" && renewal.value, "holder", "the lease is renewed under the last secret");
    assertEquals(elect.lines.filter((line) => line.startsWith("serving")).length, 1, elect.process.tail);
    assertEquals(await forgotten.status("A", { timeoutMs: 200 }), null, "the original secret is rejected");
    await cluster.kill(["elect"], "SIGTERM");
    console.log(`${history.length} operations; the longest time without a write: ${Math.round(load.longestGapMs)} ms`);
  },
);
