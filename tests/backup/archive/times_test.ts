import process from "node:process";
import { formatTime, parseTime } from "../../../src/backup/archive/times.ts";
import { Random } from "../../../src/machine/define/random.ts";
import { UsageError } from "../../../src/system/platform/errors.ts";
import { assert, assertEquals, assertThrows } from "../../assert.ts";
import { systemTest } from "../../permissions.ts";

const NOW = Date.parse("2027-02-03T12:00:00Z");
const read = (text: string) => new Date(parseTime(text, NOW)).toISOString();

const SAME_TIME = [
  "2027-02-01T08:10:00Z",
  "2027-02-01t08:10z",
  "2027-02-01 09:10+01:00",
  "2027-02-01 09:10:00.000 +0100",
  "2027-02-01 09:10:00+01",
  "2027-02-01 03:10:00-05",
  "2027-02-01T03:10-05:00",
  "2027-02-01 03:10 \u221205:00",
  "2027-02-01 13:40 UTC+5:30",
  "2027/2/1 8:10 utc",
  " 2027\u201102\u201101\u00a008:10 GMT\r\n",
  "1.2.2027, 09:10 Europe/Berlin",
  "1 Feb 2027 8:10 UTC",
  "February 1st, 2027 at 3:10\u202fAM America/New_York",
  "Feb 01 08:10:00 UTC",
  "Mon Feb  1 08:10:00 UTC 2027",
  "Mon, 01 Feb 2027 08:10:00 GMT",
  "Mon Feb 1 09:10:00 2027 +0100",
  "Mon Feb 01 2027 09:10:00 GMT+0100 (Central European Standard Time)",
  "2027-02-01 09:10:00 +0100 CET",
  "2027-02-01 08:10:00 +0000 UTC",
  "2027-02-01 08:10 (UTC)",
  "2027-02-01 09:10 (Europe/Berlin)",
  "20270201T081000Z",
  "20270201T0910+01",
  "@1801469400",
  "2 days, 3 hours and 50 minutes ago",
  "2d3h50m ago",
];

Deno.test("parseTime reads the forms that people type and that programs print", () => {
  for (const text of SAME_TIME) assertEquals(read(text), "2027-02-01T08:10:00.000Z", text);
  const others = {
    "an hour ago": "2027-02-03T11:00:00.000Z",
    "yesterday 5pm UTC": "2027-02-02T17:00:00.000Z",
    "12:30 a.m. UTC": "2027-02-03T00:30:00.000Z",
    "00:30 +13:00": "2027-02-03T11:30:00.000Z",
    "13/01/2027 08:10 UTC": "2027-01-13T08:10:00.000Z",
    "01/13/2027 08:10 UTC": "2027-01-13T08:10:00.000Z",
    "2027-02-01 08:10:00,9999Z": "2027-02-01T08:10:00.999Z",
  };
  for (const [text, time] of Object.entries(others)) assertEquals(read(text), time, text);
});

Deno.test("parseTime refuses a time with two readings, or none, and says what to write", () => {
  const refused = {
    "add the time of day": ["2027-02-01", "yesterday", "Feb 1", ""],
    "write the year first": ["01/02/2027 08:10", "1-2-2027 08:10"],
    "several zones": ["2027-02-01 08:10 CST", "Mon Feb  1 09:10:00 IST 2027", "09:10 EST", "09:10 (CET)"],
    "repeated": ["2026-10-25 02:30 Europe/Berlin"],
    "skipped": ["2026-03-29 02:30 Europe/Berlin"],
    "no such date": ["2027-02-29 08:10", "2027-13-13 08:10", "0.1.2027 08:10", "2027-01-370 09:10"],
    "no such time": ["24:00", "13:00 pm", "08:60"],
    "no time zone": ["08:10 Europe/Atlantis", "08:10Z +01:00 Europe/Oslo"],
    "has the offset": ["09:10 -09:15", "09:10+17:00"],
    "may be a range": ["09:00-09:30", "2027-01-03 09:00\u201310:00"],
    "another weekday": ["Tue 2027-02-01 09:10"],
    "instead of the weekday": ["monday 09:00"],
    "write it like": ["27-02-01 08:10", "1M ago", "3 months ago", "10 ago", "10m", "soon", "x".repeat(1e6)],
  };
  for (const [advice, texts] of Object.entries(refused)) {
    for (const text of texts) assertThrows(() => parseTime(text, NOW), UsageError, advice);
  }
});

Deno.test("parseTime returns a whole number or throws a UsageError for mutated times", () => {
  const random = new Random(1);
  for (let round = 0; round < 5000; round++) {
    const text = random.pick(SAME_TIME);
    const at = random.below(text.length);
    const mutated = text.slice(0, at) + random.pick([..."0139:-+/., TZa@", ""]) + text.slice(at + random.below(3));
    try {
      assert(Number.isSafeInteger(parseTime(mutated, NOW)), mutated);
    } catch (error) {
      assert(error instanceof UsageError, `${mutated}: ${error}`);
    }
  }
});

systemTest("a time without a zone is parsed as local time, and a formatted time parses in any zone", () => {
  const module = import.meta.resolve("../../../src/backup/archive/times.ts");
  const code = `import { formatTime, parseTime } from "${module}";
    console.log(formatTime(parseTime("2027-02-01 04:40", 0)));`;
  const { stdout } = new Deno.Command(process.execPath, { args: ["eval", code], env: { TZ: "America/St_Johns" } })
    .outputSync();
  const printed = new TextDecoder().decode(stdout).trim();
  assertEquals([printed, read(printed)], ["2027-02-01T04:40:00.000-03:30", "2027-02-01T08:10:00.000Z"]);
  assertEquals(parseTime(formatTime(NOW), 0), NOW);
});
