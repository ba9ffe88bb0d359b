// Finds the point of an archive for a time or a revision. It refuses one for which it lacks the exact state.
import { parseClosedHeader } from "../../machine/deploys/layout.ts";
import { MACHINE_PREFIX } from "../../machine/machine_keys.ts";
import { ConfigurationError } from "../../system/platform/errors.ts";
import type { Database } from "./database.ts";
import { FIND_NAME, nameOf, type Period, type Point } from "./format.ts";
import { formatTime, parseTime } from "./times.ts";
import { RESTORES_KEY } from "../../store/limits.ts";

/** An archive that is complete up to this long ago counts as following live. */
const LIVE_MS = 6000;
const MAX_CHOICES = 5;
const DAY_MS = 86_400_000;
const REVISION = /^(r|revision\s*)?(\d+)(?:\/(\d+))?$/i;

/**
 * The times from `since` to `until`, for which a point and the versions of the next one give the exact state. If those
 * versions are late, that is only as long as the point itself is known to be complete.
 */
export const SPANS = `
  SELECT *,
    iif(is_exact, min(time, complete_at), time) AS since,
    iif(is_exact, next_time - 1, max(time, complete_at)) AS until
  FROM (
    SELECT p.*, n.time AS next_time,
      p.complete_at = (SELECT time FROM _log WHERE position = p.position + 1 AND position <= n.position) AS is_exact
    FROM _points p LEFT JOIN _points n ON n.id = p.id + 1 AND n.period = p.period
  )`;

export interface PeriodSpan extends Period {
  readonly id: number;
  readonly first: Point;
  readonly last: Point;
}

type Mark = Pick<Point, "position" | "revision"> & { readonly value: string | null };

/** Returns the periods that still have points, oldest first. */
function periodsOf(database: Database): PeriodSpan[] {
  return database.all<Period & { id: number }>("SELECT * FROM _periods ORDER BY id").flatMap((period) => {
    const [first, last] = ["ASC", "DESC"].map((order) =>
      database.get<Point>(`SELECT * FROM _points WHERE period = ? ORDER BY revision ${order}, id ${order}`, period.id)
    );
    return first && last ? [{ ...period, first, last }] : [];
  });
}

/** Returns the last time at which the store is known to have been in this state. */
export function endOf({ time, complete_at }: Point): number {
  return Math.max(time, complete_at);
}

export function describePoint({ revision, time }: Pick<Point, "revision" | "time">): string {
  return `revision ${revision} of ${formatTime(time)}`;
}

/** Chooses the points of one archive. Its methods throw a `ReportedError` with exit code 2. */
export class PointFinder {
  readonly periods: readonly PeriodSpan[];

  /** The errors advise values for `option`. */
  constructor(
    private readonly database: Database,
    private readonly warn: (text: string) => void,
    private readonly option: string = "--at",
  ) {
    this.periods = periodsOf(database);
    if (this.periods.length === 0) this.#refuse("has no point yet. Wait until its follower has listed the store");
  }

  /** `at` is a time, a revision or `latest`. */
  find(at: string | undefined, nowMs: number): Point {
    const text = at?.trim();
    const [, mark, revision, period] = REVISION.exec(text ?? "") ?? [];
    if (text === undefined) this.#checkOneCluster();
    if (revision !== undefined && !mark && !period) this.#checkNoTime(revision);
    const point = revision !== undefined
      ? this.#atRevision(Number(revision), period)
      : text === undefined || /^(latest|now)$/i.test(text)
      ? this.#latest(nowMs)
      : this.#atTime(parseTime(text, nowMs), nowMs);
    return this.#beforeRestore(point);
  }

