// Reads times as people type or paste them. A wrong guess could restore a later point than was meant, so anything that
// has two readings is refused.
import { ignoreErrors, UsageError } from "../../system/platform/errors.ts";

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
const WEEKDAY = /\b(mon|tues?|wed(nes)?|thu(rs?)?|fri|sat(ur)?|sun)(day)?\b/i;
const CLOCK =
  /(?:\b|(?<=\d)T)(\d\d?)(?=:\d\d| ?[ap]\.?m\b)(?::(\d\d)(?::(\d\d)(?:[.,](\d+))?)?)?(?: ?([ap])\.?m\b\.?)?(Z\b|[+-][\d:]+)?/i;
const OFFSET = /^(?:Z|UTC|GMT)?(?:([+-])([01]?\d)(?::?([0-5]\d))?)?$/i;
const FORMS = "write it like '2027-02-01 09:10', 2027-02-01T08:10:00Z, 'yesterday 17:00' or '10m ago'";

type Refuse = (why: string) => never;
/** Returns how far a time zone is ahead of UTC at a moment, in milliseconds. */
type Zone = (unixMs: number) => number;

const localZone: Zone = (unixMs) => -new Date(unixMs).getTimezoneOffset() * MINUTE_MS;

/** Formats a time in this host's time zone, in a form that `parseTime` reads. */
export function formatTime(unixMs: number): string {
  const offset = localZone(unixMs);
  if (Number.isNaN(offset)) return `@${unixMs / 1000}`;
  const zone = offset === 0 ? "Z" : (offset < 0 ? "-" : "+") + new Date(Math.abs(offset)).toISOString().slice(11, 16);
  return new Date(unixMs + offset).toISOString().replace("Z", zone);
}

