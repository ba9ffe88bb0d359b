// Three nodes that replicate one string, built from nothing but the files of the reading list. Kill any of them at any
// time.
//
//   deno task example A          runs node A, B or C, with its state in ./example-A.json
//   deno task example A hello    asks node A to propose "hello"
import { BaseChain } from "./chain/chain.ts";
import { BaseEffectLoop } from "./chain/effect_loop.ts";
import type { BaseMessage } from "./chain/messages.ts";
import type { BaseEffect, BaseInput, DurableState } from "./chain/ports.ts";
import { formatProposalId, type ProposalId } from "./instance/proposal_id.ts";
import { Resolution } from "./strategies/resolution.ts";
import { SingleRoundTrip } from "./strategies/single_round_trip.ts";
import { Synchronization } from "./strategies/synchronization.ts";

const NAMES = ["A", "B", "C"];
const PORTS = (Deno.env.get("EXAMPLE_PORTS") ?? "1334,1335,1336").split(",").map(Number);
/** A promise with a value of this size fits a datagram on every system, even if each character is escaped. */
const MAX_VALUE_BYTES = 1000;
const RETRIES = { retransmitMinMs: 200, retransmitMaxMs: 2000, backoffMinMs: 20, backoffMaxMs: 2000, takeoverMs: 3000 };

type Message = BaseMessage<string, string | null>;
type NodeEvent = BaseEffect & { readonly instanceNumber?: number; readonly entry?: string; readonly reason?: string };

/** The passive node. It proposes the latest value that a client has sent, until that value is chosen. */
class ValueChain extends BaseChain<string, string | null> {
  #pending: string | null = null;

