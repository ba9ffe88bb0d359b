// Chooses how to keep track of the processes that a watch's command starts.
import { mayCallSetsid } from "./setsid.ts";

export const PROCESS_OPTIONS = {
  "keep-daemons": "when COMMAND is stopped, spare the daemons that it has started",
  "no-process-group": "do not give COMMAND its own process group, so that it can call setsid or setpgrp",
} as const;

/**
 * `group`: the handler leads a new process group. `tree`: it shares this process's group. `child`: a stop reaches only
 * the handler.
 */
export type Scope = "group" | "tree" | "child";

/**
 * Deno gives a child its own group only in a new session, where it could neither prompt on the terminal nor get Ctrl+Z.
 */
export function scopeFor(command: readonly string[], sharesGroup = false): Scope {
  // Signalling other processes than a child takes the permission to run anything.
  if (Deno.build.os === "windows" || Deno.permissions.querySync({ name: "run" }).state !== "granted") return "child";
  return sharesGroup || hasControllingTerminal() || mayCallSetsid(command) ? "tree" : "group";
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
