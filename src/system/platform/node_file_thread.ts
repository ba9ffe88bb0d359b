// Runs a node's background file operations in a thread of their own. The asynchronous functions of Node.js share four
// threads with the application, whose password hashes or uploads would keep the node from saving.
import * as fs from "node:fs";
import threads from "node:worker_threads";
import { ignoreErrors } from "./errors.ts";

type Operation = "open" | "write" | "fsync" | "readFile" | "rename" | "unlink";

interface Call {
  readonly operation: Operation;
  readonly args: readonly unknown[];
  readonly resolve: (result: unknown) => void;
  readonly reject: (error: unknown) => void;
}

type Reply = "idle" | { readonly result?: unknown; readonly error?: { readonly message: string } };

/** The thread ends after this long without work, so that a stopped node leaves nothing behind. */
const IDLE_MS = 10_000;

/** It is text, because a bundler would not copy a second file, and might rewrite a function. */
const PROGRAM = `
const fs = require("node:fs");
const { parentPort } = require("node:worker_threads");
const idle = setTimeout(() => parentPort.postMessage("idle"), ${IDLE_MS});
parentPort.on("message", ({ operation, args }) => {
  try {
    parentPort.postMessage({ result: fs[operation + "Sync"](...args) });
  } catch (error) {
    parentPort.postMessage({ error: { ...error, message: error.message } });
  }
  idle.refresh();
});`;

const OPTIONS: threads.WorkerOptions = {
  eval: true,
  // The application's loaders and agents are not meant for this thread.
  execArgv: [],
  env: {},
  // The main thread closes the files.
  trackUnmanagedFds: false,
  // The contents of files that it has read are freed only by a garbage collection.
  resourceLimits: { maxYoungGenerationSizeMb: 2 },
};

let thread: threads.Worker | null = null;
/** The unanswered calls, in order. */
const calls: Call[] = [];

/** Calls a function of `node:fs` without blocking. */
export function inFileThread<T>(operation: Operation, ...args: unknown[]): Promise<T> {
  return new Promise((resolve, reject) => {
    const call: Call = { operation, args, resolve: resolve as Call["resolve"], reject };
    // Deno has another pool, and its workers may not share descriptors.
    if (!("Deno" in globalThis)) thread ??= ignoreErrors(startThread);
    if (thread === null) return runInSharedPool(call);
    thread.postMessage({ operation, args });
    thread.ref();
    calls.push(call);
  });
}

function runInSharedPool({ operation, args, resolve, reject }: Call): void {
  Reflect.apply(fs[operation], fs, [
    ...args,
    (error: unknown, result: unknown) => error ? reject(error) : resolve(result),
  ]);
}

function startThread(): threads.Worker {
  const worker = new threads.Worker(PROGRAM, OPTIONS);
  let hasStarted = false;
  worker.on("online", () => hasStarted = true);
  worker.on("message", (reply: Reply) => {
    if (thread !== worker) return;
    if (reply !== "idle") {
      const { resolve, reject } = calls.shift()!;
      if (reply.error === undefined) resolve(reply.result);
      else reject(Object.assign(new Error(reply.error.message), reply.error));
      if (calls.length === 0) worker.unref();
    } else if (calls.length === 0) {
      thread = null;
      worker.terminate();
    }
  });
  worker.on("error", (error) => {
    if (thread !== worker) return;
    thread = null;
    // A start can fail for lack of descriptors. After that, a call may have had its effect.
    for (const call of calls.splice(0)) hasStarted ? call.reject(error) : runInSharedPool(call);
  });
  return worker;
}
