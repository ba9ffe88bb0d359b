// The crontab line of the documents, run by three real cron daemons whose clocks are about to strike three.
import { quoted, selfCommand } from "../../src/cli/shared/self.ts";
import { assertEquals, assertStringIncludes } from "../assert.ts";
import { HAS_HOSTS } from "../network/hosts.ts";
import { Cluster } from "../support/cluster.ts";
import { read } from "../support/documents.ts";

const MACHINES = ["web-1", "web-2", "web-3"];
const PATIENCE_MS = 90_000;

/** Gives the daemon a host name, a crontab and a mailer of its own, and hides the jobs of the real machine. */
const MACHINE = `set -e
hostname "$1"
for folder in /run /dev/shm /etc/cron.d /var/spool/cron; do mount -t tmpfs none $folder; done
mkdir -m 700 /var/spool/cron/crontabs
install -m 600 crontab /var/spool/cron/crontabs/root
mount --bind /dev/null /etc/crontab
mount --bind sbin /usr/sbin
exec faketime -f "@2026-01-31 02:59:55" /usr/sbin/cron -f`;

Deno.test({
  name: "under cron one of three machines runs the job, and only trouble is mailed",
  ignore: !HAS_HOSTS,
  async fn() {
    await using cluster = await Cluster.create({ serveArgs: ["--quiet"], secret: true });
    await cluster.start();
    const { directory, configFile } = cluster;
    const write = (name: string, text: string) => Deno.writeTextFileSync(`${directory}/${name}`, text, { mode: 0o755 });
    const lines = (name: string) => Deno.readTextFileSync(`${directory}/${name}`).split("\n").slice(0, -1);

    const line = /^```cron\n(.*)$/m.exec(read("src/docs/guides/elect.md").text)![1]!
      .replaceAll("/usr/local/bin", directory).replace("/etc/paxos/paxos.json", configFile);
    write("crontab", `${line}\n${line.replaceAll("backup", "broken").replace("--once", "--no-retry --once")}\n`);
    const { command, args } = selfCommand([], ["--allow-run"]);
    // Unlike an installed program, a checkout has its packages in the cache of Deno.
    const cache = `DENO_DIR=${quoted(Deno.env.get("DENO_DIR") ?? "")}`;
    const paxos = [command, ...args].map(quoted).join(" ");
    write("paxos", `#!/bin/sh\n${cache} ${paxos} "$@"\necho "$5 $?" >> ${directory}/codes\n`);
    write("backup", `#!/bin/sh\necho "$PAXOS_NAME" >> ${directory}/runs\n`);
    write("broken", "#!/bin/sh\necho the disk is full; exit 7\n");
    Deno.mkdirSync(`${directory}/sbin`);
    Deno.copyFileSync("/usr/sbin/cron", `${directory}/sbin/cron`);
    write("sbin/sendmail", `#!/bin/sh\necho "$(tr '\\n' ' ')" >> ${directory}/mails\n`);
    for (const name of ["codes", "runs", "mails"]) write(name, "");

    const changes = Deno.watchFs(["codes", "mails"].map((name) => `${directory}/${name}`));
    const late = setTimeout(() => changes.close(), PATIENCE_MS);
    const daemons = MACHINES.map((name) =>
      new Deno.Command("unshare", {
        args: ["--uts", "--pid", "--mount-proc", "--kill-child", "sh", "-c", MACHINE, "sh", name],
        cwd: directory,
        stdin: "null",
      }).spawn()
    );
    try {
      for await (const _ of changes) {
        if (lines("codes").length === 2 * MACHINES.length && lines("mails").length > 0) break;
      }
    } finally {
      clearTimeout(late);
      for (const daemon of daemons) daemon.kill("SIGKILL");
      await Promise.all(daemons.map(({ status }) => status));
    }
    assertEquals(lines("codes").sort(), ["backup 0", "backup 0", "backup 0", "broken 0", "broken 0", "broken 7"]);
    assertEquals(lines("runs").map((name) => MACHINES.includes(name)), [true]);
    assertEquals(lines("mails").length, 1, lines("mails").join("\n"));
    assertStringIncludes(lines("mails")[0]!, "the disk is full");
  },
});
