// Plays the example conversation, which protocol.md quotes, with a real node, and runs the programs on that page.
import { fixSecureRandom } from "../support/secure_random.ts";
import { freePorts } from "../../src/cli/shared/local_cluster.ts";
import { decodeState } from "../../src/node/node_state.ts";
import { parseConfiguration } from "../../src/system/config/configuration.ts";
import { openSocket, receiveAll } from "../../src/system/net/datagram_socket.ts";
import { loadComposition } from "../../src/server/user_code/node_file.ts";
import { MessageSecurity } from "../../src/system/security/message_security.ts";
import { Server } from "../../src/server/host/server.ts";
import { statePath, StateStore } from "../../src/system/storage/state_store.ts";
import { assert, assertEquals } from "../assert.ts";
import { longTest, succeeds, systemTest } from "../permissions.ts";
import { Servers } from "../support/servers.ts";
import { blocksOf, read } from "../support/documents.ts";
import { until } from "../support/until.ts";
import { signedProtectionOf } from "../system/security/secrets.ts";

const PAGE = "src/docs/internals/protocol.md";
const CONVERSATION = "tests/protocol/conversation.txt";
/** Far longer than any reply takes on a busy host. A wrong example fails only after this time. */
const REPLY_MS = 10_000;

/** One datagram of an example exchange. */
interface Line {
  readonly from: string;
  readonly to: string;
  readonly text: string;
}

function conversations(): Line[][] {
  return read(CONVERSATION).text.split("\n\n").map((block) =>
    [...block.matchAll(/^(\w+) → (\w+): (\{.*\})$/gm)].map(([, from, to, text]) => ({
      from: from!,
      to: to!,
      text: text!,
    }))
  ).filter((lines) => lines.length > 0);
}

/**
 * Blanks the fields that vary between runs: process ID, version, times, durations, the host's capacity and periodic
 * checksums. It also removes the tab before an entry, which a reader could not see.
 */
const comparable = (text: string): string =>
  text.replace(/"(pid|uptimeMs|heardMs|stampMs|runsForMs)":[\d.]+/g, '"$1":0')
    .replace(/"program":"[^"]*"/, '"program":""').replace(/,"saveMs":\d+/, "").replace(/,"capacity":\[.*?\]/, "")
    .replace(/,"space":\{.*?\}/, "").replace("\t", "").replace(/\b\d{13}\b/g, "0")
    .replace(/,"checksum":\{.*?\}(,"earlierChecksums":\[.*?\]\])?/, "");

/** Builds the peer's reply to A's rollback check, reporting no newer state. */
function confirm(from: string, question: string): string {
  const { message, ...envelope } = JSON.parse(question);
  const { memory, check: answersCheck } = message.hello;
  const recalls = { memory, progress: null };
  const hello = { memory: `${from.toLowerCase()}1`, asks: false, recalls, answersCheck };
  return JSON.stringify({ ...envelope, from, message: { ...message, hello, takesChunks: undefined } });
}

