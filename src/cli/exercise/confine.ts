import process from "node:process";

/**
 * Until the result is disposed of, `capture` gets whatever an answer prints, and exiting or sleeping throws. This
 * catches a learner's mistakes. It is not a sandbox.
 */
export function confine(capture: (args: unknown[]) => void): Disposable {
  const originals = new DisposableStack();
  const replace = (object: object, name: string, replacement: (...args: unknown[]) => unknown) => {
    const original = Reflect.get(object, name);
    Reflect.set(object, name, replacement);
    originals.defer(() => void Reflect.set(object, name, original));
  };
  const refuse = (reason: string) => () => {
    throw new Error(reason);
  };
  for (const [name, value] of Object.entries(console)) {
    if (typeof value === "function") replace(console, name, (...args) => capture(args));
  }
  replace(console, "assert", (holds, ...args) => holds || capture(["Assertion failed:", ...args]));
  replace(process.stdout, "write", (text) => capture([text]));
  replace(Deno, "exit", refuse("an answer must not end the grader. To stop a run, throw an error."));
  replace(Atomics, "wait", refuse("simulated time stands still while a node sleeps. Wait with this.out.setTimer."));
  return originals;
}
