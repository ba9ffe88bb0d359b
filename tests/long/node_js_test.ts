// Follows guides/node-js.md in a project outside the checkout, and tests what it says about embedded nodes.
import { quoted } from "../../src/cli/shared/self.ts";
import { assert, assertEquals, assertMatch, assertStringIncludes } from "../assert.ts";
import { systemTest } from "../permissions.ts";
import { expectedOutput, hasLines, stepsOf } from "../support/doc_steps.ts";
import { read, sectionOf } from "../support/documents.ts";
import { findNodeJs } from "../support/node_js.ts";
import { needs, Project, removeProjects } from "../support/tickets.ts";
import { until } from "../support/until.ts";

Deno.test.afterAll(removeProjects);

systemTest("the Node.js guide works as it is written, and its package installs nothing else", async () => {
  await using project = await Project.create();
  // The reference continues with the guide's cluster, and moves one node to Deno.
  const text = read("src/docs/guides/node-js.md").text +
    sectionOf(read("src/docs/reference/machines.md"), "Nodes on Node.js");
  const steps = stepsOf({ path: "", text: text.replace(/<!-- test: skip tests\/long\/node_js_test.*/g, "") });
  const outputs = new Map<string, string>();
  for (const step of steps) {
    if (step.kind === "kill") await project.kill(step.node);
    for (const line of step.kind === "commands" ? step.lines : []) {
      const node = /^(?:node main\.ts|paxos serve) (\w)/.exec(line)?.[1];
      if (node !== undefined) await project.start(node, line);
      else {
        if (project.running.size > 0) await project.settle();
        // A peer's report of the killed process takes a moment to expire.
        const isPolled = line === "paxos status";
        const output = await until(line, () => project.run(line), { holds: () => true, retryErrors: isPolled });
        assert(hasLines([output], expectedOutput(line)), `${line}: ${output}`);
        outputs.set(line, output);
      }
    }
  }
  assertMatch(outputs.get("npm test")!, /pass 3\n.*fail 0/);
  assertMatch(outputs.get("paxos status")!, /quorum: yes, 3 of 3/);
  // The project itself, and its four direct dependencies. npm may add warnings about the host's settings.
  assertEquals((await project.run("npm ls --omit=dev --all --parseable")).match(/^\//gm)?.length, 5);
  assertEquals([await project.kill("A", "SIGTERM"), await project.kill("B", "SIGINT")], [0, 0]);
}, { needs });

systemTest("the guide's machine in several files has its types with the package, tsc and Zod", async () => {
  await using project = await Project.create();
  for (const name of ["schema.ts", "members.ts", "club.ts", "mistakes.ts"]) {
    project.write(name, read(`tests/machine/examples/club/${name}`).text.replaceAll("@paxos/paxos", "@paxos/client"));
  }
  project.write("email.ts", 'import { z } from "zod"; export const Email = z.email();');
  await project.run("node_modules/.bin/tsc");
}, { needs });

systemTest("the guide's service survives a command that forgets a promise, but only with its handler", async () => {
  await using project = await Project.create();
  project.edit("shop.ts", "holds.set(", 'Promise.reject(new Error("forgotten")); holds.set(');
  await project.startAll();
  for (const name of ["A", "B", "C"]) assertEquals(await project.hold(name, `${name}1`), 200);
  const printed = () => [...project.running.values()].flatMap(({ output }) => output).join("\n");
  await until("the error is logged", () => printed().includes("unhandled rejection: Error: forgotten"));
  for (const name of ["A", "B", "C"]) assertEquals(await project.kill(name, "SIGTERM"), 0);

  project.edit("main.ts", /^process\.on\("unhandledRejection".*/m, "");
  await project.startAll();
  await project.hold("A", "C7").catch(() => {});
  assertEquals(await Promise.race([...project.running.values()].map(({ ended }) => ended)), 1);
}, { needs });

systemTest("a state directory is locked across runtimes until its process is killed", async () => {
  await using project = await Project.create();
  const lines = ["node main.ts A 8001", "paxos serve A --node shop.ts"];
  for (const first of [...lines, ...lines]) {
    await project.start("A", first);
    for (const second of lines) assertStringIncludes(await project.run(second, 1), "This node is already running");
    await project.kill("A");
  }
}, { needs });

systemTest("a node refuses to start without a working lock, on a taken port, and on Node.js 24", async () => {
  await using project = await Project.create();
  const withPath = (path: string) => project.run(`PATH=${path} ${quoted(findNodeJs()!)} main.ts A 8001`, 1);
  assertMatch(await withPath("/nonexistent"), /StateError: Cannot lock .*flock.*install util-linux/);
  await project.run("mkdir fake && ln -s /bin/true fake/flock");
  assertMatch(await withPath("fake"), /StateError: Cannot lock .*locks have no effect/);

  await project.start("A");
  project.edit("paxos.json", '"state"', '"elsewhere"');
  assertMatch(await project.run("node main.ts A 8002", 1), /NetworkError: Cannot listen .*Another process listens/);

  const oldest = `node-${Deno.build.os}-${Deno.build.arch === "x86_64" ? "x64" : "arm64"}`;
  await project.run(`npm install --no-bin-links ${oldest}@24.0.0`);
  for (const load of ['import("@paxos/client/server")', 'Promise.resolve(require("@paxos/client/server"))']) {
    project.write(
      "old.cjs",
      `${load}.then(({ runNode }) => runNode({ temporary: true })).catch((error) => console.log(error.message));`,
    );
    assertMatch(
      await project.run(`node_modules/${oldest}/bin/node old.cjs`),
      /^A node cannot run on Node\.js 24\.0\.0: use/,
    );
  }
}, { needs });

systemTest("a node leaves handlers, globals and descriptors as they were, with import and with require", async () => {
  await using project = await Project.create();
  const body = `
    import assert from "node:assert/strict";
    import fs from "node:fs";
    const look = () => [
      process.eventNames().map((name) => [name, process.listenerCount(name)]),
      [globalThis, Object, Promise, Symbol, Iterator.prototype, Uint8Array.prototype].map(Reflect.ownKeys),
    ];
    async function main() {
      const before = look();
      const { ConfigurationError, PaxosClient } = await import("@paxos/client");
      const { runNode } = await import("@paxos/client/server");
      await assert.rejects(runNode({ name: "A", config: "missing.json" }), ConfigurationError);
      const config = { cluster: "embedded", nodes: { A: { host: "127.0.0.1", port: 0 } } };
      await assert.rejects(runNode({ config, stateDir: "/proc/paxos" }), { name: "StateError" });
      const descriptors = [];
      for (const _ of [1, 2, 3]) {
        const node = await runNode({ temporary: true });
        assert(node.client instanceof PaxosClient);
        assert.equal((await node.client.propose("x".repeat(200_000))).outcome, "chosen");
        assert.deepEqual(look(), before);
        assert.equal(await node.stop(), null);
        descriptors.push(fs.readdirSync("/dev/fd").length);
      }
      assert.equal(descriptors[2], descriptors[1]);
      console.log("done");
    }
    main();`;
  project.write("process.mjs", body);
  project.write(
    "process.cjs",
    body.replace(/import (\w+) from (".*")/g, "const $1 = require($2)").replaceAll("await import(", "require("),
  );
  // Jest has no `import()`.
  await project.run("! grep 'import(\"' node_modules/@paxos/client/cjs/*.js");
  // The program must also end by itself.
  for (const file of ["process.mjs", "process.cjs"]) assertEquals(await project.run(`node ${file}`), "done");
}, { needs });

systemTest("a lone embedded caller's queries need no request, although client and server are two bundles", async () => {
  await using project = await Project.create();
  project.write(
    "direct.mjs",
    `import { collection, machine } from "@paxos/client/machine";
    import { runNode } from "@paxos/client/server";
    const Echo = machine({ name: "echo", collections: { items: collection() }, commands: { touch() {} }, queries: { echo: (_, x) => x } });
    const node = await runNode({ temporary: true, machine: Echo });
    const echo = node.client.connect(Echo);
    await echo.do("touch");
    const router = node.client[Symbol.for("paxos.router")];
    const ask = router.ask.bind(router);
    let requests = 0;
    router.ask = (nodes, question, ...rest) => (requests += question.operation === "get", ask(nodes, question, ...rest));
    const answers = [await echo.ask("echo", 1), await echo.ask("echo", 2, { atLeast: echo.token })];
    console.log(answers.join(), requests);
    await node.stop();`,
  );
  assertEquals(await project.run("node direct.mjs"), "1,2 0");
}, { needs });

systemTest("a cluster of both runtimes upgrades a machine that they print differently", async () => {
  await using project = await Project.create();
  // Deno drops the parentheses together with the type, and Node.js keeps them.
  const rooms = (versions: string) =>
    `import { collection, machine } from "@paxos/client/machine";
    export default machine({
      name: "rooms",
      versions: ${versions},
      collections: { rooms: collection() },
      commands: { book: ({ rooms }, room) => rooms.set((room as string).trim(), true) },
    });`;
  project.write("rooms.ts", rooms("{}"));
  project.edit("main.ts", "./shop.ts", "./rooms.ts");
  project.edit("main.ts", /^const worker = .*?^}.*?;/ms, "const worker = null;");
  const startAll = async () => {
    for (const name of [...project.running.keys()]) await project.kill(name);
    await Promise.all([project.start("A"), project.start("B"), project.start("C", "paxos serve C --node rooms.ts")]);
    await project.settle();
  };
  await startAll();
  project.write("rooms.ts", rooms("{ 2: { calls: {} } }"));
  await startAll();
  using client = await project.client();
  await until("version 2 runs", async () => (await client.status("C"))?.machine?.version === 2);
  await until("the cluster is healthy", () => project.run("paxos status"), { retryErrors: true });
}, { needs });

systemTest("the others carry on while an application blocks its event loop, and its node reports that", async () => {
  await using project = await Project.create();
  // The loop is blocked from the signal until the file exists, and long enough to be reported.
  project.edit(
    "main.ts",
    "const server =",
    `process.on("SIGUSR2", () => {
      const [fs, untilMs] = [process.getBuiltinModule("fs"), Date.now() + 3100];
      fs.writeFileSync("blocked", "");
      while (Date.now() < untilMs || !fs.existsSync("released"));
    });
    const server =`,
  );
  await project.startAll();
  const { child, output } = project.running.get("A")!;
  assertEquals(await project.hold("A", "C7"), 200);
  child.kill("SIGUSR2");
  await until("A blocks", () => Deno.stat(`${project.directory}/blocked`), { retryErrors: true });
  assertEquals(await project.hold("B", "D7"), 200);
  project.write("released", "");
  assertEquals(await project.hold("A", "D7"), 409);
  await until("A logs the block", () => output.some((line) => line.includes("application blocked the event loop")));
  assertMatch(await project.run("paxos doctor", 1), /what keeps the application or host of A busy/);
}, { needs });

/** Runs a program with a one-node cluster `node`, whose events are in `texts`, and returns what it prints. */
async function withNode(command: string, body: string): Promise<string> {
  await using project = await Project.create();
  // `runNode` would find the shop's configuration.
  Deno.removeSync(`${project.directory}/paxos.json`);
  project.write(
    "program.js",
    `import { runNode } from "@paxos/client/server";
    const texts = [];
    const node = await runNode({ stateDir: "state", log: ({ text }) => text && texts.push(text) });
    ${body}
    await node.stop();`,
  );
  return await project.run(`${command} program.js`);
}

systemTest("a node finds its files after the application has changed the working directory", async () => {
  // These values need new files.
  const body = `process.chdir("node_modules");
    for (const key of "abcdef") await node.client.kv.put(key, key.repeat(900_000));
    console.log((await node.client.propose("x")).outcome, node.endReason);`;
  assertEquals(await withNode("node", body), "chosen null");
}, { needs });

systemTest(
  "a node refuses writes before the heap is full, also with the larger young generation of Node.js",
  async () => {
    const body = `for (let count = 0, write = {}; !write.reason; count++) {
      write = await node.client.kv.put(\`\${count}\`, \`\${count}\`.padEnd(100_000));
      if (write.reason) console.log(write.reason);
    }`;
    assertMatch(await withNode("node --max-old-space-size=96 --max-semi-space-size=64", body), /is short of heap/);
  },
  { needs },
);

systemTest("clients that use up the descriptors are reported, and some are freed for the application", async () => {
  const flood = `for (let i = 0; i < 150; i++) net.connect(process.argv[1], "127.0.0.1").on("error", () => {})`;
  const body = `const [{ spawn }, fs] = ["child_process", "fs"].map(process.getBuiltinModule);
    const clients = [1, 2].map(() => spawn("node", ["-e", ${JSON.stringify(flood)}, node.address.port]));
    const isReported = () => texts.some((text) => text.includes("run out of open files"));
    while (!isReported()) await new Promise((resolve) => setTimeout(resolve, 10));
    console.log(fs.readFileSync("program.js").length > 0);
    for (const client of clients) client.kill();`;
  assertEquals(await withNode("ulimit -n 256; node", body), "true");
}, { needs });

systemTest("nodes that listen on all IPv6 addresses reach their IPv4 peers", async () => {
  const body = `const nodes = { A: { host: "127.0.0.1", port: 2001 }, B: { host: "127.0.0.1", port: 2002 } };
    const options = { config: { cluster: "dual", nodes }, stateDir: "state", listen: "[::]", insecure: true };
    const pair = await Promise.all(["A", "B"].map((name) => runNode({ name, ...options })));
    console.log((await pair[0].client.propose("x", { timeoutMs: 30_000 })).outcome);
    for (const one of pair) await one.stop();`;
  // A private network keeps the wildcard address from the host's other interfaces.
  const node = `unshare --net --map-root-user sh -c 'ip link set lo up && exec node "$0"'`;
  assertEquals(await withNode(node, body), "chosen");
}, { needs: [...needs, "unshare", "ip"] });

systemTest("a burst of connections waits until the node accepts them, and none is dropped meanwhile", async () => {
  await using project = await Project.create();
  await project.run("umask 077; openssl rand -hex 32 > paxos.secret");
  project.edit("paxos.json", '"stateDir"', '"secretFile": "paxos.secret", "stateDir"');
  await project.start("A");
  const { host: hostname, port } = JSON.parse(Deno.readTextFileSync(`${project.directory}/paxos.json`)).nodes.A;
  const connections: Deno.TcpConn[] = [];
  const closed: number[] = [];
  for (let index = 0; index < 500; index++) connections.push(await Deno.connect({ hostname, port }));
  const reads = connections.map((one, index) =>
    one.read(new Uint8Array(1)).catch(() => {}).then(() => closed.push(index))
  );
  // Silent connections are evicted in the order of their arrival. One that was dropped would come much earlier.
  await until("most are evicted", () => closed.length >= 400);
  assertEquals(closed.filter((index, place) => index > place + 64), []);
  for (const connection of connections) connection.close();
  await Promise.all(reads);
}, { needs: [...needs, "openssl"] });
