#!/usr/bin/env bash
# Smoke test of the program that the arguments start: `smoke.sh dist/paxos`, or `smoke.sh deno task paxos`.
# It must run on macOS's bash 3.2 and in Git Bash on Windows. Needs curl and Node.js.
set -euxo pipefail

dir=$(mktemp -d)
cleanup() {
  [ $? = 0 ] || tail -n 20 "$dir"/*.log || true
  for job in $(jobs -p); do kill "$job" || true; done
  wait
  # Windows may keep the files of a killed process open a little longer.
  rm -rf "$dir" || true
}
trap cleanup EXIT

# Repeats a command for up to a minute, until it succeeds.
retry() {
  for _ in $(seq 300); do
    "$@" && return
    sleep 0.2
  done 2>/dev/null
  return 1
}
# Waits for a pattern to appear in a log, and prints the match.
await() { retry grep -s -m 1 -o "$2" "$dir/$1.log"; }
request() { curl --fail --silent --show-error --max-time 30 "$@"; }

"$@" --version
"$@" demo </dev/null

# Workers and the lab's page are not reachable through imports, so a build could omit them.
"$@" sim --seeds 100
"$@" check decision restart --nodes 2
"$@" lab --no-open >"$dir/lab.log" &
request "$(await lab 'http://[^ ]*')lab.js" >/dev/null
# Only a checkout needs the bundler for this, which it would download.
if [[ " $* " != *" task "* ]]; then
  "$@" lab --build --out "$dir/site"
  test -s "$dir/site/lab.js"
fi

# A custom state machine can import every entry point. An installation from JSR has no import map, and sets LIBRARY.
library=${LIBRARY:-@paxos/paxos}
for entry in "" /core /client /simulator /server; do echo "import '$library$entry';"; done >"$dir/stock.ts"
sed "s|@paxos/paxos|$library|" "$(dirname "$0")/../machine/examples/stock.ts" >>"$dir/stock.ts"
"$@" sim --node "$dir/stock.ts" --seeds 4

# It can also import an ES module and a CommonJS package from its project.
modules=$dir/shop/node_modules
mkdir -p "$modules/fees" "$modules/taxes"
echo '{ "type": "module", "exports": "./fees.js" }' >"$modules/fees/package.json"
echo 'export const FEE = 50;' >"$modules/fees/fees.js"
echo '{ "main": "taxes.js" }' >"$modules/taxes/package.json"
echo 'exports.TAX = 7;' >"$modules/taxes/taxes.js"
echo 'import { FEE } from "fees"; import { TAX } from "taxes"; console.log("price " + (FEE + TAX));' |
  cat - "$dir/stock.ts" >"$dir/shop/stock.ts"
"$@" sim --node "$dir/shop/stock.ts" --seeds 1 | grep "^price 57"

# The lab's starter strategy stalls, and its solution does not.
"$@" lab --starter | sed "s|@paxos/paxos|$library|" >"$dir/starter.ts"
{ "$@" sim --node "$dir/starter.ts" --seeds 20 || true; } | grep "The nodes are stuck"
sed -f "$(dirname "$0")/../learn/lab/starter_solution.sed" "$dir/starter.ts" >"$dir/solution.ts"
"$@" sim --node "$dir/solution.ts" --seeds 10

# An exercise's starter file is shipped, and is graded where it is written.
"$@" exercise 1 --dir "$dir/exercises"
grep -q "class BaseChain" "$dir/exercises/.paxos-types/paxos/chain/chain.ts"
{ "$@" exercise 1 --dir "$dir/exercises" --goal safe || true; } | grep "^Hint: "

# Three nodes on ports that are free for both TCP and UDP. Windows reserves different ranges for each.
node -e '
  async function freeAddress() {
    const server = net.createServer().listen(0, "127.0.0.1").unref();
    await events.once(server, "listening");
    const { address: host, port } = server.address();
    const socket = dgram.createSocket("udp4").bind(port, host).unref();
    return events.once(socket, "listening").then(() => ({ host, port }), freeAddress);
  }
  Promise.all([0, 1, 2].map(freeAddress)).then(([A, B, C]) => {
    console.log(JSON.stringify({ cluster: "smoke", stateDir: "state", nodes: { A, B, C } }));
  });' >"$dir/paxos.json"
config=(--config "$dir/paxos.json")
for name in A B C; do "$@" serve "$name" "${config[@]}" --http 0 --log json >"$dir/$name.log" 2>&1 & done
for name in A B C; do url=$(await "$name" 'http://[0-9.:]*'); done
"$@" propose A hello "${config[@]}" --timeout 30
test "$("$@" get B "${config[@]}" --timeout 30)" = hello

# An installation runs these from its bundle. The help loads every subcommand.
for command in kv lease machine; do "$@" "$command" --help >/dev/null; done
for command in status quota; do "$@" "$command" "${config[@]}" || [ $? = 1 ]; done
for _ in $(seq 60); do "$@" kv put size large "${config[@]}" && break || sleep 1; done
test "$("$@" kv get size "${config[@]}")" = large
"$@" kv export "${config[@]}" | grep '"size"'
"$@" kv history size "${config[@]}" | grep large
# A build that lacked the YAML parser would still start.
echo "release: 1.10" | "$@" kv import - --format yaml "${config[@]}"
test "$("$@" kv get release "${config[@]}")" = 1.10

# Each platform has its own limit on datagrams, and its own ways to lock, replace and measure files.
seq 20000 >"$dir/numbers"
request -X PUT --data-binary @- "$url/values/numbers" <"$dir/numbers" >/dev/null
"$@" kv get numbers "${config[@]}" | grep -x 20000
for name in first second; do
  "$@" backup "$dir/backup.json" --checksum "${config[@]}"
  "$@" token add "$name" --read-all --file "$dir/tokens" >/dev/null
done
"$@" verify "$dir/backup.json"
# The executable must bring its own SQLite.
"$@" backup --follow "$dir/archive.db" "${config[@]}" >"$dir/archive.log" 2>&1 &
await archive "following from"
"$@" kv put size small "${config[@]}"
archived() { "$@" kv history size --from "$dir/archive.db" | grep small; }
retry archived "$@"
"$@" verify "$dir/archive.db"
revision=$(await archive "revision [0-9]*")
"$@" restore "$dir/archive.db" --at "$revision" --overwrite "${config[@]}"
test "$("$@" kv get size "${config[@]}")" = large
retry test -s "$dir/state/smoke/A.reserve"

"$@" watch "${config[@]}" --key colour --from 0 >"$dir/watch.log" &
request -X PUT -d green "$url/values/colour"
test "$(request "$url/values/colour")" = green
await watch green
request "$url/ui/ui.js" >/dev/null
# The runtime must not add warnings of its own to a JSON log.
if grep -v '^{' "$dir/C.log"; then exit 1; fi

case $OSTYPE in
  msys* | cygwin*)
    { "$@" elect "${config[@]}" --key job -- node -v 2>&1 || true; } | grep Windows
    "$@" watch "${config[@]}" --key colour -- findstr green >"$dir/handler.log" &
    await handler green
    ;;
  *)
    test "$("$@" elect "${config[@]}" --key job -- printenv PAXOS_KEY </dev/null)" = job
    # Only the list of processes, which macOS takes from ps, leads to a descendant in another session.
    "$@" watch "${config[@]}" --key colour -- node -e '
      const script = "trap \"echo stopped; exit\" TERM; sleep 100 & echo started; wait";
      child_process.spawn("sh", ["-c", script], { detached: true, stdio: "inherit" });' >"$dir/handler.log" &
    await handler started
    kill $!
    await handler stopped
    ;;
esac
"$@" bench "${config[@]}" --seconds 0.2 --clients 2
