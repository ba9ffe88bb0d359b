// Runs a learner's answers as one of three real nodes on this host, and sends them values.
import { BaseEffectLoop } from "../../paxos/chain/effect_loop.ts";
import type { BaseEffect, DurableState } from "../../paxos/chain/ports.ts";
import { EXERCISES } from "../../learn/exercises/catalog.ts";
import {
  type Entry,
  type ExerciseChain,
  NODES,
  type Response,
  SETTINGS,
} from "../../learn/exercises/exercise_chain.ts";
import { compose, WITH_LEASE, WITH_SKIPPING } from "../../learn/exercises/parts.ts";
import type { Message } from "../../learn/exercises/run.ts";
import { describeMessage, noteOf } from "../../learn/exercises/wording.ts";
import { openSocket, receiveAll } from "../../system/net/datagram_socket.ts";
import { ConfigurationError, isNamed, NetworkError, StateError, UsageError } from "../../system/platform/errors.ts";
import { dirname, join } from "../../system/platform/paths.ts";
import { Timers } from "../../system/platform/timers.ts";
import { tryParse } from "../../common/json.ts";
import { absentAsNull, makeDirectory, step, temporaryPath, writeAtomically } from "../../system/storage/atomic_file.ts";
import { integerInRange } from "../shared/arguments.ts";
import { type Command, command, EXIT } from "../shared/command.ts";
import { escapeForTerminal } from "../../system/platform/escape.ts";
import { withProgramName } from "../shared/self.ts";
import { blame } from "./blame.ts";
import { answerDirectory, DIRECTORY, findExercise, loadAnswers, partsOf } from "./files.ts";
import { firstMissedGoal } from "./verdict.ts";

type State = DurableState<Entry, readonly Entry[]>;

const DEFAULT_PORTS = "1344,1345,1346";
const PORTS = { "ports A,B,C": `the UDP ports of the three nodes on 127.0.0.1 (default: ${DEFAULT_PORTS})` } as const;
const HOSTNAME = "127.0.0.1";
const MACHINE = { files: Deno, os: Deno.build.os };
/** A snapshot of such values fits a datagram on every system. */
const MAX_VALUE_BYTES = 200;
/** Long enough for the election after a restart. */
const PROPOSE_TIMEOUT_MS = 15_000;
/** How long the client waits after a refusal before it asks the next node. */
const REFUSAL_MS = 200;
/** How long the client waits for an answer before it asks the next node. */
const SILENCE_MS = 2000;
const TAG_LENGTH = 6;

const encode = (data: unknown) => new TextEncoder().encode(JSON.stringify(data));

