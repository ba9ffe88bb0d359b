import { encodeTokens, hashOf, parseTokens, TOKEN_NAME } from "../../src/server/credentials/token_file.ts";
import { Credentials } from "../../src/server/credentials/credentials.ts";
import { ConfigurationError } from "../../src/system/platform/errors.ts";
import { MIN_RELOAD_INTERVAL_MS } from "../../src/system/security/polled_file.ts";
import { assert, assertEquals, assertMatch, assertStringIncludes, assertThrows } from "../assert.ts";
import { withoutStackTraces } from "../support/stack_traces.ts";
import { systemTest } from "../permissions.ts";
import { FakeTerminal, paxos } from "./fake_terminal.ts";
import { selfCommand } from "../../src/cli/shared/self.ts";

const ENTRY = { name: "shop", read: ["shared/"], write: ["shop/"], sha256: [hashOf("secret")] };

/** A token file with one name, and a node's view of it. */
function setUp() {
  const directory = Deno.makeTempDirSync();
  const file = `${directory}/tokens`;
  Deno.writeTextFileSync(file, encodeTokens([ENTRY]), { mode: 0o640 });
  const reloads: string[] = [];
  const warnings: string[] = [];
  const log = { reloaded: (text: string) => reloads.push(text), warn: (text: string) => warnings.push(text) };
  const clock = { nowMs: 0 };
  const node = new Credentials({ hasSecret: true, "http-tokens": file }, log, {
    monotonicMs: () => clock.nowMs,
    wallMs: () => 0,
  });
  return {
    ...{ directory, file, reloads, warnings, log, clock, node },
    find: node.tokens!.find,
    run: (...args: string[]) => paxos(["token", ...args, "--file", file]),
    [Symbol.dispose]: () => Deno.removeSync(directory, { recursive: true }),
  };
}

systemTest("a running node applies token add, rotate, set, retire and remove without a restart", async () => {
  using it = setUp();
  const step = async (...args: string[]) => {
    const { code, printed } = await it.run(...args);
    assertEquals(code, 0);
    it.node.poll();
    return printed.join("\n");
  };
  let changes = 0;
  it.node.tokens!.onChange(() => changes++);
  const old = await step("add", "app", "--write", "a/", "--write", "b/", "--read-all");
  assertMatch(old, /^paxos_[0-9a-f]{64}$/);
  assert(!Deno.readTextFileSync(it.file).includes(old.slice(6)));
  assertEquals([it.find(old), it.find(hashOf(old))], [{ name: "app", read: [""], write: ["a/", "b/"] }, null]);
  const next = await step("rotate", "app");
  await step("set", "app", "--read", "a/");
  const rights = { name: "app", read: ["a/"], write: [] };
  assertEquals([it.find(old), it.find(next)], [rights, rights]);
  assertEquals(await step("list"), 'shop writes "shop/" and reads "shared/"\napp reads "a/" (2 tokens)');
  await step("retire", "app");
  assertEquals([it.find(old), it.find(next)], [null, rights]);
  await step("remove", "app");
  assertEquals(JSON.parse(await step("list", "--json")), ENTRY);
  await step("remove", "shop");
  assertEquals([next, "secret", ""].map(it.find), [null, null, null]);
  assertEquals([changes, it.reloads.length, it.warnings], [6, 6, []]);
  if (Deno.build.os !== "windows") assertEquals(Deno.statSync(it.file).mode! & 0o777, 0o640);
});

