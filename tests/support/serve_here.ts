// Runs `paxos serve` in the test process, for tests of its options. A new process would load the source again.
import { FakeTerminal, paxos } from "../cli/fake_terminal.ts";

export interface Serving extends AsyncDisposable {
  /** The node's output so far. */
  readonly log: string;
  readonly exited: Promise<number>;
  /** Acts like Ctrl+C, and returns the exit code. Disposal calls it too. */
  stop(): Promise<number>;
}

/** Resolves when the node has started, perhaps before its HTTP service. Start one node at a time. */
export async function serveHere(
  args: readonly string[],
  env: Readonly<Record<string, string>> | FakeTerminal = {},
): Promise<Serving> {
  const terminal = env instanceof FakeTerminal ? env : new FakeTerminal(null, env);
  const output = () => [...terminal.printed, ...terminal.noted].join("\n");
  const started = Promise.withResolvers<() => void>();
  // A real signal would stop every node in this process.
  using undo = new DisposableStack();
  undo.adopt(Deno.addSignalListener, (original) => void (Deno.addSignalListener = original));
  Deno.addSignalListener = (signal, listener) => {
    if (signal === "SIGINT") started.resolve(listener);
  };
  const exited = paxos(["serve", ...args], terminal).then(({ code }) => code);
  exited.then((code) => started.reject(new Error(`serve ended with exit code ${code}:\n${output()}`)), started.reject);
  const interrupt = await started.promise;
  const stop = () => {
    interrupt();
    return exited;
  };
  return {
    get log() {
      return output();
    },
    exited,
    stop,
    [Symbol.asyncDispose]: async () => void await stop(),
  };
}
