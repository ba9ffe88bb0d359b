import { freePorts } from "../../src/cli/shared/local_cluster.ts";
import { assertEquals, assertThrows } from "../assert.ts";
import { systemTest } from "../permissions.ts";

systemTest("freePorts gives no port twice, even to a process that starts its search at the same range", async () => {
  const own = [...freePorts(60), ...freePorts(60)];
  const program = `import { freePorts } from "${import.meta.resolve("../../src/cli/shared/local_cluster.ts")}";
    Object.defineProperty(Deno, "pid", { value: ${Deno.pid} });
    console.log(JSON.stringify(freePorts(1000)));`;
  const map = `--import-map=${import.meta.resolve("../../src/npm_import_map.json")}`;
  const args = ["eval", "--quiet", "--unstable-net", map, program];
  const { stdout } = await new Deno.Command(Deno.execPath(), { args, stderr: "inherit" }).output();
  assertEquals(new Set([...own, ...JSON.parse(new TextDecoder().decode(stdout))]).size, 1120);
});

systemTest("freePorts skips ports that another program has bound", () => {
  // Ranges start at multiples of 50. The next ports must lie in this process's range.
  let port = freePorts(1)[0]!;
  while (port % 50 > 40) port = freePorts(1)[0]!;
  using _tcp = Deno.listen({ hostname: "127.0.0.1", port: port + 1 });
  const udp = Deno.listenDatagram({ transport: "udp", hostname: "127.0.0.1", port: port + 2 });
  try {
    assertEquals(freePorts(1), [port + 3]);
  } finally {
    udp.close();
  }
});

systemTest("freePorts reports the cause if no TCP port can be bound", () => {
  const { listen } = Deno;
  Deno.listen = () => {
    throw new Error("TCP is blocked");
  };
  try {
    assertThrows(() => freePorts(1), Error, "TCP is blocked");
  } finally {
    Deno.listen = listen;
  }
});
