// What somebody sees who records everything that a cluster sends: with a secret no value, no name of a value and no command.
import type { Applied, Command, StateMachine } from "../../src/node/state/state_machine.ts";
import { PaxosClient } from "../../src/client/client.ts";
import { platform } from "../../src/platform/platform.ts";
import { newSecret } from "../../src/security/secret.ts";
import { assert, assertEquals } from "../assert.ts";
import { systemTest } from "../permissions.ts";
import { Servers } from "../support/servers.ts";

/** Records what all sockets and connections of this process carry. */
class Recorder implements Disposable {
  readonly #parts: string[] = [];
  readonly #before = { ...platform };
  /** Whether sockets that are opened from now on lose what they send. Then their owner has to connect. */
  losesDatagrams = false;
  /** How many lines went over connections. */
  lines = 0;

  constructor() {
    platform.listen = (address) => {
      const socket = this.#before.listen(address);
      const isDeaf = this.losesDatagrams;
      const send = socket.send.bind(socket);
      socket.send = (bytes, to) => {
        this.#take(bytes);
        return isDeaf ? Promise.resolve(bytes.length) : send(bytes, to);
      };
      return socket;
    };
    platform.connect = async (address) => {
      const stream = await this.#before.connect(address);
      const take = (bytes: Uint8Array) => this.#take(bytes);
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

  #take(bytes: Uint8Array): void {
    this.#parts.push(new TextDecoder("latin1").decode(bytes));
  }

  /** The words that the recording contains, as they are or in base64. */
  has(words: readonly string[]): string[] {
    const all = this.#parts.join("\n");
    const whole = `${all}\n${all.replace(/[A-Za-z0-9+/]{16,}/g, (text) => atob(text.slice(0, text.length & ~3)))}`;
    return words.filter((word) => whole.includes(word));
  }

  [Symbol.dispose](): void {
    Object.assign(platform, this.#before);
  }
}

/** A machine whose commands and answers are words of their own. */
class Parrot implements StateMachine {
  #last = "";
  apply({ value }: Command): Applied {
    this.#last = `parrot-says-${value}`;
    return { applied: true, result: this.#last };
  }
  read = () => this.#last;
  save = () => this.#last;
  restore = (saved: unknown) => void (this.#last = String(saved));
}

const VALUES = ["name-of-a-value", "text-of-a-value", "changed-value"];
const COMMANDS = ["sing-a-song", "parrot-says"];
const WORDS = ["propose", "accept", "snapshot", "operation", '"value"', "cluster"];

/** Writes, reads and watches while C joins late; gives what the recording has of all words. */
async function record(secretFile: string | undefined, createMachine?: () => StateMachine): Promise<string[]> {
  using recorder = new Recorder();
  await using servers = new Servers();
  const path = secretFile && `${servers.directory}/${secretFile}`;
  if (path !== undefined) Deno.writeTextFileSync(path, newSecret(), { mode: 0o600 });
  const config = { foundingMs: 50, ...(path && { secretFile: path }) };
  const options = { config, ...(createMachine && { createMachine }) };
  // C is missing at first, so the chain cannot say yet that all members seal.
  await Promise.all(["A", "B"].map((name) => servers.start(name, options)));
  const open = () => PaxosClient.open({ cluster: servers.cluster, nodes: servers.nodes, secretFile: path });
  const [first, key, value, second] = ["sing-a-song", ...VALUES];
  const client = await open();
  assertEquals(
    (await client.propose(createMachine ? first! : value!, createMachine ? {} : { key: key! })).outcome,
    "chosen",
  );
  await servers.start("C", options);
  await servers.until("C votes", () => servers.running.get("C")!.node.seat.hasVote);
  recorder.losesDatagrams = true;
  const connected = await open();
  if (!createMachine) {
    const changed = await connected.propose(second!, { key: key!, expect: value! });
    assertEquals(changed.outcome, "chosen");
    for await (const event of client.watch({ key: key!, from: 0 })) if (event.kind === "update") break;
  }
  assertEquals((await connected.get(createMachine ? {} : { key: key! })).outcome, "value");
  assert(recorder.lines > 0, "something went over a connection");
  for (const one of [client, connected]) one.close();
  return recorder.has([...VALUES, ...COMMANDS, ...WORDS]);
}

systemTest("a recording of a cluster with a secret has no value, no name of a value and no command", async () => {
  assertEquals(await record("secret"), []);
  assertEquals(await record("secret", () => new Parrot()), []);
  assertEquals(await record(undefined), [...VALUES, ...WORDS], "without one, it has them all");
});
