// `paxos sim --from` with deploys that break production.
import { fromFileUrl } from "@std/path";
import type { Terminal } from "../../src/cli/shared/terminal.ts";
import { reportDryRun } from "../../src/cli/sim/dry_run_report.ts";
import { loadSubject } from "../../src/cli/sim/job.ts";
import { loadDeployed } from "../../src/cli/sim/migrations.ts";
import {
  action,
  collection,
  type CommandContext,
  each,
  machine,
  type StandardSchema,
  walk,
  withSchema,
} from "../../src/machine/machine.ts";
import type { Replicable } from "../../src/machine/program.ts";
import { assert, assertEquals, assertMatch, assertRejects } from "../assert.ts";
import { longTest, systemTest } from "../permissions.ts";

type Item = Record<string, number>;
type Db = Record<string, Map<string, Item>>;
type Create = () => Replicable;

function numbers(...fields: string[]): StandardSchema<Item> {
  const validate = (value: unknown) => {
    const wrong = fields.find((field) => typeof Object(value)[field] !== "number");
    return wrong === undefined ? { value } : { issues: [{ message: "not a number", path: [wrong] }] };
  };
  return { "~standard": { version: 1, validate } };
}

interface Release {
  readonly name?: string;
  readonly items?: unknown;
  readonly argument?: string;
  readonly write?: (units: number) => Item;
  /** What the timer makes of an item. */
  readonly bill?: (item: Item) => number;
  readonly options?: object;
}

/** Records units in one of two items, and bills each an hour later. */
function meter(release: Release = {}): Create {
  const { name = "usage", items = collection(), argument = "units", options } = release;
  const { write = (units) => ({ units }), bill = () => 0 } = release;
  const record = (db: Db, given: Item, { now, timers }: CommandContext) => {
    db[name]!.set(`u${given.id}`, write(given[argument]!));
    timers.schedule(now + 3_600_000, "bill", `u${given.id}`);
  };
  const definition = {
    name: "meter",
    collections: { [name]: items, bills: collection() },
    commands: {
      record: withSchema(numbers(argument), record),
      bill: (db: Db, id: string) => db.bills!.set(id, { cents: bill(db[name]!.get(id) ?? write(0)) }),
    },
    // Every release refuses some of its own calls.
    sample: (random: () => number) => ["record", { id: Math.round(random()), [argument]: random() < 0.8 ? 5 : "five" }],
    ...options,
  };
  const Meter = machine(definition as never);
  return () => new Meter();
}

function run(create: Create, deployed?: Create): { hasFailed: boolean; output: string } {
  const lines: string[] = [];
  const print = (text: string): void => void lines.push(text);
  const terminal = { print, note: print } as Terminal;
  const failure = reportDryRun(create, fromFileUrl(import.meta.url), terminal, { json: false }, deployed);
  return { hasFailed: failure !== null, output: lines.join(" ").replace(/\s+/g, " ") };
}

function failureOf(create: Create, deployed?: Create): string {
  const { hasFailed, output } = run(create, deployed);
  assert(hasFailed, output);
  return output;
}

const withTax = (units: number) => ({ units, tax: 1 });
const TAXED = collection({ value: numbers("units", "tax") });
const BY_UNITS = collection<string, Item>().index("byUnits", ({ units }) => [units!], { unique: true });

