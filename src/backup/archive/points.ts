// Finds the point of an archive for a time or a revision. It never picks a later one than was asked for.
import { parseClosedHeader } from "../../machine/deploys/layout.ts";
import { MACHINE_PREFIX } from "../../machine/machine_keys.ts";
import { ConfigurationError } from "../../system/platform/errors.ts";
import type { Database } from "./database.ts";
import { FIND_NAME, nameOf, type Period, type Point } from "./format.ts";
import { formatTime, parseTime } from "./times.ts";

/** An archive that is complete up to this long ago counts as following live. */
export const LIVE_MS = 6000;
const MAX_CHOICES = 5;
const DAY_MS = 86_400_000;
const REVISION = /^(r|revision\s*)?(\d+)(?:\/(\d+))?$/i;

export interface PeriodSpan extends Period {
  readonly id: number;
  readonly first: Point;
  readonly last: Point;
}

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

  constructor(private readonly database: Database, private readonly warn: (text: string) => void) {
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

  /** A machine's items are a mixture of two states while a restore has closed it, so this goes back before that. */
  #beforeRestore(point: Point): Point {
    const { database } = this;
    const header = database.get<{ id: number }>(FIND_NAME, ...nameOf(MACHINE_PREFIX));
    let closedAt: { position: number; revision: number } | undefined;
    const sql = "SELECT position, revision, value FROM _log WHERE name = ? AND position <= ? ORDER BY position DESC";
    type Row = { position: number; revision: number; value: string };
    for (const row of header ? database.iterate<Row>(sql, header.id, point.position) : []) {
      if (parseClosedHeader(row.value) === null) break;
      closedAt = row;
    }
    if (closedAt === undefined) return point;
    this.warn(`warning: a restore was under way at ${describePoint(point)}, so the point before it is used`);
    const before = this.#lastWhere("position < ? AND id < ?", closedAt.position, point.id + 1);
    const clusterOf = ({ period }: Point) => this.periods.find(({ id }) => id === period)!.cluster_id;
    if (before === undefined || clusterOf(before) !== clusterOf(point)) {
      this.#refuse("has no point of that cluster from before that restore. Name another point with --at");
    }
    return this.#extended(before, "revision", closedAt.revision - 1);
  }

  #latest(nowMs: number): Point {
    const { last } = this.periods.at(-1)!;
    if (nowMs - last.complete_at > LIVE_MS) {
      this.warn(`warning: the archive ends at ${formatTime(endOf(last))}, and lacks any later change`);
    }
    return last;
  }

  #atTime(time: number, nowMs: number): Point {
    // This is usually a mistake about the time zone, and would select the latest point.
    if (time > Math.max(nowMs, endOf(this.periods.at(-1)!.last)) + LIVE_MS) {
      this.#refuse(`cannot have ${formatTime(time)}, which is in the future. Check the time zone, or use --at latest`);
    }
    // A follower may have started with a wrong clock. So this takes the first point that reaches the time, and not the
    // last one before it, and ignores times that are still in the future.
    const future = Math.max(nowMs, time, endOf(this.periods.at(-1)!.last)) + LIVE_MS;
    const sql = "SELECT * FROM _points WHERE max(time, complete_at) BETWEEN ? AND ? ORDER BY id";
    const reaching = this.database.get<Point>(sql, time + 1, future);
    const last = this.#lastWhere("time <= ?", time) ??
      this.#refuse(`begins after ${formatTime(time)}, at ${describePoint(this.periods[0]!.first)}. Name a later point`);
    if (reaching === undefined && this.#after(last) === undefined) return this.#latest(time);
    // Of the points up to there, those that were stamped after a jump back have times that are too early.
    const point = this.database.get<Point>(
      "SELECT * FROM _points WHERE id <= ? AND time <= ? ORDER BY time DESC, id DESC LIMIT 1",
      ...[reaching?.id ?? last.id, time],
    ) ?? this.#refuse(`has a clock's jump before ${describePoint(last)}, so the time is unsure. Name a revision`);
    if (last.id > point.id) {
      this.warn(`warning: a clock has jumped, so this time may also mean ${describePoint(last)}, which came later`);
    }
    const next = this.#after(point);
    if (next === undefined || time <= point.complete_at || next.time < point.time) return point;
    const span = `between ${formatTime(point.complete_at)} and ${formatTime(next.time)}`;
    if (next.period !== point.period) {
      this.warn(`warning: the archive has a gap ${span}, so the point before that is used`);
    } else if (next.time - point.complete_at > LIVE_MS) {
      this.warn(
        `warning: the archive fell behind ${span}, and does not know when those changes were made. ` +
          "To include some of them, name a revision",
      );
    }
    return this.#extended(point, "time", time);
  }

  #atRevision(revision: number, period: string | undefined): Point {
    const found = this.periods.filter(({ id, first, last }) =>
      first.revision <= revision && revision <= last.last_revision && id === Number(period ?? id)
    );
    if (found.length > 1) {
      const choices = found.map(({ id, first }) => `${revision}/${id} for the period from ${formatTime(first.time)}`);
      this.#refuse(`has revision ${revision} from several clusters. Use --at ${choices.join(", or ")}`);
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
