// Runs the documented crontab line under three real cron daemons, with clocks set to just before 03:00.
import { quoted, selfCommand } from "../../src/cli/shared/self.ts";
import { assertEquals, assertStringIncludes } from "../assert.ts";
import { succeeds, systemTest } from "../permissions.ts";
import { Cluster } from "../support/cluster.ts";
import { read } from "../support/documents.ts";

const HOSTS = ["web-1", "web-2", "web-3"];
const TIMEOUT_MS = 90_000;

/** Gives the daemon its own host name, crontab and mailer, and hides the real host's jobs. */
const HOST_SCRIPT = `set -e
hostname "$1"
for folder in /run /dev/shm /etc/cron.d /var/spool/cron; do mount -t tmpfs none $folder; done
mkdir -m 700 /var/spool/cron/crontabs
install -m 600 crontab /var/spool/cron/crontabs/root
mount --bind /dev/null /etc/crontab
mount --bind sbin /usr/sbin
exec faketime -f "@2026-01-31 02:59:55" /usr/sbin/cron -f`;

systemTest("under cron, one of three hosts runs the job, and only failures are mailed", async () => {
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
  const timeout = setTimeout(() => changes.close(), TIMEOUT_MS);
  const daemons = HOSTS.map((name) =>
    new Deno.Command("unshare", {
      args: ["--uts", "--pid", "--mount-proc", "--kill-child", "sh", "-c", HOST_SCRIPT, "sh", name],
      cwd: directory,
      stdin: "null",
    }).spawn()
  );
  try {
    for await (const _ of changes) {
      if (lines("codes").length === 2 * HOSTS.length && lines("mails").length > 0) break;
    }
  } finally {
    clearTimeout(timeout);
    for (const daemon of daemons) daemon.kill("SIGKILL");
    await Promise.all(daemons.map(({ status }) => status));
  }
  assertEquals(lines("codes").sort(), ["backup 0", "backup 0", "backup 0", "broken 0", "broken 0", "broken 7"]);
  assertEquals(lines("runs").map((name) => HOSTS.includes(name)), [true]);
  assertEquals(lines("mails").length, 1, lines("mails").join("\n"));
  assertStringIncludes(lines("mails")[0]!, "the disk is full");
}, { needs: [succeeds("root", "unshare", "--uts", "--pid", "--fork", "--mount-proc", "true"), "cron", "faketime"] });
