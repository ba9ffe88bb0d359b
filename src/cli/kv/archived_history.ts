// What `kv history --from` does.
import { isDatabase, notAnArchive, readArchive } from "../../backup/archive/database.ts";
import { versionsOf } from "../../backup/archive/inspection.ts";
import { endOf, PointFinder } from "../../backup/archive/points.ts";
import { formatTime } from "../../backup/archive/times.ts";
import { entryOf } from "../../client/kv/encoding.ts";
import { createRow, pickContent } from "../../store/rows/row.ts";
import { absentToJson, entryToJson } from "../../server/http/store_json.ts";
import { escapeForTerminal } from "../../system/platform/escape.ts";
import { EXIT } from "../shared/command.ts";
import { valueField } from "../shared/listing.ts";
import type { Terminal } from "../shared/terminal.ts";

export function printArchivedHistory(
  path: string,
  key: string,
  { limit, before, json }: { readonly limit: number; readonly before: number; readonly json: boolean },
  terminal: Terminal,
): number {
  if (!isDatabase(path)) throw notAnArchive(path, "--from");
  const note = (text: string): void => terminal.note(escapeForTerminal(text));
  return readArchive(path, (database) => {
    const { periods } = new PointFinder(database, note);
    const found = versionsOf(database, key, before, limit + 1);
    const more = found.length > limit;
    const versions = found.slice(0, limit).map(({ revision, time, item }) => {
      const entry = item && entryOf(createRow(key, item.value, revision, revision, pickContent(item)));
      return { revision, time, entry };
    });
    const { first, last } = periods.at(-1)!;
    if (json) {
      const all = versions.map(({ revision, time, entry }) => ({
        ...entry ? entryToJson(entry) : { ...absentToJson(key, revision), deleted: true },
        time: new Date(time).toISOString(),
      }));
      if (!terminal.print(JSON.stringify({ key, since: first.revision, more, versions: all }))) return EXIT.unknown;
    } else {
      for (const { revision, time, entry } of versions) {
        const change = entry ? `put ${valueField(entry, terminal.isInteractive)}` : "del";
        if (!terminal.print(`${revision} ${formatTime(time)} ${change}`)) return EXIT.unknown;
      }
      // An earlier cluster may have had higher revisions.
      const isOneCluster = periods.every(({ last }) => !last.is_final);
      const next = isOneCluster ? `continue with --before ${versions.at(-1)?.revision}` : "raise --limit";
      if (more) note(`there are older versions: ${next}`);
      if (versions.length === 0) note(`there is no version of ${key}; the views have each item's key as store_key`);
      const earlier = "; paxos verify shows earlier periods";
      note(`${path} has every change from ${formatTime(first.time)} to ${formatTime(endOf(last))}${earlier}`);
    }
    return versions.length > 0 ? EXIT.done : EXIT.no;
  });
}