/** Returns Unix milliseconds. Without a zone, the time is this host's. Throws a `UsageError`. */
export function parseTime(given: string, nowMs: number): number {
  const refuse: Refuse = (why) => {
    throw new UsageError(`${JSON.stringify(given)} does not name one time: ${why}`);
  };
  const text = given.normalize("NFKC").trim().replace(/[\u2010-\u2015\u2212]/g, "-");
  if (text.length > 100) refuse(FORMS);
  if (/^@\d+(\.\d+)?$/.test(text)) return Math.floor(1000 * Number(text.slice(1)));
  if (/\sago$/i.test(text)) return nowMs - lengthOf(text.slice(0, -"ago".length), refuse);

  const compact = /^(\d{4})(\d\d)(\d\d)T(\d\d)(\d\d)(\d\d)?(?=Z|[+-]|$)/;
  if (compact.test(text)) return parseTime(text.replace(compact, "$1-$2-$3 $4:$5:$6").replace(/:(?=\D|$)/, ""), nowMs);

  const [clock = "", hour, minute = "0", second, fraction = "", half, attached] = CLOCK.exec(text) ?? [];
  if (attached?.startsWith("-") && second === undefined && !clock.startsWith("T")) {
    refuse(`it may be a range, so name its start, or write the zone as UTC${attached}`);
  }
  // JavaScript prints an offset, and then the zone's name in parentheses.
  const rest = text.replace(/(?<=GMT[+-]\d{4}) \(.*\)$/, "").replace(clock, clock && " ");
  const words = rest.replace(WEEKDAY, "").split(/[\s,()]+/)
    .filter((word) => !/^(at)?$/i.test(word));
  const isZone = (word: string): boolean => OFFSET.test(word) || /^[a-z]+\/[\w/+-]+$/i.test(word);
  const zones = [...attached ? [attached] : [], ...words.filter(isZone)];
  // Go prints an offset, and then its abbreviation.
  if (zones.length > 0 && /^[A-Z]{3,5}$/.test(words.at(-1) ?? "") && words.some((word) => /^[+-]\d{4}$/.test(word))) {
    if (isZone(words.pop()!)) zones.pop();
  }
  const zone = zones.length === 0 ? localZone : zoneOf(zones.join(""), refuse);
  const dateWords = words.filter((word) => !isZone(word));
  if (dateWords.length === 0 && WEEKDAY.test(rest)) refuse("write the date instead of the weekday");
  const day = dayOf(dateWords, nowMs + zone(nowMs), refuse);
  const weekday = WEEKDAY.exec(rest)?.[1]?.slice(0, 3).toLowerCase() ?? "";
  if (!new Date(day).toUTCString().toLowerCase().startsWith(weekday)) refuse("that date is on another weekday");
  if (hour === undefined) refuse(`add the time of day, as in '${text || "today"} 09:10'`);
  if (+hour > (half ? 12 : 23) || +minute > 59 || +(second ?? 0) > 59) refuse("there is no such time of day");
  const hours = half ? +hour % 12 + (/p/i.test(half) ? 12 : 0) : +hour;
  const wall = day + (60 * hours + +minute) * MINUTE_MS + 1000 * +(second ?? 0) + +fraction.padEnd(3, "0").slice(0, 3);
  const readings = [...new Set([zone(wall - DAY_MS), zone(wall + DAY_MS)])]
    .map((offset) => wall - offset).filter((time) => time + zone(time) === wall);
  if (readings.length === 1) return readings[0]!;
  return refuse(
    `a change of the clocks ${readings.length ? "repeated" : "skipped"} it, so add an offset, as in +01:00`,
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
  return rest !== text && /^(\s|,|and)*$/.test(rest) ? Math.ceil(total) : refuse(FORMS);
}

function zoneOf(name: string, refuse: Refuse): Zone {
  const [isOffset, sign, hours = 0, minutes = 0] = OFFSET.exec(name) ?? [];
  if (+hours > 14 || ![0, 30, 45].includes(+minutes)) refuse(`no time zone has the offset ${name}`);
  if (isOffset) return () => (sign === "-" ? -1 : 1) * (60 * +hours + +minutes) * MINUTE_MS;
  const format = ignoreErrors(() => new Intl.DateTimeFormat("en-US", { timeZone: name, timeZoneName: "longOffset" })) ??
    refuse(`there is no time zone ${name}`);
  return (unixMs) => {
    const offset = format.formatToParts(unixMs).find(({ type }) => type === "timeZoneName")!.value;
    return OFFSET.test(offset) ? zoneOf(offset, refuse)(unixMs) : NaN;
  };
}

/** Returns the midnight of a date as if it were in UTC. `wallMs` is the present in the same form. */
function dayOf(words: readonly string[], wallMs: number, refuse: Refuse): number {
  const text = words.join(" ").toLowerCase();
  const today = Math.floor(wallMs / DAY_MS) * DAY_MS;
  if (/^(today|yesterday|)$/.test(text)) return text === "yesterday" ? today - DAY_MS : today;
  const parts = text.replace(/(?<=\d)(st|nd|rd|th)\b/, "").split(/[\s./-]+/).filter((part) => part !== "");
  const monthOf = (part: string): number => MONTHS.findIndex((name) => part.length > 2 && name.startsWith(part)) + 1;
  const named = parts.find(monthOf);
  const others = parts.filter((part) => part !== named);
  if (others.some((part) => /\D/.test(part))) {
    const zone = others.some((part) => /^\d/.test(part)) || others.length === 1 ? words.find(isAbbreviation) : "";
    refuse(zone ? `several zones may be called ${zone}, so write an offset such as +01:00, or Europe/Berlin` : FORMS);
  }
  const year = others.find((part) => part.length === 4) ?? (named && String(new Date(wallMs).getUTCFullYear()));
  const numbers = others.filter((part) => part !== year).map(Number);
  if (named) numbers.unshift(monthOf(named));
  if (!year || numbers.length !== 2) refuse(FORMS);
  let [month, day] = numbers as [number, number];
  if (!named && others[0] !== year) {
    // Wherever dates have dots, the day comes first.
    if (text.includes(".") || month > 12) [month, day] = [day, month];
    else if (day <= 12 && day !== month) refuse("the day and the month could be swapped, so write the year first");
  }
  const date = new Date(Date.UTC(+year, month - 1, day));
  return date.getUTCMonth() === month - 1 && date.getUTCDate() === day
    ? date.getTime()
    : refuse("there is no such date");
}

function isAbbreviation(word: string): boolean {
  return /^[A-Z]{1,4}[TDK]$/.test(word);
}