  /** The keys are a mixture of two states while a restore has closed them, so this goes back before that. */
  #beforeRestore(point: Point, isFirst = true): Point {
    const closedAt = this.#closedSince(point, MACHINE_PREFIX, (value) => parseClosedHeader(value) !== null) ??
      this.#closedSince(point, RESTORES_KEY, (value) => value !== null);
    if (closedAt === undefined) return point;
    if (isFirst) {
      this.warn(`warning: a restore was under way at ${describePoint(point)}, so the point before it is used`);
    }
    const before = this.#lastWhere("position < ? AND id < ?", closedAt.position, point.id + 1);
    const clusterOf = ({ period }: Point) => this.periods.find(({ id }) => id === period)!.cluster_id;
    if (before === undefined || clusterOf(before) !== clusterOf(point)) {
      this.#refuse(`has no point of that cluster from before that restore. Name another point with ${this.option}`);
    }
    return this.#beforeRestore(this.#extended(before, "revision", closedAt.revision - 1), false);
  }

  /** Returns the version of a key since which it has been closed, if it is closed at the point. */
  #closedSince({ position }: Point, key: string, isClosed: (value: string | null) => boolean): Mark | undefined {
    const name = this.database.get<{ id: number }>(FIND_NAME, ...nameOf(key));
    const sql = "SELECT position, revision, value FROM _log WHERE name = ? AND position <= ? ORDER BY position DESC";
    let closedAt: Mark | undefined;
    for (const row of name ? this.database.iterate<Mark>(sql, name.id, position) : []) {
      if (!isClosed(row.value)) break;
      closedAt = row;
    }
    return closedAt;
  }

  #latest(nowMs: number): Point {
    const { last } = this.periods.at(-1)!;
    if (nowMs - last.complete_at > LIVE_MS) {
      this.warn(`warning: the archive ends at ${formatTime(endOf(last))}, and lacks any later change`);
    }
    return last;
  }

  #atTime(time: number, nowMs: number): Point {
    const { database } = this;
    const { first } = this.periods[0]!;
    // Only wrong clocks give times from before the archive or from the future, so those must not make others ambiguous.
    const future = nowMs + LIVE_MS;
    const start = first.time > future ? 0 : Math.min(first.time, first.complete_at);
    const sql = `${SPANS} WHERE ?1 BETWEEN min(time, complete_at) AND max(time, complete_at, coalesce(next_time, 0))
      AND ?1 BETWEEN since AND until AND since >= ?2 AND until <= ?3 ORDER BY id`;
    const found = database.all<Point>(sql, time, start, future).map((point) => this.#extended(point, "time", time));
    if (found.length > 0 && found[0]!.position === found.at(-1)!.position) return found.at(-1)!;
    if (found.length > 0) this.#refuseTime(time, "the nodes' clocks went back, and showed it twice", found);
    const before = this.#lastWhere("time BETWEEN ? AND ?", start, time);
    if (before === undefined) this.#refuseTime(time, "it begins later", [first]);
    const after = this.#after(before);
    const nearest = after ? [before, after] : [before];
    if (time > future) this.#refuseTime(time, "that is in the future, so check the time zone", nearest);
    if (!after && time > endOf(before)) this.#refuseTime(time, "it ends earlier", nearest);
    if (after && after.period !== before.period) this.#refuseTime(time, "it has a gap there", nearest);
    this.#refuseTime(time, "the changes there have their times from release 0.9, or from wrong clocks", nearest);
  }

  #refuseTime(time: number, why: string, nearest: readonly Point[]): never {
    const choices = nearest.slice(0, MAX_CHOICES).map((point) => {
      const until = point.complete_at > point.time ? `, unchanged until ${formatTime(point.complete_at)}` : "";
      return `${this.option} ${point.revision}/${point.period} (of ${formatTime(point.time)}${until})`;
    });
    this.#refuse(
      `lacks the exact state at ${formatTime(time)}: ${why}. Name the nearest point: ${choices.join(", or ")}`,
    );
  }

  #atRevision(revision: number, period: string | undefined): Point {
    const found = this.periods.filter(({ id, first, last }) =>
      first.revision <= revision && revision <= last.last_revision && id === Number(period ?? id)
    );
    if (found.length > 1) {
      const choices = found.map(({ id, first }) => `${revision}/${id} for the period from ${formatTime(first.time)}`);
      this.#refuse(`has revision ${revision} from several clusters. Use ${this.option} ${choices.join(", or ")}`);
    }
    if (found.length === 0) {
      const ranges = this.periods.slice(-MAX_CHOICES).map(({ first, last }) =>
        `${first.revision} to ${last.last_revision}`
      );
      this.#refuse(`lacks revision ${revision}. Name a time, or a revision from ${ranges.join(", or ")}`);
    }
    const sql = "SELECT * FROM _points WHERE period = ? AND revision <= ? ORDER BY revision DESC, id DESC";
    return {
      ...this.#extended(this.database.get<Point>(sql, found[0]!.id, revision)!, "revision", revision),
      revision,
    };
  }

  /** Adds the changes of the next commit up to a revision or a time. */
  #extended(point: Point, column: "revision" | "time", limit: number): Point {
    const next = this.#after(point);
    if (next?.period !== point.period) return point;
    const row = this.database.get<Pick<Point, "position" | "revision" | "time" | "checksum">>(
      `SELECT position, revision, time, checksum FROM _log WHERE position > ? AND position <= ? AND ${column} <= ?
        ORDER BY position DESC`,
      ...[point.position, next.position, limit],
    );
    return { ...point, ...row };
  }

  /** If the nodes have started empty, the latest point would delete everything. */
  #checkOneCluster(): void {
    const ends = this.periods.filter(({ last }) => last.is_final).slice(-MAX_CHOICES)
      .map(({ id, last }) => `--at ${last.revision}/${id} for the one that ended at ${formatTime(endOf(last))}`);
    if (ends.length === 0) return;
    this.#refuse(`has several clusters, so name a point: ${ends.join(", ")}, or --at latest for the present one`);
  }

  /** Digits may also be a date or a Unix time. */
  #checkNoTime(digits: string): void {
    const from = this.periods[0]!.first.time - DAY_MS;
    const until = this.periods.at(-1)!.last.complete_at + DAY_MS;
    const date = Date.parse(/^(\d{4})(\d\d)(\d\d)(\d\d){0,3}$/.exec(digits)?.slice(1, 4).join("-") ?? "");
    const time = [date, 1000 * +digits, +digits].find((time) => from <= time && time <= until);
    if (time === undefined) return;
    this.#refuse(
      `may have ${digits} as a revision or a time. Write r${digits}, or @${time / 1000} for ${formatTime(time)}`,
    );
  }

  #lastWhere(condition: string, ...values: number[]): Point | undefined {
    return this.database.get<Point>(`SELECT * FROM _points WHERE ${condition} ORDER BY id DESC`, ...values);
  }

  #after({ id }: Point): Point | undefined {
    return this.database.get<Point>("SELECT * FROM _points WHERE id > ? ORDER BY id", id);
  }

  #refuse(problem: string): never {
    throw new ConfigurationError(`The archive ${this.database.path} ${problem}.`);
  }
}
