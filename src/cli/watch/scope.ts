// Chooses how the steps of a watch's command are kept track of, and starts its guard if it gets a process group.
import { startCommand } from "../shared/child.ts";
import { signalGroup } from "../shared/process_group.ts";
import { selfCommand } from "../shared/self.ts";
import {
  awaitSteps,
  GRACE_MS,
  groupOf,
  type HandlerOptions,
  noteFailure,
  onAbort,
  runHandler,
  STREAMS,
} from "./handler.ts";

/**
 * What a stop reaches: a new process group, the handler's descendants in this process's group, or only the handler. The first two include
 * a group that the handler creates for itself. A step escapes if it leaves these groups or belongs to another user, and from a tree also
 * if it loses its parent between two scans.
 */
export type Scope = "group" | "tree" | "child";

/** Like `runHandler`, by default in the widest scope that is possible here. */
export function runInScope(options: HandlerOptions, scope: Scope = availableScope()): Promise<number> {
  return scope === "group" ? runUnderGuard(options) : runHandler(options, scope);
}

/** See `watchGuard`, which also notes the handler's failure. */
async function runUnderGuard(options: HandlerOptions): Promise<number> {
  const { command, env, input, signal, terminal, graceMs = GRACE_MS } = options;
  const bytes = typeof input === "string" ? new TextEncoder().encode(input) : input;
  const self = selfCommand(["watch-guard", String(bytes.length), String(graceMs), "--", ...command], ["--allow-run"]);
  const guard = startCommand([self.command, ...self.args], { env, ...STREAMS, detached: true }, terminal);
  // An upgrade may have removed this program's file.
  if (typeof guard === "number") return await runHandler(options);
  const writer = guard.stdin.getWriter();
  // If the guard is gone, its status says so.
  writer.write(bytes).catch(() => {});
  using _ = onAbort(signal, () => writer.write(new Uint8Array(1)).catch(() => {}));
  const status = await guard.status;
  await writer.close().catch(() => {});
  if (status.signal !== null) {
    signalGroup(guard.pid, "SIGKILL");
    await noteFailure(status, options);
  }
  await awaitSteps(groupOf(guard), options);
  return status.code;
}

/** Deno gives a child its own group only in a new session, where it could neither prompt on the terminal nor get Ctrl+Z. */
function availableScope(): Scope {
  // Signalling other processes than a child takes the permission to run anything.
  if (Deno.build.os === "windows" || Deno.permissions.querySync({ name: "run" }).state !== "granted") return "child";
  return hasControllingTerminal() ? "tree" : "group";
}

function hasControllingTerminal(): boolean {
  try {
    if (Deno.permissions.querySync({ name: "read" }).state === "granted") {
      Deno.openSync("/dev/tty").close();
      return true;
    }
  } catch {
    return false;
  }
  return [Deno.stdin, Deno.stdout, Deno.stderr].some((stream) => stream.isTerminal());
}
