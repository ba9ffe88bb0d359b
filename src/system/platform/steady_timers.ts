// Timers that keep a node working in a test that fakes the global ones. Such a timer fires when the fake clock or the
// real one reaches it, so a test may advance its clock, leave it alone or remove it.
//
// Saving the globals at import would not do, because the fakes may be older than that.

type Cancel = () => void;

/**
 * Like `setTimeout`, and so it follows a fake clock only. It can be cancelled even if the fakes have been installed or
 * removed meanwhile.
 */
export function startTimeout(delayMs: number, fire: () => void): Cancel {
  return cancellerOf(setTimeout(fire, delayMs));
}

/** Calls `fire` after the delay. With `isForced`, real time counts even if the monotonic clock is faked. */
export function startSteadyTimer(delayMs: number, fire: () => void, isForced: boolean = false): Cancel {
  let cancelReal: Cancel = () => {};
  const handle = setTimeout(() => {
    cancelReal();
    fire();
  }, delayMs);
  const cancel = cancellerOf(handle);
  if (isReal(handle) || (isTimeVirtual() && !isForced)) return cancel;
  cancelReal = startRealTimer(delayMs, () => {
    cancel();
    fire();
  });
  return () => {
    cancel();
    cancelReal();
  };
}

export function sleep(delayMs: number, isForced: boolean = false): Promise<void> {
  return new Promise((resolve) => startSteadyTimer(delayMs, resolve, isForced));
}

/** Like `setImmediate`. */
export function nextTurn(run: () => void): Cancel {
  let isOver = false;
  const runOnce = (): void => {
    if (isOver) return;
    isOver = true;
    run();
  };
  if (!isReal(setImmediate(runOnce)) && !isTimeVirtual()) startRealTimer(0, runOnce);
  return () => void (isOver = true);
}

/** Recognizes the handles of Node.js and Deno. Taking a real one for a fake only costs a second timer. */
function isReal(handle: unknown): boolean {
  return "_destroyed" in Object(handle);
}

/** A test that fakes the monotonic clock too is a simulation, which real timers would make nondeterministic. */
function isTimeVirtual(): boolean {
  // See steady_globals.ts.
  const { source = performance } = Object(performance);
  // A restored mock leaves the original behind as an own property.
  return source.now !== Object.getPrototypeOf(source)?.now;
}

function cancellerOf(handle: ReturnType<typeof setTimeout>): Cancel {
  const clear = clearTimeout;
  return () => {
    // On Deno, the mocks of `node:test` disable even a `clearTimeout` that was saved earlier.
    if (isReal(handle) && typeof handle.close === "function") return void handle.close();
    // A fake that has been removed may throw, and its successor may have given the handle to another timer.
    if (clear === clearTimeout) clear(handle);
  };
}

/** Uses the one timer that test libraries leave alone. */
function startRealTimer(delayMs: number, fire: () => void): Cancel {
  const cell = new Int32Array(new SharedArrayBuffer(4));
  // Unlike the wait, a port with a listener keeps the process alive.
  const { port1, port2 } = new MessageChannel();
  port1.onmessage = () => {};
  let isOver = false;
  const cancel = (): void => {
    isOver = true;
    Atomics.notify(cell, 0);
    port1.close();
    port2.close();
  };
  Promise.resolve(Atomics.waitAsync(cell, 0, 0, Math.max(delayMs, 1)).value).then(() => {
    if (isOver) return;
    cancel();
    fire();
  });
  return cancel;
}
