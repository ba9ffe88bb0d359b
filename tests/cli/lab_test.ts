import { parseAttach } from "../../src/cli/lab/live.ts";
import { answer } from "../../src/cli/lab/serving.ts";
import { UsageError } from "../../src/system/platform/errors.ts";
import { assertEquals, assertStringIncludes, assertThrows } from "../assert.ts";
import { paxos } from "./fake_terminal.ts";
import { systemTest } from "../permissions.ts";
import { PaxosProcess } from "../support/paxos_process.ts";

Deno.test("lab --attach accepts only the addresses of nodes", () => {
  assertEquals(parseAttach("http://127.0.0.1:1,http://[::1]:2/"), ["http://127.0.0.1:1", "http://[::1]:2"]);
  for (const text of ["", "127.0.0.1:1", "ftp://a", "http://a/events", "http://a,", "http://a?x"]) {
    assertThrows(() => parseAttach(text), UsageError, "--attach is");
  }
});

Deno.test("the lab serves only its own files, only under its own host name, and read-only", () => {
  const files = new Map([["index.html", new TextEncoder().encode("hi")]]);
  const status = (path: string, host = "own", method = "GET") =>
    answer(new Request(`http://own${path}`, { method, headers: { host } }), files, (name) => name === "own").status;
  assertEquals([status("/"), status("/index.html"), status("/live"), status("/main.ts")], [200, 200, 200, 404]);
  assertEquals([status("/", "evil.example"), status("/", "own", "POST")], [421, 405]);
});

Deno.test("lab exits with code 2 on an invalid --run, --url or --out", async () => {
  for (
    const args of [["--run", "a b"], ["--url", "https://example.org/lab/"], ["--build", "--url", "lab"], [
      "--out",
      "lab",
    ], ["--build", "--out", ""]]
  ) {
    assertEquals((await paxos(["lab", ...args])).code, 2, args.join(" "));
  }
});

systemTest("the lab exits when it is interrupted, even while a page follows a node's events", async () => {
  // It answers, and then says nothing for ever.
  const node = Deno.serve(
    { hostname: "127.0.0.1", port: 0, onListen: () => {} },
    () => new Response(new ReadableStream()),
  );
  const lab = new PaxosProcess(["lab", "--attach", `http://127.0.0.1:${node.addr.port}`]);
  const url = /http:\S+/.exec(await lab.line(/the lab is at/))![0];
  const page = await fetch(`${url}live/0`);
  assertEquals(await lab.kill("SIGINT"), 0);
  await page.body!.cancel().catch(() => {});
  await node.shutdown();
});

systemTest("with a token, the lab shows a node's events only at the address that it has printed", async () => {
  await using cleanup = new AsyncDisposableStack();
  const tokenFile = cleanup.adopt(Deno.makeTempFileSync(), Deno.removeSync);
  Deno.writeTextFileSync(tokenFile, "t".repeat(40));
  const node = cleanup.use(
    Deno.serve({ hostname: "127.0.0.1", port: 0, onListen: () => {} }, () => new Response("data: a value\n\n")),
  );
  const lab = new PaxosProcess(["lab", "--attach", `http://127.0.0.1:${node.addr.port}`, "--token-file", tokenFile]);
  cleanup.defer(async () => void await lab.kill("SIGINT"));
  const url = /http:\S+/.exec(await lab.line(/the lab is at/))![0];
  const firstText = async (path: string) => {
    const { body } = await fetch(new URL(path, url));
    for await (const text of body!.pipeThrough(new TextDecoderStream())) return text;
    return "";
  };
  assertStringIncludes(await firstText("live/0"), "a value");
  assertStringIncludes(await firstText("."), "<!DOCTYPE html>");
  for (const path of ["/", "/live", "/live/0"]) assertStringIncludes(await firstText(path), "there is no such page");
});
