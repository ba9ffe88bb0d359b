// Reads times as people type or paste them. A wrong guess could restore a later point than was meant, so a time must
// state its offset from UTC. The runtime cannot supply one: it misreads `TZ`, and its rules for zones get out of date.
import { UsageError } from "../../system/platform/errors.ts";

const MINUTE_MS = 60_000;
const DAY_MS = 86_400_000;
const UNITS: readonly (readonly [RegExp, number])[] = [
  [/^s(ec(ond)?s?)?$/, 1000],
  [/^m(in(ute)?s?)?$/, MINUTE_MS],
  [/^h((ou)?rs?)?$/, 60 * MINUTE_MS],
  [/^d(ays?)?$/, DAY_MS],
  [/^w(eeks?)?$/, 7 * DAY_MS],
];
const MONTHS = "january february march april may june july august september october november december".split(" ");

const WEEKDAY = "(?:(?<weekday>mon|tue|wed|thu|fri|sat|sun)[a-z]* )?";
const YEAR = String.raw`(?<year>\d{4})`;
const MONTH = "(?<month>[a-z]{3,9})";
const DAY = String.raw`(?<day>\d\d?)`;
const CLOCK = String.raw`(?<hour>\d\d?):(?<minute>\d\d)(?::(?<second>\d\d)(?:[.,](?<fraction>\d+))?)?`;
const TIME = `${CLOCK}(?: ?(?<half>[ap])m)?`;
const ZONE = String.raw`(?: ?(?<zone>[a-z+-][\w/:+-]*))?`;
const FORMS: readonly RegExp[] = [
  // ISO 8601, most logs, and systemd
  String.raw`${WEEKDAY}${YEAR}[-/](?<month>\d\d?)[-/]${DAY}[T ]${TIME}${ZONE}`,
  // HTTP, mail, and the logs of web servers
  `${WEEKDAY}${DAY}[ /]${MONTH}[ /]${YEAR}[ :]${TIME}${ZONE}`,
  // `date`, Git, and JavaScript
  `${WEEKDAY}${MONTH} ${DAY} ${TIME}${ZONE} ${YEAR}`,
  `${WEEKDAY}${MONTH} ${DAY} ${TIME} ${YEAR}${ZONE}`,
  `${WEEKDAY}${MONTH} ${DAY}(?: ${YEAR})? ${TIME}${ZONE}`,
  `(?:today |(?<yesterday>yesterday) )?${TIME}${ZONE}`,
].map((form) => new RegExp(`^${form}$`, "i"));
const OFFSET = /^(?=.)(?:Z|UTC|GMT)?(?:([+-])(0?\d|1[0-4])(?::?(00|30|45))?)?$/i;
const EXAMPLES = "write it like 2027-02-01T08:10Z, '2027-02-01 09:10 +01:00' or '10m ago'";

type Refuse = (why: string) => never;
type Fields = Readonly<Record<string, string | undefined>>;

/** Formats a time in UTC, in a form that `parseTime` reads. */
export function formatTime(unixMs: number): string {
  return new Date(unixMs).toJSON() ?? `@${unixMs / 1000}`;
}

/** Returns Unix milliseconds. Throws a `UsageError`. */
export function parseTime(given: string, nowMs: number): number {
  const refuse: Refuse = (why) => {
    throw new UsageError(`${JSON.stringify(given)} does not name one time: ${why}`);
  };
  if (given.length > 100) refuse(EXAMPLES);
  const text = given.normalize("NFKC").trim().replace(/[\u2010-\u2015\u2212]/g, "-").replace(/,?\s+/g, " ");
  if (/^@\d+(\.\d+)?$/.test(text)) return Math.floor(1000 * Number(text.slice(1)));
  if (/ ago$/i.test(text)) return nowMs - lengthOf(text.slice(0, -"ago".length), refuse);
  if (/(^| )\d\d?:\d\d-\d/.test(text)) refuse("it may be a range, so name its start, or put a space before the offset");

  // JavaScript and Go print the zone's name after its offset.
  const withoutName = text.replace(/(?<=[+-]\d{4}) (\(.*\)|[A-Z]{3,5})$/, "");
  const fields: Fields = FORMS.map((form) => form.exec(withoutName)).find(Boolean)?.groups ?? refuse(EXAMPLES);
  const [offset, sign, hours = 0, minutes = 0] = OFFSET.exec(fields.zone ?? "") ?? [];
  const offsetMs = (sign === "-" ? -1 : 1) * (60 * +hours + +minutes) * MINUTE_MS;
  const wallMs = midnightOf(fields, nowMs + offsetMs, refuse) + timeOfDay(fields, refuse);
  if (offset !== undefined) return wallMs - offsetMs;

  // Without an offset, even today's date is unknown.
  const wall = formatTime(wallMs).replace(/(:00)?\.000Z|Z/, "");
  const shown = fields.year ? wall : `${text.slice(0, text.length - (fields.zone?.length ?? 0)).trim()} `;
  return refuse(
    `it needs an offset from UTC. Write '${shown}Z' if it is in UTC, or else '${shown}+HH:MM' or '${shown}-HH:MM' ` +
      "with the offset that its zone had at that time",
  );
}

function lengthOf(text: string, refuse: Refuse): number {
  let total = 0;
  const rest = text.replace(/(\d+(?:\.\d+)?|\ban?\b)\s*([a-z]+)/gi, (part, count: string, name: string) => {
    // A capital M often means months.
    const unitMs = name === "M" ? undefined : UNITS.find(([unit]) => unit.test(name.toLowerCase()))?.[1];
    total += (/^a/i.test(count) ? 1 : Number(count)) * (unitMs ?? 0);
    return unitMs === undefined ? part : "";
  });
  return rest !== text && /^(\s|,|and)*$/.test(rest) ? Math.ceil(total) : refuse(EXAMPLES);
}

/** Returns the start of the date as if it were in UTC. `presentMs` is the present in the same form. */
function midnightOf({ weekday = "", year, month, day, yesterday }: Fields, presentMs: number, refuse: Refuse): number {
  if (month === undefined) return (Math.floor(presentMs / DAY_MS) - (yesterday ? 1 : 0)) * DAY_MS;
  const index = /\d/.test(month) ? +month - 1 : MONTHS.findIndex((name) => name.startsWith(month.toLowerCase()));
  const date = new Date(Date.UTC(Number(year ?? new Date(presentMs).getUTCFullYear()), index, Number(day)));
  if (date.getUTCMonth() !== index) refuse(`there is no such date, so ${EXAMPLES}`);
  if (!date.toUTCString().toLowerCase().startsWith(weekday.toLowerCase())) refuse("that date is on another weekday");
  return date.getTime();
}

function timeOfDay({ hour = "", minute = "", second = "0", fraction = "", half }: Fields, refuse: Refuse): number {
  if (+hour > (half ? 12 : 23) || +minute > 59 || +second > 59) refuse("there is no such time of day");
  const hours = half ? +hour % 12 + (/p/i.test(half) ? 12 : 0) : +hour;
  return (60 * hours + +minute) * MINUTE_MS + 1000 * +second + +fraction.padEnd(3, "0").slice(0, 3);
}