/** Runs node A from the documented state file. The test plays the client and both peers. */
class Conversation implements AsyncDisposable {
  readonly #directory = Deno.makeTempDirSync();
  readonly #ports = freePorts(3);
  readonly #sockets = new Map(["client", "B", "C"].map((name, index) => [
    name,
    openSocket({ hostname: "127.0.0.1", port: index === 0 ? 0 : this.#ports[index]! }),
  ]));
  readonly #received: Line[] = [];
  #nextDatagram = Promise.withResolvers<void>();
  #server: Server | null = null;

  /** `replies` maps a datagram from A to B's immediate reply. */
  constructor(readonly replies: ReadonlyMap<string, Line>) {}

  async start(master: boolean): Promise<void> {
    for (const [name, socket] of this.#sockets) {
      receiveAll(socket, (bytes) => {
        const sent = this.#withDocumentedPorts(new TextDecoder().decode(bytes));
        const text = comparable(sent);
        // The reply must echo `check` exactly, and `comparable` blanks its fraction if that has 13 digits.
        if (/"hello".*"asks":true/.test(sent)) this.send({ from: name, to: "A", text: confirm(name, sent) });
        const reply = this.replies.get(text);
        if (reply !== undefined && this.#received.every((line) => line.text !== text)) this.send(reply);
        this.#received.push({ from: "A", to: name, text });
        this.#nextDatagram.resolve();
      });
    }
    const [state] = blocksOf(read("src/docs/internals/storage.md"), "json");
    const store = StateStore.open(statePath(this.#directory, "example", "A"));
    const owner = { cluster: "example", name: "A" };
    store.saveState(decodeState(this.#withTestPorts(state!), owner), owner);
    store.close();
    const nodes = Object.fromEntries(this.#ports.map((port, index) => ["ABC"[index], { host: "127.0.0.1", port }]));
    this.#server = await Server.start({
      name: "A",
      configuration: parseConfiguration(JSON.stringify({ cluster: "example", nodes }), PAGE),
      stateDir: this.#directory,
      composition: await loadComposition(undefined, master),
      log: { showsMessages: false, sent: () => {}, received: () => {}, event: () => {} },
    });
    // A votes only after its peers have answered the rollback check.
    await until("A votes", () => this.#server!.node.hasVote, { intervalMs: 1 });
  }

  async send({ from, text }: Line): Promise<void> {
    const to: Deno.NetAddr = { transport: "udp", hostname: "127.0.0.1", port: this.#ports[0]! };
    await this.#sockets.get(from)!.send(new TextEncoder().encode(this.#withTestPorts(text)), to);
  }

  /** Waits for A to send this datagram. */
  async expect({ to, text }: Line): Promise<void> {
    const timeout = setTimeout(
      () => {
        const sent = new Set(this.#received.filter((line) => line.to === to).map((line) => line.text));
        this.#nextDatagram.reject(new Error(`expected A to send\n${text}\nbut it sent\n${[...sent].join("\n")}`));
      },
      REPLY_MS,
    );
    while (!this.#received.some((line) => line.to === to && line.text === comparable(text))) {
      this.#nextDatagram = Promise.withResolvers();
      await this.#nextDatagram.promise;
    }
    clearTimeout(timeout);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#server?.stop();
    await this.#server?.finished;
    for (const socket of this.#sockets.values()) socket.close();
    Deno.removeSync(this.#directory, { recursive: true });
  }

  /** Replaces the documented ports with this test's free ports. */
  #withTestPorts(text: string): string {
    return this.#ports.reduce(
      (text, port, index) => text.replaceAll(`127.0.0.1:${1234 + index}`, `127.0.0.1:${port}`),
      text,
    );
  }

  #withDocumentedPorts(text: string): string {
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
    else if (!isReply(line)) await conversation.send(line);
  }
}

systemTest(
  "a real node answers every datagram of the example conversation as shown",
  async () => {
    const { random } = Math;
    // The examples contain randomly generated IDs.
    Math.random = () => 0.7;
    using _fixed = fixSecureRandom(0.7);
    try {
      const all = conversations();
      const text = JSON.stringify(all);
      const lease = all.filter((block) => JSON.stringify(block).match(/"leaseMs\\":2000,\\"message/));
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

systemTest("protocol.md quotes only datagrams of the example conversation", () => {
  const quoted = read(PAGE).text.match(/^\w+ → .*$/gm)!;
  const played = read(CONVERSATION).text.split("\n");
  assert(quoted.length > 10);
  assertEquals(quoted.filter((line) => !played.includes(line)), []);
});

const SECRET = "0123456789abcdef0123456789abcdef";

systemTest("signing the example message yields the tag in protocol.md", async () => {
  const [line, payload] = /^sealed @me \w+ (.*)$/m.exec(read(PAGE).text)!;
  const security = await MessageSecurity.create("@me", new TextEncoder().encode(SECRET));
  const signed = security.seal("A", new TextEncoder().encode(payload), signedProtectionOf(security))!;
  assertEquals(new TextDecoder().decode(signed), line);
});

systemTest(
  "the encrypted examples decrypt, and the documented Python code interoperates with MessageSecurity",
  async () => {
    const { text: page } = read(PAGE);
    assert(page.includes(`the secret \`${SECRET}\``));
    const [, message, ...sealed] = /^message +(.*)\n(chacha .*)\n(aesgcm .*)$/m.exec(page)!;
    const a = await MessageSecurity.create("A", new TextEncoder().encode(SECRET));
    const opened = sealed.map((line) => a.open(Uint8Array.fromHex(line.split(/ +/)[1]!)));
    for (const one of opened) assert(!("refused" in one) && new TextDecoder().decode(one.payload) === message);

    const answer = a.seal("@me", new TextEncoder().encode("from A"))!;
    const program = blocksOf(read(PAGE), "python").find((block) => block.includes("def decrypt"))!;
    const calls = `
secret, message = b"${SECRET}", b'${message}'
sealed = encrypt(secret, b"@me", b"A", bytes(range(16)), 0, message)
print(sealed.hex(), decrypt(secret, b"A", sealed) == message, decrypt(secret, b"@me", bytes.fromhex("${answer.toHex()}")))
`;
    const { stdout } = await new Deno.Command("python3", { args: ["-c", program + calls], stderr: "inherit" }).output();
    assertEquals(new TextDecoder().decode(stdout), `${sealed[0]!.split(/ +/)[1]} True b'from A'\n`);
  },
  { needs: [succeeds("python3-cryptography", "python3", "-c", "import cryptography")] },
);

longTest(
  "the documented Python client reads, writes conditionally and watches, in at most 25 lines",
  async () => {
    const [program] = blocksOf(read(PAGE), "python");
    const lines = program!.trimEnd().split("\n").length;
    assert(lines <= 25, `${lines} lines`);
    await using servers = new Servers("local");
    const [a] = await Promise.all(["A", "B"].map((name) => servers.start(name)));
    await servers.until("the cluster is bootstrapped", () => a!.node.hasVote);
    const source = program!.replace("1234", String(servers.nodes.A!.port));
    const child = new Deno.Command("python3", { args: ["-u", "-c", source], stdout: "piped", stderr: "inherit" })
      .spawn();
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
  },
  { needs: ["python3"] },
);
