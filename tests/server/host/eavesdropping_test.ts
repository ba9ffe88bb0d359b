// Captures all of a cluster's traffic to check what an eavesdropper can read.
import { PaxosClient } from "../../../src/client/client.ts";
import { collection, machine } from "../../../src/machine/machine.ts";
import { platform } from "../../../src/system/platform/platform.ts";
import { newSecret } from "../../../src/system/security/secret.ts";
import { assert, assertEquals } from "../../assert.ts";
import { systemTest } from "../../permissions.ts";
import { Servers } from "../../support/servers.ts";

/** Records what all sockets and connections of this process carry. */
class Recorder implements Disposable {
  readonly #parts: string[] = [];
  readonly #before = { ...platform };
  /** Makes new sockets drop outgoing datagrams, which forces a fallback to TCP. */
  losesDatagrams = false;
  /** How many lines went over connections. */
  lines = 0;

  constructor() {
    platform.listen = (address) => {
      const socket = this.#before.listen(address);
      const dropsDatagrams = this.losesDatagrams;
      const send = socket.send.bind(socket);
      socket.send = (bytes, to) => {
        this.#capture(bytes);
        return dropsDatagrams ? Promise.resolve(bytes.length) : send(bytes, to);
      };
      return socket;
    };
    platform.connect = async (address) => {
      const stream = await this.#before.connect(address);
      const take = (bytes: Uint8Array) => this.#capture(bytes);
      return {
        address: stream.address,
        input: (async function* () {
          for await (const bytes of stream.input) {
            take(bytes);
            yield bytes;
          }
        })(),
        write: (bytes) => {
          this.lines++;
          take(bytes);
          return stream.write(bytes);
        },
        close: () => stream.close(),
      };
    };
  }

  #capture(bytes: Uint8Array): void {
    this.#parts.push(new TextDecoder("latin1").decode(bytes));
  }

  /** Returns the words that appear in the capture, in plaintext or base64. */
  has(words: readonly string[]): string[] {
    const all = this.#parts.join("\n");
    const whole = `${all}\n${all.replace(/[A-Za-z0-9+/]{16,}/g, (text) => atob(text.slice(0, text.length & ~3)))}`;
    return words.filter((word) => whole.includes(word));
  }

  [Symbol.dispose](): void {
    Object.assign(platform, this.#before);
  }
}

/** A state machine whose results are easy to spot in a capture. */
const Parrot = machine({
  name: "parrot",
  collections: { said: collection<"last", string>() },
  commands: {
    say({ said }, text: string) {
      said.set("last", `parrot-says-${text}`);
      return said.get("last");
    },
  },
  queries: { last: ({ said }) => said.get("last") },
});

const VALUES = ["name-of-a-value", "text-of-a-value", "changed-value"];
const COMMANDS = ["sing-a-song", "parrot-says"];
const WORDS = ["propose", "accept", "snapshot", "operation", '"value"', "cluster"];

/** Writes, reads and watches while C joins late. Returns the marker words found in the traffic. */
async function record(
  secretFile: string | undefined,
  createMachine?: () => InstanceType<typeof Parrot>,
): Promise<string[]> {
  using recorder = new Recorder();
  await using servers = new Servers();
  const path = secretFile && `${servers.directory}/${secretFile}`;
  if (path !== undefined) Deno.writeTextFileSync(path, newSecret(), { mode: 0o600 });
  const config = { foundingMs: 50, ...(path && { secretFile: path }) };
  const options = { config, ...(createMachine && { createMachine }) };
  await Promise.all(["A", "B"].map((name) => servers.start(name, options)));
  const open = () => PaxosClient.open({ cluster: servers.cluster, nodes: servers.nodes, secretFile: path });
  const [key, value, second] = VALUES;
  const client = await open();
  assertEquals(
    (await client.propose(createMachine ? '["say","sing-a-song"]' : value!, createMachine ? {} : { key: key! }))
      .outcome,
    "chosen",
  );
  await servers.start("C", options);
  await servers.until("C votes", () => servers.running.get("C")!.node.membership.voter.hasVote);
  recorder.losesDatagrams = true;
  const connected = await open();
  if (!createMachine) {
    const changed = await connected.propose(second!, { key: key!, expect: value! });
    assertEquals(changed.outcome, "chosen");
    for await (const event of client.watch({ key: key!, from: 0 })) if (event.kind === "update") break;
  }
  assertEquals((await connected.getOrQuery({ key: createMachine ? '["last"]' : key! })).outcome, "value");
  assert(recorder.lines > 0, "something went over a connection");
  for (const one of [client, connected]) one.close();
  return recorder.has([...VALUES, ...COMMANDS, ...WORDS]);
}

systemTest("with a secret, captured traffic reveals no keys, values or commands", async () => {
  assertEquals(await record("secret"), []);
  assertEquals(await record("secret", () => new Parrot()), []);
  assertEquals(await record(undefined), [...VALUES, ...WORDS], "without one, it has them all");
});
