import process from "node:process";
import { withStubbedGlobals, withWatchedGlobals } from "../../../src/server/user_code/stubbed_globals.ts";
import { BaseOutbox } from "../../../src/paxos/chain/outbox.ts";
import { readLoadMessage } from "../../../src/server/user_code/load_messages.ts";
import {
  describeUserError,
  importUserFile,
  loadError,
  withoutRealTime,
} from "../../../src/server/user_code/user_file.ts";
import { Random } from "../../../src/machine/define/random.ts";
import { Outbox } from "../../../src/node/outbox.ts";
import { ConfigurationError } from "../../../src/system/platform/errors.ts";
import { assert, assertEquals, assertRejects, assertStringIncludes, assertThrows } from "../../assert.ts";
import { systemTest } from "../../permissions.ts";
import { withFiles } from "../../cli/user_files.ts";

/** The executable's message for an unexpected token, as recorded, with other values. */
function unexpectedToken(path: string, offset: number, escapedText: string): string {
  return `JsErrorBox { inner: ParseDiagnostic(ParseDiagnosticInner { specifier: Url { scheme: "file", cannot_be_a_base: false, username: "", password: None, host: None, port: None, path: "${path}", query: None, fragment: None }, range: SourceRange { start: SourcePos(${offset}), end: SourcePos(${
    offset + 1
  }) }, kind: Unexpected { got: "=", expected: "an identifier, void, yield, null, await, break, a string literal, a numeric literal, true, false, \`, -, import, this, typeof, {, [, (" }, source: SourceTextInfo { start_pos: StartSourcePos(0), text: "${escapedText}" } }) }`;
}

const RECORDED = {
  token: unexpectedToken("/w/a.ts", 28, String.raw`// é\nconst a = 1;\nconst x: = 3\n`),
  end: String
    .raw`JsErrorBox { inner: FoldProgram(ParseDiagnostics(ParseDiagnosticsError([ParseDiagnostic(ParseDiagnosticInner { specifier: Url { scheme: "file", cannot_be_a_base: false, username: "", password: None, host: None, port: None, path: "/w/b.ts", query: None, fragment: None }, range: SourceRange { start: SourcePos(27), end: SourcePos(27) }, kind: Expected("}", "<eof>"), source: SourceTextInfo { start_pos: StartSourcePos(0), text: "const a = 1;\nfunction f() {\n" } })]))) }`,
  jsr: "Module not found: jsr:@std/assert@1.0.19",
  npm: "Could not find constraint 'is-number@7' in the list of packages.",
  bare: 'Import "tiny" not a dependency and not in import map from "file:///w/m.ts"',
  env:
    'Requires env access to "LIMIT", specify the required permissions during compilation using `deno compile --allow-env`',
};

Deno.test("the executable's syntax errors become a reason, a file and a line", () => {
  assertEquals(readLoadMessage(RECORDED.token), {
    reason: "syntax error: Unexpected token `=`",
    place: { file: "/w/a.ts", line: 3 },
  });
  assertEquals(readLoadMessage(RECORDED.end), {
    reason: "syntax error: Expected '}', got the end of the file",
    place: { file: "/w/b.ts", line: 2 },
  });
});

Deno.test("the executable's byte offset gives the right line in any text, with CRLF or a byte order mark", () => {
  const random = new Random(1);
  // Each piece as it is in the file, and as Rust's Debug format shows it.
  const pieces = [["é", "é"], ["😀", "😀"], ["\u0301", "\\u{301}"], ['"', '\\"'], ["\\n", "\\\\n"], ["\t", "\\t"]];
  for (let round = 0; round < 200; round++) {
    const parts = random.chance(0.3) ? [["\ufeff", "\\u{feff}"]] : [];
    const newline = random.pick([["\n", "\\n"], ["\r\n", "\\r\\n"]]);
    const line = 1 + random.below(6);
    for (let before = 1; before < line; before++) {
      parts.push(...Array.from({ length: random.below(9) }, () => random.pick(pieces)), newline);
    }
    const offset = new TextEncoder().encode(parts.map(([text]) => text).join("")).length;
    const text = `${parts.map(([, escaped]) => escaped).join("")}=\\n\\nx\\n`;
    const { place } = readLoadMessage(unexpectedToken("/w/caf%C3%A9%20x.ts", offset, text));
    assertEquals(place, { file: "/w/café x.ts", line }, text);
  }
});

