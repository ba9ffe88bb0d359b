// The counterpart of node.ts on Node.js. Each line on standard input is a partial `Faults` object in JSON.
import { type RemoteInfo, Socket } from "node:dgram";
import process from "node:process";
import { createInterface } from "node:readline";
import { serve } from "./embedded_node.ts";
import { delaySave, type Faults, NO_FAULTS, sendWithFaults } from "./faulty_socket.ts";

/** The calls that the package makes. */
interface UsedSocket {
  send(bytes: Uint8Array, port: number, host: string, done: (error: Error | null, sent: number) => void): void;
  emit(event: string, ...args: [Uint8Array, RemoteInfo]): boolean;
}

const faults: Faults = { ...NO_FAULTS };
createInterface(process.stdin).on("line", (line) => Object.assign(faults, JSON.parse(line)));

const prototype: UsedSocket = Socket.prototype;
const { send, emit } = prototype;
prototype.send = function (bytes, port, host, done) {
  sendWithFaults(faults, port, () => new Promise((resolve) => send.call(this, bytes, port, host, resolve)));
  queueMicrotask(() => done(null, bytes.length));
};
prototype.emit = function (event, ...args) {
  return event === "message" && Math.random() < faults.loss ? false : emit.call(this, event, ...args);
};

await serve((event) => {
  if (event.kind === "saved") delaySave(faults);
  if (event.kind !== "chosen") return;
  console.log(JSON.stringify({ event: event.kind, instance_number: event.instanceNumber, entry: event.entry }));
});
