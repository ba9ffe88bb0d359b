// The page on formats, held against real nodes: every example on it is sent as it stands there, and every answer has to come.
import { freePorts } from "../../src/cli/shared/local_cluster.ts";
import { parseConfiguration } from "../../src/config/configuration.ts";
import { openSocket, receiveAll } from "../../src/net/datagram_socket.ts";
import { loadComposition } from "../../src/cli/shared/node_file.ts";
import { MessageSecurity } from "../../src/security/message_security.ts";
import { Server } from "../../src/server/server.ts";
import { statePath, StateStore } from "../../src/storage/state_store.ts";
import { assert, assertEquals } from "../assert.ts";
import { systemTest } from "../permissions.ts";
import { Servers } from "../support/servers.ts";
import { blocksOf, read } from "../support/documents.ts";

const PAGE = "src/docs/reference/formats.md";

/** One line of a conversation. */
interface Line {
  readonly from: string;
  readonly to: string;
  readonly text: string;
}

/** The conversations of the page. */
function conversations(): Line[][] {
  return blocksOf(read(PAGE), "text").map((block) =>
    [...block.matchAll(/^(\w+) → (\w+): (\{.*\})$/gm)].map(([, from, to, text]) => ({
      from: from!,
      to: to!,
      text: text!,
    }))
  ).filter((lines) => lines.length > 0);
}

/** What no page can know: the process, its version, and how long something took. */
const comparable = (text: string): string =>
  text.replace(/"(pid|uptimeMs|heardMs|stampMs)":[\d.]+/g, '"$1":0').replace(/"program":"[^"]*"/, '"program":""');

/** What a peer says when A asks whether its state file is the newest: it remembers nothing else. */
function confirm(from: string, question: string): string {
  const { cluster, leaseWindowMs, message: { instanceNumber, hello: { memory } } } = JSON.parse(question);
  const hello = { version: 1, memory: `${from.toLowerCase()}1`, asks: false, recalls: { memory, progress: null } };
  return JSON.stringify({ cluster, from, leaseWindowMs, message: { type: "sync", instanceNumber, hello } });
}

