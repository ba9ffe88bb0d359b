// The counterpart of node.ts on Node.js. Each line on standard input is a partial `Faults` object in JSON, or has a
// `burst` of calls.
import { type RemoteInfo, Socket } from "node:dgram";
import { basename, join } from "node:path";
import process from "node:process";
import { createInterface } from "node:readline";
import { serve } from "./embedded_node.ts";
import { delaySave, type Faults, NO_FAULTS, sendWithFaults } from "./faulty_socket.ts";
import { type Caller, embeddedCaller } from "./journal_caller.ts";

/** The calls that the package makes. */
interface UsedSocket {
  send(bytes: Uint8Array, port: number, host: string, done: (error: Error | null, sent: number) => void): void;
  emit(event: string, ...args: [Uint8Array, RemoteInfo]): boolean;
}

const faults: Faults = { ...NO_FAULTS };
const caller = Promise.withResolvers<Caller>();
createInterface(process.stdin).on("line", (line) => {
  const { burst, ...changes } = JSON.parse(line);
  if (burst !== undefined) caller.promise.then((call) => call(burst));
  Object.assign(faults, changes);
});

const prototype: UsedSocket = Socket.prototype;
const { send, emit } = prototype;
prototype.send = function (bytes, port, host, done) {
  sendWithFaults(faults, port, () => new Promise((resolve) => send.call(this, bytes, port, host, resolve)));
  queueMicrotask(() => done(null, bytes.length));
};
prototype.emit = function (event, ...args) {
  return event === "message" && Math.random() < faults.loss ? false : emit.call(this, event, ...args);
};

// Only the project's copy of a state machine can import the package.
process.argv = process.argv.map((arg) => arg.endsWith("journal.ts") ? join(import.meta.dirname!, basename(arg)) : arg);
const { client } = await serve((event) => {
  if (event.kind === "saved") delaySave(faults);
  if (event.kind !== "chosen") return;
  console.log(JSON.stringify({ event: event.kind, instance_number: event.instanceNumber, entry: event.entry }));
});
caller.resolve(embeddedCaller(client));
