import { assertEquals, assertStringIncludes } from "../assert.ts";
import { systemTest } from "../permissions.ts";
import { paxos } from "./fake_terminal.ts";

systemTest("status prints the failure of its URLs once, and does not blame the nodes", async () => {
  const proxy = () =>
    Deno.serve({ hostname: "127.0.0.1", port: 0, onListen() {} }, () => new Response(null, { status: 504 }));
  await using first = proxy();
  await using second = proxy();
  const urls = [first, second].map(({ addr }) => `http://127.0.0.1:${addr.port}`);
  const { code, printed } = await paxos(["status", "--url", urls.join(), "--timeout", "100ms"]);
  assertEquals(code, 1);
  assertEquals(printed.filter((line) => line.includes(" 504")).length, 1);
  assertStringIncludes(printed.join(), "no status arrives");
  assertStringIncludes(printed.join(), "drop large packets");
});