/** Node A, which begins with the state on the page; the client and the other nodes are the test's. */
class Conversation implements AsyncDisposable {
  readonly #directory = Deno.makeTempDirSync();
  readonly #ports = freePorts(3);
  readonly #sockets = new Map(["client", "B", "C"].map((name, index) => [
    name,
    openSocket({ hostname: "127.0.0.1", port: index === 0 ? 0 : this.#ports[index]! }),
  ]));
  readonly #heard: Line[] = [];
  #heardMore = Promise.withResolvers<void>();
  #server: Server | null = null;

  /** `replies` are what B says as soon as A has said something, by what A says. */
  constructor(readonly replies: ReadonlyMap<string, Line>) {}

  async start(master: boolean): Promise<void> {
    for (const [name, socket] of this.#sockets) {
      receiveAll(socket, (bytes) => {
        const text = comparable(this.#asOnPage(new TextDecoder().decode(bytes)));
        if (/"hello".*"asks":true/.test(text)) this.say({ from: name, to: "A", text: confirm(name, text) });
        const reply = this.replies.get(text);
        if (reply !== undefined && this.#heard.every((line) => line.text !== text)) this.say(reply);
        this.#heard.push({ from: "A", to: name, text });
        this.#heardMore.resolve();
      });
    }
    const [state] = blocksOf(read(PAGE), "json").map((block) => JSON.stringify(JSON.parse(block)));
    const store = StateStore.open(statePath(this.#directory, "example", "A"));
    store.save(this.#asHere(state!));
    store.close();
    const nodes = Object.fromEntries(this.#ports.map((port, index) => ["ABC"[index], { host: "127.0.0.1", port }]));
    this.#server = await Server.start({
      name: "A",
      configuration: parseConfiguration(JSON.stringify({ cluster: "example", nodes }), PAGE),
      stateDir: this.#directory,
      composition: await loadComposition(undefined, master),
      log: { showsMessages: false, sent: () => {}, received: () => {}, event: () => {} },
    });
    // The others confirm its state first.
    while (!this.#server.node.seat.hasVote) await new Promise((resolve) => setTimeout(resolve, 1));
  }

  async say({ from, text }: Line): Promise<void> {
    const to: Deno.NetAddr = { transport: "udp", hostname: "127.0.0.1", port: this.#ports[0]! };
    await this.#sockets.get(from)!.send(new TextEncoder().encode(this.#asHere(text)), to);
  }

  /** Waits until A has said this, for 5 s at most. */
  async expect({ to, text }: Line): Promise<void> {
    const late = setTimeout(
      () => this.#heardMore.reject(new Error(`A has not said ${text}, but ${JSON.stringify(this.#heard)}`)),
      5000,
    );
    while (!this.#heard.some((line) => line.to === to && line.text === comparable(text))) {
      this.#heardMore = Promise.withResolvers();
      await this.#heardMore.promise;
    }
    clearTimeout(late);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#server?.stop();
    await this.#server?.finished;
    for (const socket of this.#sockets.values()) socket.close();
    Deno.removeSync(this.#directory, { recursive: true });
  }

  /** The page has fixed ports, and a test free ones. */
  #asHere(text: string): string {
    return this.#ports.reduce(
      (text, port, index) => text.replaceAll(`127.0.0.1:${1234 + index}`, `127.0.0.1:${port}`),
      text,
    );
  }

  #asOnPage(text: string): string {
    return this.#ports.reduce(
      (text, port, index) => text.replaceAll(`127.0.0.1:${port}`, `127.0.0.1:${1234 + index}`),
      text,
    );
  }
}

async function play(blocks: readonly (readonly Line[])[], master: boolean): Promise<void> {
  const replies = new Map<string, Line>();
  for (const block of blocks) {
    for (const [index, { to, text }] of block.entries()) {
      const next = block[index + 1];
      if (to === "B" && next?.from === "B" && !next.text.includes('"join"')) replies.set(comparable(text), next);
    }
  }
  await using conversation = new Conversation(replies);
  await conversation.start(master);
  const isReply = (line: Line) => [...replies.values()].includes(line);
  for (const line of blocks.flat()) {
    if (line.from === "A") await conversation.expect(line);
    else if (!isReply(line)) await conversation.say(line);
  }
}

systemTest(
  "a real node takes every example of the page as it stands there, and answers as the page says",
  async () => {
    const { random } = Math;
    // What nodes draw by chance stands on the page too.
    Math.random = () => 0.7;
    try {
      const all = conversations();
      const text = JSON.stringify(all);
      const lease = all.filter((block) => JSON.stringify(block).match(/"leaseWindowMs\\":2000,\\"message/));
      const redirected = all.filter((block) => JSON.stringify(block).includes("redirected"));
      assertEquals([lease.length, redirected.length], [1, 1]);
      await play(all.filter((block) => !lease.includes(block) && !redirected.includes(block)), false);
      await play([...lease, ...redirected], true);
      const words = [
        "open",
        "propose",
        "get",
        "watch",
        "status",
        "explain",
        "remove",
        "opened",
        "proposed",
        "value",
        "updates",
      ];
      const peers = [
        "prepare",
        "promise",
        "nack",
        "accept",
        "accepted",
        "sync",
        "snapshot",
        "join",
        "position_request",
        "position",
      ];
      for (const word of [...words, "explained", "refused", "redirected", ...peers]) {
        assert(text.includes(`:\\"${word}\\"`), `there is no example of ${word}`);
      }
    } finally {
      Math.random = random;
    }
  },
);

const SECRET = "0123456789abcdef0123456789abcdef";

systemTest("the signed example has the tag that the page describes", async () => {
  const [line, payload] = /^sealed @me \w+ (.*)$/m.exec(read(PAGE).text)!;
  const seal = await MessageSecurity.create("@me", new TextEncoder().encode(SECRET));
  const signed = seal.seal("A", new TextEncoder().encode(payload), seal.signedManner)!;
  assertEquals(new TextDecoder().decode(signed), line);
});

systemTest("the sealed examples open, and Python seals and opens the same, as the page says", async () => {
  const { text: page } = read(PAGE);
  assert(page.includes(`the secret \`${SECRET}\``));
  const [, message, ...sealed] = /^message +(.*)\n(chacha .*)\n(aesgcm .*)$/m.exec(page)!;
  const a = await MessageSecurity.create("A", new TextEncoder().encode(SECRET));
  const opened = sealed.map((line) => a.open(Uint8Array.fromHex(line.split(/ +/)[1]!)));
  for (const one of opened) assert(!("refused" in one) && new TextDecoder().decode(one.payload) === message);

  const answer = a.seal("@me", new TextEncoder().encode("from A"))!;
  const program = blocksOf(read(PAGE), "python").find((block) => block.includes("def unseal"))!;
  const calls = `
secret, message = b"${SECRET}", b'${message}'
sealed = seal(secret, b"@me", b"A", bytes(range(16)), 0, message)
print(sealed.hex(), unseal(secret, b"A", sealed) == message, unseal(secret, b"@me", bytes.fromhex("${answer.toHex()}")))
`;
  let said: string;
  try {
    const args = ["-c", program + calls];
    const { stdout, stderr } = await new Deno.Command("python3", { args }).output();
    said = new TextDecoder().decode(stdout) + new TextDecoder().decode(stderr);
  } catch (error) {
    if (error instanceof Deno.errors.NotFound && Deno.env.get("CI") !== "true") return;
    throw error;
  }
  // Some machines have Python without this package. CI installs it.
  if (said.includes("No module named 'cryptography'") && Deno.env.get("CI") !== "true") return;
  assertEquals(said, `${sealed[0]!.split(/ +/)[1]} True b'from A'\n`);
});

systemTest(
  "the Python program of the page has 25 lines at most; it reads, writes under a condition and watches",
  async () => {
    const [short, program] = blocksOf(read(PAGE), "python");
    const lines = program!.trimEnd().split("\n").length;
    assert(lines <= 25, `${lines} lines`);
    await using servers = new Servers("local");
    const [a] = await Promise.all(["A", "B"].map((name) => servers.start(name)));
    await servers.until("the cluster is founded", () => a!.node.seat.hasVote);
    const here = (source: string) => source.replace("1234", String(servers.nodes.A!.port));
    const source = here(program!);
    let child: Deno.ChildProcess;
    try {
      child = new Deno.Command("python3", { args: ["-u", "-c", source], stdout: "piped", stderr: "inherit" }).spawn();
    } catch (error) {
      if (error instanceof Deno.errors.NotFound) return;
      throw error;
    }
    const reader = child.stdout.pipeThrough(new TextDecoderStream()).getReader();
    let value = "";
    // Python writes a line in pieces.
    for (let piece = await reader.read(); !piece.done; piece = await reader.read()) {
      value += piece.value;
      if (value.includes("\n")) break;
    }
    child.kill("SIGKILL");
    await reader.cancel();
    await child.status;
    assert(/^chosen \[\[\d+, 'from Python'\]\]\n$/.test(value), value);
    assertEquals(short!.trimEnd().split("\n").length, 5);
    const { stdout } = await new Deno.Command("python3", { args: ["-c", here(short!)], stderr: "inherit" }).output();
    assertEquals(new TextDecoder().decode(stdout), "from Python\n");
  },
);