const BREAKING: Readonly<Record<string, readonly [Release, RegExp]>> = {
  "a renamed argument": [
    { argument: "quantity" },
    /rejects a call of record that the deployed one accepts: invalid argument at quantity.*calls: .*record: { argument/,
  ],
  "a renamed command": [
    { options: { commands: { add: () => {}, bill: () => {} }, sample: () => ["add"] } },
    /rejects a call of record .*record: { as: NEW_NAME }/,
  ],
  "a renamed collection": [{ name: "readings" }, /does not declare usage, which has items.*storedAs: "usage"/],
  "a required field": [
    { items: TAXED, write: withTax },
    /schema of usage rejects .*tax is missing.*add a version .*make it optional/,
  ],
  "a unique index over duplicates": [
    { items: BY_UNITS },
    /usage.byUnits has duplicates for one key \S+usage\/u0 and \S+usage\/u1/,
  ],
};

for (const [name, [release, expected]] of Object.entries(BREAKING)) {
  systemTest(`the dry run fails for ${name}`, () => {
    assertMatch(failureOf(meter(release), meter()), expected);
  });
}

const SAME = { record: "same", bill: "same" };
const inVersion = (version: object) => ({ options: { versions: { 2: { calls: SAME, ...version } } } });
const toQuantity = ({ id, units }: Item) => ({ id, quantity: units });
const dropFirst = walk("usage", ({ usage }, [key]: [string, Item]) => void (key === "u0" && usage!.delete(key)));

const HARMLESS: Readonly<Record<string, Release>> = {
  "the same file": {},
  "an optional field": { items: collection({ value: numbers("units") }), write: withTax, bill: ({ tax = 0 }) => tax },
  "a new collection": { options: { collections: { usage: collection(), bills: collection(), notes: TAXED } } },
  "storedAs": { name: "readings", items: collection({ storedAs: "usage" }) },
  "a required field with each": {
    items: TAXED,
    write: withTax,
    ...inVersion({ data: each("usage", ({ units }: Item) => withTax(units!)) }),
  },
  "a unique index with walk": { items: BY_UNITS, ...inVersion({ data: dropFirst }) },
  "a converted argument": { argument: "quantity", ...inVersion({ calls: { record: { argument: toQuantity } } }) },
  "a call that is listed without a conversion": { argument: "quantity", ...inVersion({ calls: { record: {} } }) },
};

for (const [name, release] of Object.entries(HARMLESS)) {
  longTest(`the dry run passes a harmless deploy without a warning: ${name}`, () => {
    assertMatch(run(meter(release), meter()).output, /^A dry run without a cluster found no bugs/);
  });
}

/** Like an object of Zod whose fields are all optional. */
function picking(...fields: string[]): StandardSchema<Item> {
  const pick = (value: unknown) => Object.entries(Object(value)).filter(([name]) => fields.includes(name));
  return { "~standard": { version: 1, validate: (value) => ({ value: Object.fromEntries(pick(value)) }) } };
}

/** Has one name for the optional field of its items, its argument and its action. No item's schema knows `note`. */
function lenient(names: { field?: string; argument?: string; action?: string } = {}, version?: object): Create {
  const { field = "units", argument = "units", action: ofAction = "units" } = names;
  const record = withSchema(picking(argument), (db: Db, _, { now, timers }: CommandContext) => {
    db.usage!.set("u", { [field]: 5, note: 1 });
    timers.schedule(now, "report", { [ofAction]: 5 });
  });
  const options = {
    commands: { record, bill: () => {} },
    actions: { report: action({ argument: picking(ofAction) }) },
    sample: () => ["record", { [argument]: 5 }],
  };
  const items = collection({ value: picking(field) });
  return meter({ items, options: { ...options, ...version && inVersion(version).options } });
}

const toCount = ({ units, ...rest }: Item) => ({ ...rest, count: units });

const LOSSES: Readonly<Record<string, readonly [Create, RegExp]>> = {
  "a renamed optional field": [lenient({ field: "count" }), /usage lacks a field .*units is not in .*add a version/],
  "a renamed optional argument": [lenient({ argument: "count" }), /invalid argument at units.*record: { argument/],
  "a renamed optional argument of an action": [lenient({ action: "count" }), /report.*units.*add a version/],
  "a renamed field that the version does not convert": [
    lenient({ field: "count" }, { data: each("usage", (item: Item) => item) }),
    /after the conversion to version 2, .*units is not in/,
  ],
  "a migration that forgets a field": [
    lenient({}, { data: each("usage", ({ units }: Item) => ({ units })) }),
    /note.*drops/,
  ],
  "an old call that the version does not list": [
    lenient({ field: "count" }, { data: each("usage", toCount), calls: {} }),
    /does not list record.*"same"/,
  ],
};

for (const [name, [create, expected]] of Object.entries(LOSSES)) {
  systemTest(`the dry run fails for ${name}`, () => {
    assertMatch(failureOf(create, lenient()), expected);
  });
}

const CONVERTED = {
  data: each("usage", toCount),
  calls: { record: { argument: toCount }, report: { argument: toCount } },
};
const KEEPING: Readonly<Record<string, Create>> = {
  "a field that the deployed schema ignores too": lenient(),
  "converted fields": lenient({ field: "count", argument: "count", action: "count" }, CONVERTED),
};

for (const [name, create] of Object.entries(KEEPING)) {
  longTest(`the dry run passes without a warning for ${name}`, () => {
    assertMatch(run(create, lenient()).output, /^A dry run without a cluster found no bugs/);
  });
}

systemTest("the dry run names a misspelt timer, with and without --from", () => {
  const record = (_: Db, __: Item, { now, timers }: CommandContext) => timers.schedule(now + 1, "bil");
  const misspelt = meter({ options: { commands: { record, bill: () => {} } } });
  for (const deployed of [meter(), undefined]) {
    assertMatch(failureOf(misspelt, deployed), /A timer is scheduled for "bil", .*correct the name/);
  }
});

systemTest("--from shows both names if the machines are called differently", async () => {
  const path = fromFileUrl(new URL("../machine/examples/holds.ts", import.meta.url));
  const error = await assertRejects(() => loadDeployed(path, meter()()), Error);
  assertMatch(String(error), /called "meter" in the new build, but "holds" in .*correct the name/);
});

longTest("a timer that fails on an old item is explained by the missing field", () => {
  assertMatch(
    failureOf(meter({ write: withTax, bill: ({ tax }) => 2 * tax! }), meter()),
    /the timer bill .*NaN.*Old items of usage lack tax, .*Add a version.*{ 2: { data: each\("usage".*optional/,
  );
});

systemTest("the dry run does not suggest a default if a check fails on a renamed field", () => {
  const check = ({ usage }: { usage: { scan(): [string, Item][] } }) => usage.scan().every(([, { count }]) => count);
  assertMatch(
    failureOf(meter({ write: (count) => ({ count }), options: { check } }), meter()),
    /check returned false\. .*lack count, .*have units instead\. Keep the old name, .*versions: { 2: { data: each/,
  );
});

systemTest("the dry run does not blame old items for a bug that the new version has on its own", () => {
  const output = failureOf(meter({ write: withTax, bill: () => NaN }), meter());
  assertMatch(output, /the timer bill .*fix what makes it fail/);
  assert(!output.includes("Old items"), output);
});

systemTest("an item that set rejects fails the dry run", () => {
  assertMatch(failureOf(meter({ items: TAXED })), /: record \S+ the item does not fit .*tax is missing.*_test.ts:\d+/);
});

systemTest("the dry run blames an index that throws inside set, in a collection with storedAs", () => {
  const items = collection({ storedAs: "events" }).index("broken", () => Object().a.b);
  assertMatch(failureOf(meter({ items })), /the index events.broken has failed .*, for events\/u/);
});

systemTest("storms bind sampled calls to a version even without --from", async () => {
  const nodeFile = await Deno.makeTempFile({ suffix: ".ts" });
  try {
    await Deno.writeTextFile(
      nodeFile,
      `import { machine } from "${import.meta.resolve("../../src/machine/machine.ts")}";
      const parts = { collections: {}, commands: { add() {} }, sample: () => ["add"] };
      export default machine({ name: "meter", ...parts, versions: { 2: { calls: { add: {} } } } });`,
    );
    const { sample } = await loadSubject({ bug: null, nodeFile, master: false, nodes: null, faults: [] });
    assertEquals(sample!(() => 0, null), '["add"]@2');
  } finally {
    await Deno.remove(nodeFile);
  }
});