export const serve: Command = command({
  name: "exercise serve",
  summary: "run your answers as a real node",
  parameters: ["NODE"],
  options: { ...DIRECTORY, "only LIST": "use only these answers, such as 1,2", ...PORTS },
  help: [
    "Start A, B and C in three terminals. If you have no answer to one of the exercises 1 to 4 and 6, the " +
    "built-in solution is used. The nodes elect a master only if you have answered exercise 5. Each node prints " +
    "its traffic, keeps its state in the folder `state` " +
    "beside your answers, and can be killed at any time.",
  ],
  examples: { "paxos exercise serve A --only 1,2": "run A with your first two answers" },
}, async (given, terminal) => {
  const name = parseNode(given.NODE);
  const ports = parsePorts(given.ports);
  const only = given.only?.split(",").map(findExercise);
  const answers = await loadAnswers(given.dir, only);
  const missing = (only ?? EXERCISES.slice(0, answers.length === 0 ? 1 : 0))
    .find((one) => !answers.some(({ exercise }) => exercise === one));
  if (missing !== undefined) {
    const where = answerDirectory(given.dir);
    throw new ConfigurationError(`${where} has no answer to exercise ${missing.number}. See: paxos exercise`);
  }
  const parts = partsOf(answers);
  const Node = compose(parts.lease === undefined ? WITH_SKIPPING : WITH_LEASE, parts);
  const socket = listen(ports.get(name)!, name);
  const path = join(answerDirectory(given.dir), "state", `${name}.json`);
  const say = (line: string) => terminal.print(escapeForTerminal(line));
  const send = (port: number, data: unknown) =>
    // Paxos tolerates lost messages.
    void socket.send(encode(data), { transport: "udp", hostname: HOSTNAME, port }).catch(() => {});
  const timers = new Timers();
  const { promise: stopped, reject: stop } = Promise.withResolvers<number>();
  let node: ExerciseChain;
  let wasMaster = false;
  const guarded = (handle: () => void) => {
    try {
      handle();
      if (wasMaster === Boolean(node.isMaster)) return;
      wasMaster = !wasMaster;
      say(`${name} is ${wasMaster ? "master" : "no longer master"}`);
    } catch (error) {
      timers.clear();
      socket.close();
      if (error instanceof StateError) return stop(error);
      if (answers.length > 1) say(`${name} has stopped with an error. Grading each answer to find the cause...`);
      // Grading throws if an answer has an endless loop, and that error names the file too.
      Promise.try(() => blame(error, answers, firstMissedGoal)).then(stop, stop);
    }
  };

  guarded(() => {
    // The clock of exercise 5 keeps running through a restart.
    const env = { now: () => performance.timeOrigin + performance.now(), random: Math.random };
    node = new Node({ name, env, settings: SETTINGS });
    const saved = readState(path);
    if (saved !== null) node.restore(saved);
    const save = (state: State, done: (error: null) => void) => {
      writeAtomically(MACHINE, path, encode(state));
      done(null);
    };
    const loop = new BaseEffectLoop<State>(node, { save }, {
      send(to, message) {
        say(`-> ${to} ${describeMessage(message as Message)}`);
        if (ports.has(to)) send(ports.get(to)!, message);
      },
      respond: (client, response) => send(Number(client), response),
      setTimer: (timer, delayMs, fire) => timers.set(timer, delayMs, () => guarded(fire)),
      cancelTimer: (timer) => timers.cancel(timer),
      announce: (effect: BaseEffect) => say(`${name} ${noteOf(effect).text}`),
      stopped() {},
    });
    say(`${name} runs ${answers.map(({ path }) => path).join(", ")}`);
    say(`${name} is at instance ${node.instanceNumber}, with its state in ${path} (process ${Deno.pid})`);
    const portsOption = given.ports ? ` --ports ${given.ports}` : "";
    say(withProgramName(`To propose a value: paxos exercise propose ${name} hello${portsOption}`));
    loop.push({ kind: "start" });
    receiveAll(socket, (bytes, { port }) => {
      const data = decode(bytes);
      const from = NODES.find((peer) => ports.get(peer) === port);
      if (from === undefined && typeof data === "string" && bytes.length <= MAX_VALUE_BYTES + TAG_LENGTH + 3) {
        say(`<- client ${data}`);
        guarded(() => loop.push({ kind: "request", from: String(port), request: data }));
      } else if (from !== undefined && typeof (data as Message | null)?.type === "string") {
        say(`<- ${from} ${describeMessage(data as Message)}`);
        guarded(() => loop.push({ kind: "message", from, message: data as Message }));
      }
    }).catch(stop);
  });
  return await stopped;
});