Deno.test("a truncated or damaged message of the executable still gives a reason", () => {
  const random = new Random(2);
  const noise = ["", '"', "\\", "\\u{ffffff}", "%", "%ff", "\n", "(", "9".repeat(30), " at file://x:1:1"];
  for (let round = 0; round < 2000; round++) {
    const whole = random.pick(Object.values(RECORDED));
    const at = 1 + random.below(whole.length);
    const message = whole.slice(0, at) + random.pick(noise) + whole.slice(at + random.pick([0, 1, 9, 999]));
    const { reason, place } = readLoadMessage(message, true);
    assert(reason !== "" && (place === null || place.line >= 1), message);
    if (message.includes("ParseDiagnosticInner {")) assert(/^syntax error/.test(reason) && reason.length < 250, reason);
  }
});

Deno.test("the executable says what works instead of a package or an environment variable", () => {
  for (const message of [RECORDED.jsr, RECORDED.npm]) {
    assert(/cannot download .* `deno bundle`/.test(readLoadMessage(message, true).reason), message);
  }
  assert(readLoadMessage(RECORDED.bare, true).reason.includes("must be installed"));
  assert(/variable LIMIT\. Import .* JSON file/.test(readLoadMessage(RECORDED.env, true).reason));
});

systemTest("an installed paxos says what works instead of import() or a package's environment variable", () => {
  assert(readLoadMessage(RECORDED.bare, false).reason.includes("an import statement, not import()"));
  for (const message of [RECORDED.env, "Requires env access, run again with the --allow-env flag"]) {
    assert(/^paxos cannot read .* If a package .* deno run -A/.test(readLoadMessage(message, false).reason), message);
  }
});

systemTest("an import that the executable lacks is traced to its line, also in an imported file", async () => {
  const parts = '// Not from "tiny".\nimport "@std/assert";\nimport n from "npm:is-number@7";\nimport t from "tiny";\n';
  await withFiles({ "m.ts": 'import "./parts.ts";\n', "parts.ts": parts }, (dir) => {
    for (const [index, message] of [RECORDED.jsr, RECORDED.npm, RECORDED.bare].entries()) {
      const { message: plain } = loadError(new TypeError(message), `${dir}/m.ts`);
      assert(plain.startsWith(`${dir}/parts.ts:${index + 2}: cannot import`), plain);
    }
  });
});

const LOAD_MISTAKES: readonly (readonly [source: string, reason: string])[] = [
  ["const limit: = 3;", "syntax error: Unexpected token `=`"],
  ["let a; let a;", "already been declared"],
  ['import "./absent.ts";', "absent.ts: no such file"],
  ['import { absent } from "./empty.ts"; absent();', "does not provide an export named 'absent'"],
  ['import data from "./bad.json" with { type: "json" }; data;', "JSON"],
  ['throw new Error("no\\nlimit");', "no limit"],
  ['throw "no limit";', "no limit"],
];

systemTest(
  "a file that cannot be loaded is reported with the line and its text, directly or as an import",
  async () => {
    for (const [source, reason] of LOAD_MISTAKES) {
      for (const entry of ["wrong.ts", "outer.ts"]) {
        const files = {
          "wrong.ts": `\ufeff// A café's stock.\r\ninterface Stock {}\r\n  ${source}\r\n`,
          "outer.ts": 'import "./wrong.ts";',
          "empty.ts": "export {};",
          "bad.json": "{a",
        };
        await withFiles(files, async (dir) => {
          const { message } = await assertRejects(() => importUserFile(`${dir}/${entry}`), ConfigurationError);
          const [first = "", ...rest] = message.split("\n");
          assert(first.startsWith(`${dir}/wrong.ts:3: `) && first.includes(reason), message);
          assertEquals(rest, [`  3 | ${source}`]);
        });
      }
    }
  },
);

systemTest("a missing file and a directory are named as such", async () => {
  await withFiles({}, async (dir) => {
    await assertRejects(() => importUserFile(`${dir}/no.ts`), ConfigurationError, "no.ts: no such file");
    await assertRejects(() => importUserFile(dir), ConfigurationError, "this is a directory");
  });
});

