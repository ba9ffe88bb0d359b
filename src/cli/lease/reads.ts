import type { KeyLease, KeyLeaseDetails } from "../../client/client.ts";
import { leaseToJson } from "../../server/http/store_json.ts";
import { counted } from "../../system/platform/counted.ts";
import { escapeForTerminal } from "../../system/platform/escape.ts";
import { checkLease, COMMON } from "../kv/shared.ts";
import { integerInRange } from "../shared/arguments.ts";
import { callOf, failureText, reportFailedRead, TASK_TIMEOUT, withClient } from "../shared/cluster.ts";
import { type Command, command, EXIT, NODE } from "../shared/command.ts";
import { keyField } from "../shared/listing.ts";

const KEYS_PER_LINE = 3;

const ESTIMATE =
  "The remaining time is the answering node's estimate. It can be too high if that node has restarted, lagged or been cut off.";

export const list: Command = command({
  name: "lease list",
  summary: "print all leases, sorted by ID",
  options: {
    "limit N": "print at most this many leases",
    "after ID": "print only the leases after this one",
    ...NODE,
    ...COMMON,
    ...TASK_TIMEOUT,
  },
  help: [
    `Each line has the ID, the remaining time, the name and up to ${KEYS_PER_LINE} keys; --json has all keys. ${ESTIMATE}`,
    "A long list is read in pages. Exit code 1 means that there are no leases, and 3 that the list is incomplete.",
  ],
}, (given, terminal) => {
  const { json } = given;
  const limit = given.limit === undefined ? Infinity : integerInRange("--limit", given.limit, 1, 2 ** 52);
  const after = given.after === undefined ? "" : checkLease("--after", given.after);
  const maxKeys = json ? Infinity : KEYS_PER_LINE;
  const options = { ...callOf(given), details: true, maxKeys, limit, after };
  return withClient(terminal, given, async (client, { explainIfSlow }) => {
    const pages = client.kv.leasePages(options);
    let page = (await explainIfSlow(pages.next())).value!;
    if (page.outcome !== "value") return reportFailedRead(page, terminal);
    let count = 0;
    while (true) {
      const { leases, more } = page;
      const text = json
        ? (count === 0 ? '{"leases":[' : leases.length > 0 ? "," : "") +
          JSON.stringify(leases.map(leaseToJson)).slice(1, -1)
        : leases.map((lease) => `${leaseLine(lease, terminal.isInteractive)}\n`).join("");
      count += leases.length;
      const isLast = !more || count === limit;
      const end = json && isLast ? `],"more":${more}}\n` : "";
      if (text + end !== "" && !await terminal.write(text + end)) return EXIT.unknown;
      if (count === 0) {
        terminal.note(`there are no leases${after && ` after ${after}`}`);
        return EXIT.no;
      }
      if (!more) return EXIT.done;
      const advice = `continue with --after=${leases.at(-1)!.id}`;
      if (isLast) {
        if (!json) terminal.note(`there are more leases: ${advice}`);
        return EXIT.done;
      }
      page = (await pages.next()).value!;
      if (page.outcome === "value") continue;
      // The JSON stays unfinished, so that no program takes it for the whole list.
      terminal.note(`${failureText(page)}\nthe list is incomplete after ${counted(count, "lease")}: ${advice}`);
      return EXIT.unknown;
    }
  }, { taskTimeoutMs: options.timeoutMs });
});

export const show: Command = command({
  name: "lease show",
  summary: "print the remaining time and all keys of a lease",
  parameters: ["ID"],
  options: { ...NODE, ...COMMON },
  help: [`${ESTIMATE} Exits with code 1 if the lease has ended. \`paxos kv get KEY --json\` names the lease of a key.`],
}, (given, terminal) => {
  const options = { lease: checkLease("ID", given.ID), details: true, ...callOf(given) };
  return withClient(terminal, given, async (client, { explainIfSlow }) => {
    const found = await explainIfSlow(client.kv.leases(options));
    if (found.outcome !== "value") return reportFailedRead(found, terminal);
    const [lease] = found.leases;
    if (lease === undefined) {
      terminal.note(`lease ${options.lease} has ended or never existed`);
      if (given.json) terminal.print(JSON.stringify({ lease: null }));
      return EXIT.no;
    }
    const text = given.json ? JSON.stringify(leaseToJson(lease)) : leaseLines(lease, terminal.isInteractive).join("\n");
    return await terminal.write(`${text}\n`) ? EXIT.done : EXIT.unknown;
  });
});

export type Lease = KeyLease & KeyLeaseDetails;

const UNITS = [["d", 86_400], ["h", 3600], ["m", 60], ["s", 1]] as const;

/** Example: `ID  about 25s of 30s left  "web"  2 keys: web/1, web/2`. */
export function leaseLine(lease: Lease, isTerminal: boolean): string {
  const { id, name, keyCount = 0, keys = [] } = lease;
  const names = [...keys.map((key) => keyField(key, isTerminal)), ...keys.length < keyCount ? ["..."] : []].join(", ");
  const keysText = keyCount === 0 ? "no keys" : `${counted(keyCount, "key")}: ${names}`;
  return [id, lifetimeText(lease), ...name ? [escapeForTerminal(JSON.stringify(name))] : [], keysText].join("  ");
}

export function leaseLines(lease: Lease, isTerminal: boolean): string[] {
  const { id, name, note, behavior, lockDelayMs, endsWhenEmpty, keys = [] } = lease;
  const delay = lockDelayMs ? `, with a lock delay of ${timeText(lockDelayMs)}` : "";
  return [
    `lease: ${id}`,
    ...name ? [`name: ${escapeForTerminal(name)}`] : [],
    ...note ? [`note: ${escapeForTerminal(note)}`] : [],
    `time: ${lifetimeText(lease)}${endsWhenEmpty ? "; it also ends with its last key" : ""}`,
    `at its end: ${behavior === "release" ? "releases" : "deletes"} its keys${delay}`,
    `keys: ${keys.length}`,
    ...keys.map((key) => `  ${keyField(key, isTerminal)}`),
  ];
}

function lifetimeText({ ttlMs, remainingMs }: Lease): string {
  if (ttlMs === undefined) return "no TTL";
  if (remainingMs === undefined) return `TTL ${timeText(ttlMs)}`;
  // More digits would claim a precision that the estimate lacks.
  const stepMs = remainingMs < 1000 ? 100 : 1000;
  return `about ${timeText(remainingMs - remainingMs % stepMs)} of ${timeText(ttlMs)} left`;
}

/** Examples: `0.5s`, `1m30s`, `2d5m`. */
function timeText(ms: number): string {
  const parts = UNITS.map(([unit, seconds]) => {
    const count = seconds === 1 ? ms / 1000 : Math.floor(ms / 1000 / seconds);
    ms %= 1000 * seconds;
    return count === 0 ? "" : count + unit;
  });
  return parts.join("") || "0s";
}
