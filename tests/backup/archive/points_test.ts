import { readArchive } from "../../../src/backup/archive/database.ts";
import { delaysOf } from "../../../src/backup/archive/inspection.ts";
import { Random } from "../../../src/machine/define/random.ts";
import { ConfigurationError } from "../../../src/system/platform/errors.ts";
import { assert, assertEquals, assertMatch, assertThrows } from "../../assert.ts";
import { systemTest } from "../../permissions.ts";
import { itemsOf, SampleArchive, START, type Values } from "./sample.ts";

const TEXTS = ["", "a", "a\0", "a\0b", "\ud800", "\udc00", "\ufffd", '"a"', "7", "\u{1f600}", "\uffff", "it's"];
const KEYS = [...TEXTS, ...["#a7", "7", "a!", '["a"]', "#", "#zx", "%00", "\ud800"].map((id) => `_machine/c/${id}`)];
const secondsIn = (seconds: number) => `@${START / 1000 + seconds}`;

systemTest("each restore point has the values of its time, despite gaps, new clusters, restarts and pruning", () => {
  for (let seed = 1; seed <= 4; seed++) {
    const random = new Random(seed);
    using archive = new SampleArchive();
    const valueOf = () => random.pick([null, random.pick(TEXTS), { value: "/w==", binary: true as const, flags: "7" }]);
    const changes = (): Values => Object.fromEntries([0, 1, 2].map(() => [random.pick(KEYS), valueOf()]));
    const states: { at: string; time: number; values: Values; isFinal?: true }[] = [];
    let values: Values = {};
    let cluster = 0;
    let period = 0;
    let cutoffMs = 0;
    const record = (change: Values, ahead = 0) => {
      values = { ...values, ...change };
      states.push({ at: `${archive.revision + 10 * ahead}/${period}`, time: archive.time + 1000 * ahead, values });
    };
    for (let step = 0; step < 30; step++) {
      if (step === 0 || random.chance(0.2)) {
        if (step > 0 && random.chance(0.5)) [states.at(-1)!.isFinal, archive.revision] = [true, 0 * cluster++];
        period++;
        record(changes(), 1);
        archive.list(values, `c${cluster}`);
      } else {
        const transactions = [changes(), changes()];
        transactions.forEach((change, index) => record(change, index + 1));
        archive.write(...transactions);
      }
      if (random.chance(0.15)) archive.prune(cutoffMs = archive.time - 8000);
      if (random.chance(0.9)) continue;
      archive.writer[Symbol.dispose]();
      archive.writer = archive.open();
    }
    assert(cutoffMs > 0 && cluster > 0);
    for (const [index, { at, time, values, isFinal }] of states.entries()) {
      if (time < cutoffMs && !isFinal) continue;
      const read = (point: string) => assertEquals(archive.read(point), itemsOf(values), `seed ${seed} at ${point}`);
      read(at);
      read(`@${time / 1000}`);
      const later = `@${(time + 999) / 1000}`;
      if (states[index + 1]?.at.split("/")[1] === at.split("/")[1]) read(later);
      else assertThrows(() => archive.read(later), ConfigurationError, "lacks the exact state");
    }
  }
});

systemTest("pruning leaves no trace of a deleted key in the file, and keeps an old value that is current", () => {
  using archive = new SampleArchive();
  archive.list({ "_machine/users/ann@example.com": '"born 1970"', old: "kept", often: "1" });
  archive.write({ "_machine/users/ann@example.com": null, often: "2" });
  archive.write({ often: "3" });
  archive.prune(archive.time - 1001);
  assertEquals(archive.query("SELECT count(*) FROM _versions"), [[6]]);
  archive.prune(archive.time - 1000);
  assertEquals(archive.query("SELECT value FROM _versions ORDER BY position"), [["kept"], ["2"], ["3"]]);
  assertThrows(() => archive.read(10), ConfigurationError, "from 20 to 30");
  archive.writer[Symbol.dispose]();
  assertEquals(/ann@|born/.test(new TextDecoder().decode(Deno.readFileSync(archive.path))), false);
});

systemTest("a time in a gap, among late versions or outside the archive is refused with the nearest points", () => {
  using archive = new SampleArchive();
  assertThrows(() => archive.read(), ConfigurationError, "no point yet");
  archive.list({ k: "listed" });
  archive.isLate = true;
  archive.write({ k: "late" });
  [archive.time, archive.isLate] = [archive.time + 60_000, false];
  archive.write({ k: "exact" });
  [archive.time, archive.revision] = [archive.time + 60_000, 1000];
  archive.list({ k: "after the gap" });
  const expected = { 1: "listed", 2: "late", 62.999: "late", 63: "exact", 124: "after the gap" };
  for (const [seconds, value] of Object.entries(expected)) {
    assertEquals([archive.read(secondsIn(+seconds))[0]!.value, archive.warnings.length], [value, 1]);
  }
  const nearest = {
    0: /begins later.*: --at 10\/1 \([^)]*\)\.$/,
    1.5: /from release 0\.9.*: --at 10\/1 .*, or --at 20\/1 /,
    90: /has a gap.*: --at 30\/1 .*, or --at 1010\/2 /,
    124.001: /ends earlier.*: --at 1010\/2 /,
  };
  for (const [seconds, error] of Object.entries(nearest)) {
    assertMatch(assertThrows(() => archive.read(secondsIn(+seconds)), ConfigurationError).message, error);
  }
  assertEquals(archive.read("latest")[0]!.value, "after the gap");
  assertEquals(readArchive(archive.path, delaysOf).map(({ from, to }) => [from - START, to - START]), [[1000, 2000]]);
  const refused = {
    "@99999999999999999999": "in the future",
    "500": "lacks revision 500. Name a time, or a revision from 10 to 30, or 1010 to 1010",
    "1011": "lacks revision",
    "20260201": "as a revision or a time",
    [START]: "as a revision or a time",
    [START / 1000]: "as a revision or a time",
  };
  for (const [at, error] of Object.entries(refused)) assertThrows(() => archive.read(at), ConfigurationError, error);
});

systemTest("an archive of several clusters requires --at, with a period number if the revision is ambiguous", () => {
  using archive = new SampleArchive();
  archive.list({ k: "old" });
  archive.revision = 0;
  archive.list({}, "two");
  assertThrows(() => archive.read(), ConfigurationError, "--at 10/1 for the one that ended");
  assertThrows(() => archive.read(10), ConfigurationError, "from several clusters");
  assertEquals([archive.read("10/1"), archive.read("latest")], [itemsOf({ k: "old" }), []]);
});

systemTest("a time during a state machine's restore selects the last restore point before it", () => {
  using archive = new SampleArchive();
  const header = '{"name":"shop","version":1}';
  const before = { "_machine/": header, "_machine/c/a": "2" };
  archive.list({ ...before, "_machine/c/a": "1" });
  archive.write(before, { "_machine/": "comparing 0123abcd 1" }, { "_machine/": "restoring 0123abcd 1" });
  archive.list({ "_machine/": "restoring 0123abcd 1", "_machine/c/b": "3" });
  archive.write({ "_machine/": header });
  for (const revision of [30, 40, 50]) {
    assertEquals(archive.read(revision), itemsOf(before));
    assertMatch(archive.warnings.join("\n"), /a restore was under way.*\nusing revision 20 /);
  }
  assertEquals(archive.read(60), itemsOf({ "_machine/": header, "_machine/c/b": "3" }));
  archive.list({ "_machine/": "restoring 0123abcd 0" }, "two");
  assertThrows(() => archive.read("latest"), ConfigurationError, "no point of that cluster from before that restore");
});
