// Compares replies of the store. The calls determine its content, so all but free text, IDs and positions must be
// equal.
import type { RecordedCall, Reply } from "./store_calls.ts";

/** JSON keys whose values vary between runs or are free text. Only their types are compared. */
const VARYING: ReadonlySet<string> = new Set([
  ...["revision", "resume_revision", "createRevision", "CreateIndex", "ModifyIndex", "through", "since"],
  ...["remaining_ms", "remainingMs"],
  ...["instance", "instance_number", "instanceNumber", "nodeInstanceNumber", "from", "next"],
  ...["node", "session", "cluster_id", "clusterId", "backup_checksum", "reason", "text", "What"],
]);

const VARYING_PATHS: readonly RegExp[] = [
  // The numbers in a row of a `list` or `changes` response, and the instances in a `watch` response.
  /\.(rows|changes)\.\d+\.[234]$|\.updates\.\d+\.0$/,
  // The revisions and times of those changes.
  /\.times\.\d+\.\d$/,
  // The port and the versions in Consul's description of an agent.
  /^\.(Config\.Version|(Member|\d+)\.(Port|Tags\.(port|build|vsn)))$/,
  /^\.Stats\.(build\.version|consul\.leader_addr|paxos\.protocol_version)$/,
];

/**
 * Describes the first incompatible difference from the recorded reply, or returns `null`. New JSON keys are allowed.
 */
export function replyDifference({ call, reply: was }: RecordedCall, now: Reply): string | null {
  if (now.code !== was.code) return `has code ${now.code}, not ${was.code}`;
  for (const [name, value] of Object.entries(was.headers ?? {})) {
    const [before, after] = [value, now.headers?.[name]].map((text) => text?.replace(/\d+/g, "0"));
    if (before !== after) return `has the header ${name}: ${after}, not ${before}`;
  }
  if (typeof was.content !== "string" || typeof now.content !== "string") return difference(was.content, now.content);
  if (/^[[{]/.test(was.content)) return difference(parse(was.content), parse(now.content));
  // Errors, and commands other than `kv`, print explanations that may change.
  if (was.code >= 400 || ("args" in call && call.args[0] !== "kv")) return null;
  return difference(maskText(was.content), maskText(now.content));
}

function difference(was: unknown, now: unknown, path = ""): string | null {
  const changed = `${path} was ${JSON.stringify(was)}, and is ${JSON.stringify(now)}`;
  if (typeof was !== typeof now || (was === null) !== (now === null)) return changed;
  if (VARYING.has(path.split(".").at(-1)!) || VARYING_PATHS.some((varying) => varying.test(path))) return null;
  if (typeof was !== "object" || was === null) return was === now ? null : changed;
  if (Array.isArray(was) && (!Array.isArray(now) || was.length !== now.length)) return changed;
  const fields = new Map(Object.entries(now as object));
  for (const [key, value] of Object.entries(was)) {
    const found = difference(value, fields.get(key), `${path}.${key}`);
    if (found !== null) return found;
  }
  return null;
}

/**
 * Masks random lease IDs and ports, and keeps all 64 bits of Consul's flags. Returns the text itself if it is not JSON.
 */
function parse(text: string): unknown {
  const masked = text.replace(/"(lease|id|ID|Session)":"[\w-]{16,}"/g, '"$1":"random"').replace(
    /(?<="127\.0\.0\.1:)\d+/g,
    "N",
  );
  try {
    return JSON.parse(masked.replace(/"Flags":(\d+)/g, '"Flags":"number $1"'));
  } catch {
    return text;
  }
}

/** Masks revisions and ports, and cuts the explanation after an outcome. */
function maskText(text: string): string {
  return text.replace(/(revision |instance |127\.0\.0\.1:)\d+/g, "$1N").replace(/^(not chosen[^:]*): .*/, "$1");
}