export const propose: Command = command({
  name: "exercise propose",
  summary: "send a value to the nodes of `paxos exercise serve`",
  parameters: ["NODE", "VALUE"],
  options: PORTS,
  help: [
    "Adds a random tag to VALUE, so that two proposals of the same value differ. If NODE does not answer or is " +
    "not the master, it tries the other nodes. Exits with code 3 if no answer comes in 15 s.",
  ],
  examples: { "paxos exercise propose A hello": "get hello chosen" },
}, async (given, terminal) => {
  const first = parseNode(given.NODE);
  const ports = parsePorts(given.ports);
  if (encode(given.VALUE).length > MAX_VALUE_BYTES + 2) {
    throw new UsageError(`VALUE is too long: these nodes take at most ${MAX_VALUE_BYTES} bytes`);
  }
  const socket = openSocket({ hostname: HOSTNAME, port: 0 });
  const timers = new Timers();
  const { promise: chosen, resolve } = Promise.withResolvers<string | null>();
  // A node recognizes its client's value among the chosen ones, so it must differ from every earlier one.
  const value = `${given.VALUE}#${crypto.randomUUID().slice(0, TAG_LENGTH)}`;
  const ask = (name: string) => {
    void socket.send(encode(value), { transport: "udp", hostname: HOSTNAME, port: ports.get(name)! }).catch(() => {});
    timers.set("next", SILENCE_MS, () => ask(nextNode(name)));
  };
  timers.set("timeout", PROPOSE_TIMEOUT_MS, () => resolve(null));
  const receiving = receiveAll(socket, (bytes, { port }) => {
    const response = decode(bytes) as Response | null;
    const from = NODES.find((name) => ports.get(name) === port);
    if (from === undefined) return;
    if (response?.result === "chosen") resolve(`chosen by instance ${response.instanceNumber}, says ${from}`);
    else timers.set("next", REFUSAL_MS, () => ask(nextNode(from)));
  });
  ask(first);
  const outcome = await chosen;
  timers.clear();
  socket.close();
  await receiving;
  terminal.print(
    outcome ?? `unknown: no answer in ${PROPOSE_TIMEOUT_MS / 1000} s. Are two of the nodes running?`,
  );
  return outcome === null ? EXIT.unknown : EXIT.done;
});

function nextNode(name: string): string {
  return NODES[(NODES.indexOf(name) + 1) % NODES.length]!;
}

function parseNode(text: string): string {
  if (NODES.includes(text)) return text;
  throw new UsageError(`NODE is ${JSON.stringify(text)}: use A, B or C`);
}

function parsePorts(text: string = DEFAULT_PORTS): ReadonlyMap<string, number> {
  const ports = text.split(",").map((port) => integerInRange("a port of --ports", port, 1, 65_535));
  if (ports.length === NODES.length && new Set(ports).size === NODES.length) {
    return new Map(NODES.map((name, index) => [name, ports[index]!]));
  }
  throw new UsageError(`--ports is ${JSON.stringify(text)}: use three different ports, such as 2001,2002,2003`);
}

/** Opens the node's socket. Only one process can bind the port, which also keeps two from sharing a state file. */
function listen(port: number, name: string): ReturnType<typeof openSocket> {
  try {
    return openSocket({ hostname: HOSTNAME, port });
  } catch (error) {
    if (!(error instanceof NetworkError && isNamed(error.cause, "AddrInUse"))) throw error;
    throw new NetworkError(`Port ${port} is in use. If ${name} is not running already, choose others with --ports.`);
  }
}

function decode(bytes: Uint8Array): unknown {
  return tryParse(new TextDecoder().decode(bytes));
}

/**
 * Returns the saved state, or `null` if there is none yet. Also creates its directory and removes a leftover temporary
 * file.
 */
function readState(path: string): State | null {
  makeDirectory(MACHINE, dirname(path));
  step("remove", temporaryPath(path), () => absentAsNull(() => Deno.removeSync(temporaryPath(path))));
  const bytes = step("read", path, () => absentAsNull(() => Deno.readFileSync(path)));
  if (bytes === null) return null;
  const state = decode(bytes) as State | null;
  const { promisedId, acceptedId, acceptedValue } = state?.acceptor ?? {};
  const hasAcceptor = acceptedValue !== undefined &&
    [promisedId, acceptedId].every((id) => id === null || Number.isInteger(id?.number));
  if (Number.isInteger(state?.instanceNumber) && Array.isArray(state?.snapshot) && hasAcceptor) return state;
  throw new StateError(`${path} is damaged. To start over, stop all nodes and delete ${dirname(path)}.`);
}