  override get voters(): readonly string[] {
    return NAMES;
  }
  override nextEntry(): string | null {
    return this.#pending;
  }
  override step(input: BaseInput): void {
    if (input.kind !== "request") return super.step(input);
    this.#pending = String(input.request);
    this.offerSoon();
  }
  override advance(instanceNumber: number): void {
    super.advance(instanceNumber);
    if (this.state.save() === this.#pending) this.#pending = null;
    else this.offerSoon();
  }
}

// Try leaving one out. Without `Resolution` nothing is proposed, without `Synchronization` a returning node stays
// behind, and without `SingleRoundTrip` every value needs a prepare.
class ExampleNode extends SingleRoundTrip(Resolution(Synchronization(ValueChain))) {}

const [name = "", proposal, ...rest] = Deno.args;
const encode = (text: string) => new TextEncoder().encode(text);
if (!NAMES.includes(name) || rest.length > 0) fail("Usage: deno task example A|B|C [VALUE]");
if (encode(proposal ?? "").length > MAX_VALUE_BYTES) {
  fail(`The value is too long: use at most ${MAX_VALUE_BYTES} bytes.`);
}
if (PORTS.length !== 3 || new Set(PORTS.filter((port) => port > 0 && port === (port & 0xffff))).size !== 3) {
  fail("EXAMPLE_PORTS must be three different ports, such as 2001,2002,2003.");
}
const addressOf = (node: string) => ({
  transport: "udp" as const,
  hostname: "127.0.0.1",
  port: PORTS[NAMES.indexOf(node)]!,
});
const socket = listen(proposal === undefined ? addressOf(name).port : 0);
const send = (to: string, input: BaseInput) => socket.send(encode(JSON.stringify(input)), addressOf(to));
const quote = JSON.stringify;
if (proposal !== undefined) {
  await send(name, { kind: "request", from: "client", request: proposal });
  console.log(`Sent. This example has no replies, so watch the terminal of node ${name}.`);
  Deno.exit();
}

let value: string | null = null;
const set = (next: string | null) => void (value = next);
const env = { now: () => performance.now(), random: Math.random };
const settings = { ...RETRIES, syncIntervalMs: 5000 };
const node = new ExampleNode({ name, env, settings }, { apply: set, restore: set, save: () => value });
const file = `example-${name}.json`;
try {
  const saved = JSON.parse(Deno.readTextFileSync(file));
  if (!Number.isInteger(saved?.instanceNumber) || !saved.acceptor) throw new Error("it is not a state file");
  node.restore(saved);
} catch (error) {
  if (!(error instanceof Deno.errors.NotFound)) {
    fail(`Cannot read ${file}: ${error}. To start over, stop all nodes and delete all three files.`);
  }
}

/** After a crash at any point, the file holds either the old state or the new. A failed save ends the process. */
function save(state: DurableState, done: (error: null) => void): void {
  Deno.writeTextFileSync(`${file}.tmp`, JSON.stringify(state));
  flush(`${file}.tmp`, { write: true });
  Deno.renameSync(`${file}.tmp`, file);
  if (Deno.build.os !== "windows") flush(".", { read: true });
  const { promisedId, acceptedId, acceptedValue } = state.acceptor;
  const votes = `promised ${formatProposalId(promisedId)}, ${describeVote(acceptedId, acceptedValue)}`;
  console.log(`saved @${state.instanceNumber}, value ${quote(state.snapshot)}, ${votes}`);
  done(null);
}

const timers = new Map<string, ReturnType<typeof setTimeout>>();
const loop = new BaseEffectLoop<DurableState>(node, { save }, {
  send(to, message) {
    console.log(`-> ${to} ${describe(message as Message)}`);
    // Paxos tolerates lost messages.
    send(to, { kind: "message", from: name, message }).catch(() => {});
  },
  respond() {},
  setTimer(timer, delayMs, fire) {
    clearTimeout(timers.get(timer));
    timers.set(timer, setTimeout(fire, delayMs));
  },
  cancelTimer: (timer) => clearTimeout(timers.get(timer)),
  announce({ kind, instanceNumber, entry, reason }: NodeEvent) {
    if (kind === "chosen") console.log(`chosen ${instanceNumber} ${quote(entry)}`);
    if (kind === "caught_up") console.log(`caught up to @${instanceNumber}, value ${quote(value)}`);
    if (kind === "dropped") console.log(`dropped: ${reason}`);
  },
  stopped: (error) => fail(error.message),
});
console.log(`node ${name} (process ${Deno.pid}) is at @${node.instanceNumber}, value ${quote(value)}`);
loop.push({ kind: "start" });

while (true) {
  // Skip what is not JSON, and the error with which Windows reports a peer that is down.
  const input = await socket.receive().then(([bytes]) => JSON.parse(new TextDecoder().decode(bytes))).catch(() => null);
  if (input?.kind !== "message" && input?.kind !== "request") continue;
  const text = input.kind === "message" ? describe(input.message) : `request to set ${quote(input.request)}`;
  console.log(`<- ${input.from} ${text}`);
  loop.push(input);
}

/** Example: `accept 4.A @3 "x"`, for proposal 4.A in instance 3. */
function describe(message: Message): string {
  const at = `@${message.instanceNumber}`;
  if (message.type === "snapshot") return `snapshot of ${at}, value ${quote(message.snapshot)}`;
  // A learner's own strategy may send further types.
  if (message.type !== "sync" && !message.proposalId) return JSON.stringify(message);
  let text = message.type === "sync"
    ? `sync, is at ${at}`
    : `${message.type} ${formatProposalId(message.proposalId)} ${at}`;
  if (message.type === "promise") text += `, ${describeVote(message.acceptedId, message.acceptedValue)}`;
  if (message.type === "nack") text += `, promised ${formatProposalId(message.promisedId)}`;
  if (message.type === "accept") text += ` ${quote(message.value)}`;
  if (message.decidedId) text += `; @${message.instanceNumber - 1} chose ${formatProposalId(message.decidedId)}`;
  return text;
}

function describeVote(id: ProposalId | null, entry: unknown): string {
  return id === null ? "accepted none" : `accepted ${formatProposalId(id)} ${quote(entry)}`;
}

/** Only one process can bind a port, so two never share a state file. */
function listen(port: number): Deno.DatagramConn {
  try {
    return Deno.listenDatagram({ ...addressOf(name), port });
  } catch (error) {
    fail(`Cannot use port ${port}: ${error}. If node ${name} is not running already, set EXAMPLE_PORTS.`);
  }
}

function flush(path: string, mode: Deno.OpenOptions): void {
  using opened = Deno.openSync(path, mode);
  opened.syncSync();
}

function fail(message: string): never {
  console.error(message);
  Deno.exit(2);
}
