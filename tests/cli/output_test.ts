// Real processes whose standard streams are closed, full or slow.
import { quoted, selfCommand } from "../../src/cli/shared/self.ts";
import { assertEquals, assertMatch } from "../assert.ts";
import { longTest, SCRIPT, systemTest } from "../permissions.ts";
import { Cluster } from "../support/cluster.ts";

/** Runs a shell script in which the function `paxos` starts the program. */
async function shell(cluster: Cluster, script: string): Promise<string> {
  const { command, args } = selfCommand([]);
  const quoted = [command, ...args].map((word) => `'${word}'`).join(" ");
  const env = { PAXOS_CONFIG: cluster.configFile };
  const { stdout, stderr } = await new Deno.Command("sh", {
    args: ["-c", `paxos() { ${quoted} "$@"; }; ${script}`],
    env,
  })
    .output();
  return new TextDecoder().decode(stdout) + new TextDecoder().decode(stderr);
}

longTest(
  "unwritable output causes at most a one-line error, and a successful propose still exits with code 0",
  async () => {
    await using cluster = await Cluster.create({ serveArgs: ["--quiet"] });
    await cluster.start();
    const output = await shell(
      cluster,
      "paxos propose A full > /dev/full; echo $?; paxos get > /dev/full; echo $?; paxos propose A - <&-; echo $?; " +
        "paxos get | true",
    );
    assertEquals(output.split("\n").filter((line) => !/^usage|lists the options/.test(line)), [
      "0",
      "3",
      "2",
      "error: cannot write to standard output: ENOSPC, No space left on device",
      "error: cannot write to standard output: ENOSPC, No space left on device",
      "error: standard input is closed; to set the empty value, write '' for VALUE",
      "",
    ]);
  },
);

longTest("get --raw and propose - round-trip a value byte for byte", async () => {
  await using cluster = await Cluster.create({ serveArgs: ["--quiet"] });
  await cluster.start();
  const file = `${cluster.directory}/value`;
  const output = await shell(
    cluster,
    `printf 'a\\nb' | paxos propose A -; paxos get --raw > '${file}'; paxos propose B - < '${file}'; paxos get --raw | cmp - '${file}' && echo same`,
  );
  assertMatch(output, /^chosen \d+ a\\nb\nchosen \d+ a\\nb\nsame\n$/);
});

longTest("control characters in a value are printed to a pipe, but escaped on a terminal without --raw", async () => {
  await using cluster = await Cluster.create({ serveArgs: ["--quiet"] });
  await cluster.start();
  const value = "a\x1b[31m\x9b\u202e\n\tb";
  await cluster.client.propose(value, { key: "k" });
  const { command, args } = selfCommand([]);
  const onTerminal = async (words: string) => {
    const line = `${[command, ...args].map(quoted).join(" ")} ${words}`;
    const output = await shell(cluster, `script -qec ${quoted(line)} /dev/null < /dev/null`);
    return output.replaceAll("\r\n", "\n");
  };
  const commands = ["get --key k", "get --key k --raw", "get --key k | cat", "kv list --json"];
  const [shown, raw, piped, json = ""] = await Promise.all(commands.map(onTerminal));
  assertEquals([shown, raw, piped], ["a\\u001b[31m\\u009b\\u202e\n\tb\n", value, `${value}\n`]);
  assertEquals([/^[ -~]+\n$/.test(json), JSON.parse(json).entries[0].value], [true, value]);
}, { needs: [SCRIPT] });

systemTest("Ctrl+C during propose reports an unknown outcome and exits with code 3", async () => {
  await using cluster = await Cluster.create({ serveArgs: ["--quiet"] });
  await cluster.start("A");
  const { command, args } = selfCommand(["propose", "A", "x", "--config", cluster.configFile]);
  const child = new Deno.Command(command, { args: [...args], stdin: "null", stdout: "piped", stderr: "piped" }).spawn();
  // The first line on standard error shows that propose is waiting.
  const notes = child.stderr.getReader();
  await notes.read();
  notes.releaseLock();
  child.kill("SIGINT");
  const { code, stdout } = await child.output();
  assertEquals([code, new TextDecoder().decode(stdout)], [3, "unknown: interrupted; the value may still be chosen\n"]);
});

longTest(
  "a node that logs to a full disk or a closed pipe keeps running, and counts the dropped lines",
  async () => {
    await using cluster = await Cluster.create({ serveArgs: ["--quiet"] });
    await cluster.start("B");
    const nodes = ["A > /dev/full", "C | true"].map((node) => shell(cluster, `paxos serve ${node}`));
    await cluster.founded(["A", "B", "C"]);
    assertEquals((await cluster.client.propose("x", { node: "C" })).outcome, "chosen");
    for (const name of ["A", "C"]) Deno.kill((await cluster.client.status(name))!.pid, "SIGTERM");
    const [full, closed] = await Promise.all(nodes);
    assertMatch(full!, /ENOSPC.*\n\d+ lines of the log of node A could not be printed\n$/);
    assertMatch(closed!, /^\d+ lines of the log of node C could not be printed\n$/);
  },
);
