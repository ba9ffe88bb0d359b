// What `verify` does with an archive.
import { readArchive, UnreadableArchive } from "../../backup/archive/database.ts";
import { checkArchive, type Delay, delaysOf } from "../../backup/archive/inspection.ts";
import { describePoint, endOf, type PeriodSpan, PointFinder } from "../../backup/archive/points.ts";
import { itemsAt } from "../../backup/archive/reader.ts";
import { formatTime } from "../../backup/archive/times.ts";
import type { ReadOptions } from "../../backup/item.ts";
import { roughly } from "../../protocol/diagnostic.ts";
import { counted } from "../../system/platform/counted.ts";
import { EXIT } from "../shared/command.ts";

export function verifyArchive(
  { file, at = "latest", json }: { readonly file: string; readonly at: string | undefined; readonly json: boolean },
  print: (line: string) => void,
  { warn, onProgress }: Required<ReadOptions>,
): number {
  try {
    readArchive(file, (database) => {
      const nowMs = Date.now();
      const finder = new PointFinder(database, warn);
      const { periods } = finder;
      const point = finder.find(at, nowMs);
      const versions = checkArchive(database, periods, onProgress);
      using items = itemsAt(database, point, onProgress);
      const delays = delaysOf(database);
      const { complete_at } = periods.at(-1)!.last;
      const ageMs = Math.max(nowMs - complete_at, 0);
      if (json) {
        const counts = { keys: items.count, versions, revision: point.revision, time: utc(point.time) };
        const spans = { age_seconds: ageMs / 1000, periods: periods.map((period) => periodToJson(period, delays)) };
        return print(JSON.stringify({ valid: true, checksum_matches: true, ...counts, ...spans }));
      }
      print(`${file} is an intact archive: its checksums match`);
      print(`holds: ${counted(versions, "version")}, and ${counted(items.count, "value")} at ${describePoint(point)}`);
      for (const [index, period] of periods.entries()) {
        describePeriod(period, periods[index - 1], delays).forEach(print);
      }
      // Only the cluster knows whether there are later changes.
      print(`age: ${roughly(ageMs)}; it is complete up to ${formatTime(complete_at)}`);
    });
    return EXIT.done;
  } catch (error) {
    if (!(error instanceof UnreadableArchive)) throw error;
    warn(`error: ${error.message}`);
    if (json) print(JSON.stringify({ valid: false, checksum_matches: false }));
    return EXIT.no;
  }
}

function describePeriod(period: PeriodSpan, previous: PeriodSpan | undefined, delays: readonly Delay[]): string[] {
  const { id, cluster, cluster_id, prefix, first, last } = period;
  const span = (from: number, to: number): string => `${formatTime(from)} to ${formatTime(to)}`;
  const gap = previous &&
    `gap: ${span(endOf(previous.last), first.time)}${previous.last.is_final ? ", and then another cluster" : ""}`;
  return [
    ...gap ? [gap] : [],
    `period ${id}: ${span(first.time, endOf(last))}`,
    `  revisions ${first.revision} to ${last.last_revision} of cluster ${cluster} (${cluster_id})` +
    (prefix && `, under ${prefix}`),
    ...delays.filter((delay) => delay.period === id).map(({ from, to }) => `  times are late: ${span(from, to)}`),
  ];
}

function periodToJson(period: PeriodSpan, delays: readonly Delay[]): object {
  const { id, cluster, cluster_id, prefix, first, last } = period;
  return {
    ...{ period: id, cluster, cluster_id, prefix: prefix || null },
    ...{ first_revision: first.revision, last_revision: last.last_revision },
    ...{ from: utc(first.time), to: utc(endOf(last)) },
    late: delays.filter((delay) => delay.period === id).map(({ from, to }) => ({ from: utc(from), to: utc(to) })),
  };
}

function utc(unixMs: number): string {
  return new Date(unixMs).toISOString();
}