systemTest("token set adds, changes and lifts limits one by one, and a running node applies them", async () => {
  using it = setUp();
  const added = await it.run("add", "app", "--write", "a/", "--max-bytes", "10MB", "--max-leases", "1");
  const after = async (...options: string[]) => {
    if (options.length > 0) assertEquals((await it.run("set", "app", ...options)).code, 0);
    it.node.poll();
    const token = it.find(added.printed[0]!)!;
    assertEquals(it.node.tokens!.named!().at(-1), token);
    return [token.maxBytes, token.maxLeases, (await it.run("list")).printed[1]];
  };
  assertEquals(await after(), [1e7, 1, 'app writes "a/", up to 10 MB and 1 lease']);
  assertEquals(await after("--write", "b/"), [1e7, 1, 'app writes "b/", up to 10 MB and 1 lease']);
  assertEquals(await after("--max-leases", "0"), [1e7, 0, 'app writes "b/", up to 10 MB and 0 leases']);
  for (const command of ["rotate", "retire"]) assertEquals((await it.run(command, "shop")).code, 0);
  assertStringIncludes((await it.run("list", "--json")).printed.join(), '"maxBytes":10000000,"maxLeases":0');
  assertEquals(await after("--max-bytes", "none"), [undefined, 0, 'app writes "b/", up to 0 leases']);
  assertEquals(await after("--max-leases", "none"), [undefined, undefined, 'app writes "b/"']);
  assert(!Deno.readTextFileSync(it.file).includes("max"), "a lifted limit leaves no field");
});

systemTest("an invalid token command fails with advice and leaves the file unchanged", async () => {
  using it = setUp();
  const mistakes = {
    "--write-all for every key": ["add", "app", "--write", ""],
    "rights are missing": ["set", "shop"],
    "up to 32 letters": ["add", "a b", "--read-all"],
    "already has shop": ["add", "shop", "--read-all"],
    'no "app"': ["rotate", "app"],
    "no older token": ["retire", "shop"],
    "the rights are missing": ["add", "app", "--max-leases", "1"],
    '--max-bytes is "10M"': ["set", "shop", "--max-bytes", "10M"],
    '--max-bytes is ""': ["set", "shop", "--max-bytes="],
    "from 1kB to 1GB": ["add", "app", "--read-all", "--max-bytes", "0"],
    "--max-leases is": ["set", "shop", "--max-leases", "1.5"],
  };
  for (const [expected, args] of Object.entries(mistakes)) {
    const { code, printed, noted } = await it.run(...args);
    assertEquals([code > 0, printed], [true, []]);
    assertStringIncludes(noted.join(), expected);
  }
  const closed = Object.assign(new FakeTerminal(), { isRead: false });
  assertEquals((await paxos(["token", "rotate", "shop", "--file", it.file], closed)).code, 1);
  assertEquals(Deno.readTextFileSync(it.file), encodeTokens([ENTRY]));
  assertMatch((await it.run("add", "app", "--read", "app", "--read", "b/*")).noted.join(), /also covers.*wildcard/);
});

systemTest("concurrent edits of a token file lose nothing", async () => {
  using it = setUp();
  const code = `import { editTokens } from "${import.meta.resolve("../../src/cli/token/files.ts")}";
    for (let i = 0; i < 30; i++) {
      editTokens(Deno.args[0], (all) => [...all, { name: Deno.pid + "-" + i, read: [], write: [], sha256: [] }]);
    }`;
  const args = [
    "eval",
    "--no-config",
    "--unstable-lazy-dynamic-imports",
    "--import-map=src/npm_import_map.json",
    code,
    it.file,
  ];
  await Promise.all([1, 2, 3].map(() => new Deno.Command(Deno.execPath(), { args }).output()));
  assertEquals((await it.run("list")).printed.length, 91);
});

systemTest("an unknown token triggers a rate-limited reload, and the file may have a BOM and CRLF", () => {
  using it = setUp();
  const text = encodeTokens([{ ...ENTRY, sha256: [hashOf("new")] }]);
  Deno.writeTextFileSync(it.file, `\ufeff${text.replaceAll("\n", "\r\n")}`);
  assertEquals(it.find("new"), null);
  it.clock.nowMs += MIN_RELOAD_INTERVAL_MS;
  assertEquals(it.find("new")?.name, "shop");
});

systemTest("a broken or missing token file leaves the tokens in force, with one warning if it lasts", () => {
  using it = setUp();
  for (const damage of [() => Deno.truncateSync(it.file, 50), () => Deno.removeSync(it.file)]) {
    damage();
    const counts = [1, 2, 3].map(() => (it.node.poll(), it.warnings.length));
    assertEquals([counts, it.find("secret")?.name], [[0, 1, 1], "shop"]);
    assertStringIncludes(it.warnings.pop()!, "keeps its previous tokens");
  }
});

