// A node's process under signals, a low open-file limit and a blocked log.
import { fromFileUrl } from "@std/path";
import { selfCommand } from "../../src/cli/shared/self.ts";
import { assertEquals } from "../assert.ts";
import { succeeds, systemTest } from "../permissions.ts";

/** Runs a script in which "$@" is paxos, and returns its output. Its own namespaces isolate its ports and end its processes. */
async function run(script: string): Promise<string> {
  const cwd = Deno.makeTempDirSync();
  const { command, args } = selfCommand([], ["--allow-run"]);
  const setup =
    `ip link set lo up; live() { until curl -sf -m 1 --noproxy '*' 127.0.0.1:80/livez; do sleep 0.1; done; }`;
  const unshare = ["unshare", "--map-root-user", "--net", "--pid", "--fork", "--mount-proc", "--kill-child"];
  const all = ["-s", "KILL", "60", ...unshare, "bash", "-c", `${setup}\n${script}`, "bash", command, ...args];
  const { stdout } = await new Deno.Command("timeout", { args: all, cwd }).output();
  Deno.removeSync(cwd, { recursive: true });
  return new TextDecoder().decode(stdout).trim();
}

const NAMESPACES = succeeds("user namespaces", "unshare", "-rnpf", "--mount-proc", "ip", "link", "set", "lo", "up");
const NEEDS = { needs: [NAMESPACES, "ip", "ss", "prlimit", "curl", "bash", "timeout"] };

systemTest("serve, watch and elect survive SIGHUP under nohup, and SIGUSR1 leaves no debugger", async () => {
  const script = `
    nohup "$@" serve A --state-dir . --http 80 >/dev/null & nohup "$@" serve B --state-dir . >/dev/null &
    nohup "$@" watch -- touch watching & nohup "$@" elect w --key e -- sh -c 'touch elected; sleep 60' &
    until [ -e watching -a -e elected ]; do sleep 0.1; done; sleep 1
    kill -HUP $(jobs -p); kill -USR1 $(jobs -p); sleep 2
    jobs -r | wc -l; ss -ltn | grep -c :9229`;
  assertEquals(await run(script), "4\n0");
}, NEEDS);

// An npm package among the top-level `imports` of deno.json would make Deno reset the disposition first.
systemTest("deno task passes the protection of nohup on to paxos", async () => {
  const root = fromFileUrl(new URL("../../", import.meta.url));
  const args = [Deno.execPath(), "task", "--quiet", "--eval", "sh -c 'kill -HUP $$'"];
  assertEquals((await new Deno.Command("nohup", { args, cwd: root }).output()).code, 0);
}, { needs: ["nohup"] });

systemTest("without nohup, SIGHUP stops every command but serve, even if it has no terminal", async () => {
  const script = `
    "$@" serve A --state-dir . --http 80 >/dev/null & "$@" serve B --state-dir . >/dev/null &
    "$@" watch -- touch watching >log 2>&1 & pids=$!
    "$@" elect w --key e -- sh -c 'touch elected; exec sleep 60' >log 2>&1 & pids="$pids $!"
    "$@" serve C --state-dir . >/dev/null &
    until "$@" kv put k v >/dev/null 2>&1; do sleep 0.1; done
    "$@" kv watch k -- touch changed >log 2>&1 & pids="$pids $!"
    "$@" kv put --ttl 10 --keep-alive held v >log 2>&1 & pids="$pids $!"
    until [ -e watching -a -e elected -a -e changed ] && "$@" kv get held >/dev/null 2>&1; do sleep 0.1; done
    kill -HUP $(jobs -p); wait $pids
    jobs -r | wc -l; "$@" kv get e 2>/dev/null; echo $?`;
  assertEquals(await run(script), "3\n1");
}, NEEDS);

systemTest("a node keeps voting when HTTP clients use up its file descriptors", async () => {
  const script = `
    (ulimit -n 128; exec "$@" serve A --state-dir . --http 80 >log) & "$@" serve B --state-dir . >/dev/null &
    live; for i in $(seq 300); do exec {fd}<>/dev/tcp/127.0.0.1/80; done
    until grep -q 'open-file limit' log; do sleep 0.1; done
    live; "$@" propose B x --timeout 20 >/dev/null; echo $?`;
  assertEquals(await run(script), "ok\nok\n0");
}, NEEDS);

systemTest("a node survives while it has no free descriptor to check its state file", async () => {
  const script = `
    "$@" serve A --state-dir . --http 80 >/dev/null &
    live; prlimit --pid $! --nofile=3:; sleep 2.5; prlimit --pid $! --nofile=512: && live`;
  assertEquals(await run(script), "ok\nok");
}, NEEDS);

systemTest("a failed node exits although nobody reads its output", async () => {
  const script = `
    mkfifo pipe; exec 3<>pipe; yes >&3 &
    "$@" serve A --state-dir . --http 80 >&3 2>&3 &
    live; rm local/A.json; wait $!; echo $?`;
  assertEquals(await run(script), "ok\n1");
}, NEEDS);

systemTest("watch warns when it is to run a command as PID 1", async () => {
  assertEquals((await run('exec "$@" watch --config missing.json -- true 2>&1')).includes("runs as PID 1"), true);
}, NEEDS);
