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
  "1 Feb 2027 8:10 UTC",
  "February 1, 2027, 3:10\u202fAM -05:00",
  "01/Feb/2027:09:10:00 +0100",
  "Mon 2027-02-01 08:10:00 UTC",
  "Mon Feb  1 11:10:00 AM +03 2027",
  "Feb 01 08:10:00 UTC",
  "Mon Feb  1 08:10:00 UTC 2027",
  "Mon, 01 Feb 2027 08:10:00 GMT",
  "Mon Feb 1 09:10:00 2027 +0100",
  "Mon Feb 01 2027 09:10:00 GMT+0100 (Central European Standard Time)",
  "2027-02-01 09:10:00 +0100 CET",
  "2027-02-01 08:10:00 +0000 UTC",
  "@1801469400",
  "2 days, 3 hours and 50 minutes ago",
  "2d3h50m ago",
];

Deno.test("parseTime reads the forms that people type and that programs print", () => {
  for (const text of SAME_TIME) assertEquals(read(text), "2027-02-01T08:10:00.000Z", text);
  const others = {
    "an hour ago": "2027-02-03T11:00:00.000Z",
    "yesterday 5:00 pm UTC": "2027-02-02T17:00:00.000Z",
    "12:30 am UTC": "2027-02-03T00:30:00.000Z",
    "00:30 +13:00": "2027-02-03T11:30:00.000Z",
    "2027-02-01 08:10:00,9999Z": "2027-02-01T08:10:00.999Z",
  };
  for (const [text, time] of Object.entries(others)) assertEquals(read(text), time, text);
});

Deno.test("parseTime refuses a time with two readings, or none, and says what to write", () => {
  const refused = {
    "it needs an offset": [
      ...["2027-02-01 09:10", "2027-02-01T09:10:00", "Feb 1 9:10 am", "09:10", "yesterday 17:00"],
      ...["2027-02-01 08:10 CST", "Mon Feb  1 09:10:00 IST 2027", "2027-02-01 09:10 Europe/Berlin"],
      ...["09:10 -09:15", "09:10+17:00", "09:10 Etc/GMT+1", "09:10 +"],
    ],
    "no such date": ["2027-02-29 08:10Z", "2027-13-13 08:10Z", "2027-01-00 08:10Z", "1 Foo 2027 08:10Z"],
    "no such time": ["24:00Z", "13:00 pm UTC", "08:60Z"],
    "may be a range": ["09:00-09:30", "2027-01-03 09:00\u201310:00"],
    "another weekday": ["Tue 2027-02-01 09:10Z"],
    "write it like": [
      ...["2027-02-01", "yesterday", "", "01/02/2027 08:10Z", "27-02-01 08:10Z", "monday 09:00Z", "08:10Z +01:00"],
      ...["1M ago", "3 months ago", "10 ago", "10m", "soon", "x".repeat(1e6)],
    ],
  };
  for (const [advice, texts] of Object.entries(refused)) {
    for (const text of texts) assertThrows(() => parseTime(text, NOW), UsageError, advice);
  }
});

Deno.test("the error for a time without an offset shows forms that are read once the offset is filled in", () => {
  for (const text of ["2027-02-03 09:10", "Wed Feb 3 09:10:00 CET 2027", "today 9:10 am", "09:10 Europe/Oslo"]) {
    const { message } = assertThrows(() => parseTime(text, NOW), UsageError);
    const times = [...message.matchAll(/'(.+?)'/g)].map(([, form]) => read(form!.replace("HH:MM", "01:00")));
    assertEquals(times, ["09", "08", "10"].map((hour) => `2027-02-03T${hour}:10:00.000Z`), message);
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

systemTest("times are parsed and formatted alike in any zone of the host", () => {
  const module = import.meta.resolve("../../../src/backup/archive/times.ts");
  const code = `import { formatTime, parseTime } from "${module}";
    console.log(formatTime(parseTime("yesterday 23:40 -01:00", ${NOW})));`;
  const { stdout } = new Deno.Command(process.execPath, { args: ["eval", code], env: { TZ: "America/St_Johns" } })
    .outputSync();
  const printed = new TextDecoder().decode(stdout).trim();
  assertEquals(printed, "2027-02-03T00:40:00.000Z");
  assertEquals(parseTime(formatTime(NOW), 0), NOW);
});