systemTest("--http-token and --http-tokens work together, and each refuses the other's file", () => {
  using it = setUp();
  const single = `${it.directory}/single`;
  const secret = hashOf("single");
  Deno.writeTextFileSync(single, secret, { mode: 0o600 });
  const { find } = new Credentials({ hasSecret: true, "http-token": single, "http-tokens": it.file }, it.log).tokens!;
  assertEquals([find(secret), find("secret")?.name], [{ name: null, read: [], write: [""] }, "shop"]);
  const error = assertThrows(
    () => new Credentials({ hasSecret: true, "http-tokens": single }, it.log),
    Error,
    "serve --http-token.",
  );
  assert(!error.message.includes(secret.slice(0, 8)));
  Deno.writeTextFileSync(single, JSON.stringify({ tokens: [ENTRY] }));
  for (const path of [single, it.file]) {
    assertThrows(
      () => new Credentials({ hasSecret: true, "http-token": path }, it.log),
      ConfigurationError,
      "as --http-tokens",
    );
  }
  assertThrows(
    () => new Credentials({ hasSecret: true, "http-token": `${single}2` }, it.log),
    ConfigurationError,
    "openssl rand",
  );
});

Deno.test("a token file with unknown, repeated or mistyped fields is refused", () => {
  const changes = [{ expires: 1 }, { name: null }, { write: "" }, { read: [0] }, { sha256: ["secret"] }, {
    sha256: [hashOf("")],
  }];
  const lists = [
    ...changes.map((change) => [{ ...ENTRY, ...change }]),
    ...[-1, 0.5, "1", null].flatMap((limit) => [[{ ...ENTRY, maxBytes: limit }], [{ ...ENTRY, maxLeases: limit }]]),
    [ENTRY, { ...ENTRY, name: "b" }],
    [ENTRY, { ...ENTRY, sha256: [] }],
    [null],
    {},
  ];
  const repeated = encodeTokens([ENTRY]).replace('"read"', '"write": [""], "read"');
  for (const text of [...lists.map((tokens) => JSON.stringify({ tokens })), repeated, "null", "[]", "{}"]) {
    assertThrows(() => parseTokens(text, "f"), ConfigurationError);
  }
});

Deno.test("a truncated token file is refused, and a mutated one never grants every key", () => {
  using _ = withoutStackTraces();
  const text = encodeTokens([ENTRY]).trim();
  for (let at = 0; at < text.length; at++) {
    assertThrows(() => parseTokens(text.slice(0, at), "f"), ConfigurationError);
    for (const piece of ["", ...'"\\,:[]{}0 \0ä\ud800', "null"]) {
      for (const removed of [0, 1, 3]) {
        try {
          const [entry] = parseTokens(text.slice(0, at) + piece + text.slice(at + removed), "f");
          assert(TOKEN_NAME.test(entry!.name) && [...entry!.read, ...entry!.write].every(({ length }) => length > 0));
        } catch (error) {
          if (!(error instanceof ConfigurationError)) throw error;
        }
      }
    }
  }
});

systemTest("other users cannot read the file that a new token is redirected to", async () => {
  using cleanup = new DisposableStack();
  const cwd = cleanup.adopt(Deno.makeTempDirSync(), (path) => Deno.removeSync(path, { recursive: true }));
  const { command, args } = selfCommand(["token", "add", "shop", "--write", "a/,b/"]);
  const { stderr } = await new Deno.Command("sh", { args: ["-c", 'umask 022; "$@" >t', "-", command, ...args], cwd })
    .output();
  assertMatch(new TextDecoder().decode(stderr), /is one prefix.*only token in this file/s);
  assertEquals(Deno.statSync(`${cwd}/t`).mode! & 0o777, 0o600);
}, { needs: ["sh"] });

systemTest("a token that may run commands is told that --max-bytes does not cover them", async () => {
  using it = setUp();
  const warns = async (...words: string[]) => (await it.run(...words)).noted.join().includes("does not limit");
  assertEquals(await warns("add", "a", "--write", "_machine/commands/add/", "--max-bytes", "1MB"), true);
  assertEquals(await warns("add", "b", "--write", "b/", "--max-bytes", "1MB"), false);
  assertEquals(await warns("set", "b", "--write-all"), true);
});
