// Signals for processes that may have exited. Not for Windows, which has no process groups.

/** Returns whether the process exists and may be signalled. The signal 0 only checks that. */
export function signalProcess(pid: number, signal: Deno.Signal | 0): boolean {
  try {
    Deno.kill(pid, signal);
    return true;
  } catch (error) {
    if (error instanceof Deno.errors.NotFound || error instanceof Deno.errors.PermissionDenied) return false;
    throw error;
  }
}

/**
 * Signals the group of a child that was spawned with `detached`, even after its exit. Returns whether anybody is left
 * in it.
 */
export function signalGroup(leaderPid: number, signal: Deno.Signal | 0): boolean {
  return signalProcess(-leaderPid, signal);
}

/** Returns whether the process exists, but belongs to a user whom this one may not signal. */
export function isForbidden(pid: number): boolean {
  try {
    Deno.kill(pid, 0);
    return false;
  } catch (error) {
    return error instanceof Deno.errors.PermissionDenied;
  }
}