systemTest("a later error is traced to the innermost line of the user's files", async () => {
  const files = {
    "m.ts": `import { helper } from "./helper.ts";
export const direct = () => helper();
export const ours = (out) => out.setTimer("retry", NaN);
export const endless = () => endless() + 1;
export const text = () => { throw 7; };`,
    "helper.ts": 'export const helper = () =>\n  JSON.parse("");',
  };
  await withFiles(files, async (dir) => {
    const path = `${dir}/m.ts`;
    const module = await importUserFile(path) as Record<string, (out: BaseOutbox) => void>;
    const thrownBy = (name: string) => {
      try {
        module[name]!(new BaseOutbox("A"));
      } catch (error) {
        return error;
      }
    };
    const described = (error: unknown) => describeUserError(error, path).replace(`${dir}/`, "");
    assertEquals(described(thrownBy("direct")), "helper.ts:2: Unexpected end of JSON input");
    assertEquals(
      described(new Error("node A failed", { cause: thrownBy("ours") })),
      'm.ts:3: node A failed: the timer "retry" needs its delay as a number of milliseconds, but got NaN',
    );
    assertStringIncludes(described(thrownBy("endless")), "m.ts:4: Maximum call stack size exceeded");
    assertEquals(described(thrownBy("text")), "m.ts: 7 was thrown instead of an Error");
  });
});

Deno.test("withoutRealTime forbids timers, on request also clocks and random numbers, and then restores them", () => {
  const real = [setTimeout, Date, Math.random];
  assertThrows(() => withoutRealTime(() => setInterval(() => {})), Error, "this.out.setTimer(name, delayMs)");
  assert(withoutRealTime(() => Date.now()) > 0);
  const strictly = (run: () => unknown) => withoutRealTime(run, { clocksAndRandom: true });
  for (const clock of [() => Date.now(), () => new Date(), () => performance.now()]) {
    assertThrows(() => strictly(clock), Error, "this.env.now()");
  }
  assertThrows(() => strictly(() => Math.random()), Error, "this.env.random()");
  assertEquals(strictly(() => new Date(5).getTime()), 5);
  assertEquals([setTimeout, Date, Math.random], real);
});

Deno.test("every global clock's use is reported, and it is fake when stubbed but real when only watched", () => {
  const formatter = new Intl.DateTimeFormat("en", { dateStyle: "short", timeStyle: "long" });
  // The runtime's own list, so that a new function of Temporal.Now fails this test.
  const ofTemporal = Object.getOwnPropertyNames(Temporal.Now) as (keyof typeof Temporal.Now)[];
  const clocks: (() => unknown)[] = [
    ...ofTemporal.map((name) => () => Temporal.Now[name]()),
    () => Temporal.Now.plainTimeISO("UTC"),
    () => formatter.format(),
    () => formatter.formatToParts(),
    () => process.hrtime(),
    () => String(process.hrtime.bigint()),
    () => process.uptime(),
    () => performance.now(),
    () => new Date(),
  ];
  for (const clock of clocks) {
    const uses: string[] = [];
    const onUse = (what: string) => uses.push(what);
    const stubbed = [0, 1].map((node) => JSON.stringify(withStubbedGlobals(node, onUse, clock)));
    assert(stubbed[0] !== stubbed[1], `${clock}`);
    assertEquals(uses.splice(0).length, 2, `${clock}`);
    clock();
    assertEquals(uses, []);
    withWatchedGlobals(onUse, clock);
    assert(uses.length > 0, `${clock}`);
  }
  const yearIn = (zone: string) => Temporal.Now.zonedDateTimeISO(zone).year;
  assert(withWatchedGlobals(() => {}, () => yearIn("UTC")) > withStubbedGlobals(0, () => {}, () => yearIn("UTC")));
  const withDate = () => [formatter.format(0), formatter.formatToParts(0)];
  assertEquals(withoutRealTime(withDate, { clocksAndRandom: true }), withDate());
});

Deno.test("an invalid delay throws in the standalone chain, and is reported once by a server's node", () => {
  for (const delayMs of [NaN, undefined, null, "5"] as number[]) {
    assertThrows(() => new BaseOutbox("A").setTimer("t", delayMs), Error, "number of milliseconds");
    const out = new Outbox("A");
    out.setTimer("t", delayMs);
    out.setTimer("t", delayMs);
    assertEquals(out.take().map(({ kind }) => kind), ["trouble", "set_timer", "set_timer"]);
  }
  for (const out of [new BaseOutbox("A"), new Outbox("A")]) {
    for (const delayMs of [-1, 0, Infinity]) out.setTimer("t", delayMs);
    assertEquals(out.take().map(({ kind }) => kind), ["set_timer", "set_timer", "set_timer"]);
  }
});
