import { temporaryDirectory } from "../../src/system/storage/temporary_directory.ts";
import { assertEquals, assertStringIncludes } from "../assert.ts";
import { longTest } from "../permissions.ts";
import { Hosts, NAMESPACES } from "./hosts.ts";

longTest("doctor reports a name that does not resolve, and still examines the other nodes", async () => {
  await using hosts = await Hosts.create(1);
  using directory = temporaryDirectory("paxos-test-");
  const nodes = { A: { host: "127.0.0.1", port: 1234 }, B: { host: "gone.invalid", port: 1234 } };
  const config = `${directory.path}/paxos.json`;
  Deno.writeTextFileSync(config, JSON.stringify({ cluster: "test", nodes, stateDir: "state" }));
  const { code, stdout } = await hosts.paxos(1, "doctor", "--config", config);
  assertStringIncludes(stdout, "this host cannot resolve the name of node B");
  assertStringIncludes(stdout, "node A is not running");
  assertEquals(code, 1);
}, { needs: [NAMESPACES] });
