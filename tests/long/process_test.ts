// A node's process under signals, a low open-file limit and a blocked log.
import { fromFileUrl } from "@std/path";
import { selfCommand } from "../../src/cli/shared/self.ts";
import { assertEquals } from "../assert.ts";
import { succeeds, systemTest } from "../permissions.ts";

/**
 * Runs a script in which "$@" is paxos, and returns its output. Its own namespaces isolate its ports and end its
 * processes.
 */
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

/**
 * Defines `init`, which starts a command as PID 1, and `stop SIGNAL PATTERN`, which waits for its output and prints its
 * code.
 */
const AS_INIT = `
  init() { : >log; env --default-signal=INT unshare -pf --mount-proc "$@" >log 2>&1 & outer=$!; }
  stop() { until grep -q "$2" log; do sleep 0.1; done; kill -$1 $(pgrep -P $outer); wait $outer; echo $?; }`;

systemTest("as PID 1, a command that is still waiting exits on each stop signal", async () => {
  const script = `${AS_INIT}
    "$@" init A=a.invalid B=b.invalid --state-dir . >/dev/null
    for signal in TERM INT HUP; do init "$@" serve A; stop $signal 'as soon as the name is known'; done
    rm paxos.json
    echo 'console.log("loading"); await new Promise((done) => setTimeout(done, 60000));' >slow.ts
    init "$@" serve A --state-dir . --node slow.ts; stop TERM loading
    init "$@" kv get k --timeout 60; stop TERM waiting`;
  assertEquals(await run(script), "143\n130\n129\n143\n143");
}, { needs: [...NEEDS.needs, "pgrep"] });

systemTest("as PID 1, a command that handles SIGTERM still ends in its own way", async () => {
  const script = `${AS_INIT}
    init "$@" kv put k v --timeout 60; stop TERM waiting
    init "$@" serve --dev; stop TERM 'is ready'
    TMPDIR=. "$@" serve --dev --http 80 >/dev/null & live
    init "$@" elect w --key e -- sh -c 'trap "echo ended >note; exit" TERM; echo working; sleep 60 & wait'; stop TERM working
    cat note; "$@" kv get e 2>/dev/null; echo $?`;
  assertEquals(await run(script), "3\n0\nok\n0\nended\n1");
}, { needs: [...NEEDS.needs, "pgrep"] });

systemTest("plain HTTP on every address serves values only with both --dev and --insecure", async () => {
  const script = `
    put() { curl -s --noproxy '*' -o /dev/null -w '%{http_code} ' -X PUT -d v -H "$1" 127.0.0.1/values/k; }
    for flags in '--dev --insecure' --dev 'A --insecure --state-dir .'; do
      "$@" serve $flags --http 0.0.0.0:80 >log & live >/dev/null
      put 'Host: paxos'; put 'Host: example.com'; put 'Origin: http://example.com'
      kill $!; wait; grep -c 'add --insecure' log
    done`;
  assertEquals(await run(script), "200 403 403 0\n403 403 403 1\n403 403 403 0");
}, NEEDS);

systemTest("a lone first pod is live but not ready, and logs which settings let the others start", async () => {
  const script = `
    "$@" init A=db-0.db B=db-1.db C=db-2.db.shop.svc.cluster.local --state-dir . >/dev/null
    "$@" serve A --listen 0.0.0.0 --metrics 80 --quiet >log & live
    curl -s --noproxy '*' -o /dev/null -w '%{http_code}' 127.0.0.1/readyz
    for peer in B C; do
      until grep -q "node $peer .*podManagementPolicy: Parallel.*publishNotReadyAddresses: true" log; do sleep 0.1; done
    done
    kill $!; wait; grep dropped log; echo ' explained'`;
  assertEquals(await run(script), "ok\n503 explained");
}, NEEDS);

systemTest("a name server that never answers delays neither the health checks nor a shutdown", async () => {
  const script = `
    printf 'nameserver 127.0.0.1\\noptions timeout:30 attempts:5\\n' >resolver; mount --bind resolver /etc/resolv.conf
    "$1" eval --unstable-net 'for await (const _ of Deno.listenDatagram({ transport: "udp", port: 53 }));' &
    until ss -lun | grep -q ':53 '; do sleep 0.1; done
    "$@" init A=a.test B=b.test --state-dir . >/dev/null
    "$@" serve A --listen 0.0.0.0 --metrics 80 >/dev/null & live
    kill $!; wait $!; echo $?`;
  assertEquals(await run(script), "ok\n0");
}, NEEDS);
