// The releases of the booking service, as edits of app.ts, and what a deploy of each must do.
import assert from "node:assert/strict";
import type { Fields } from "./app.ts";

type Edit = readonly [old: string, replacement: string];

export interface Build {
  readonly name: string;
  readonly edits: readonly Edit[];
  /** A field that the first build lacks. */
  readonly adds?: keyof Fields;
  readonly hasMigration?: boolean;
}

export interface Release extends Build {
  /**
   * Which requests must succeed: all, or those at a host whose `/serving` has passed. With `forward`, that holds only
   * until a rollback, which takes away a field that callers use.
   */
  readonly answers: "all" | "serving" | "forward" | "none";
  /** Set if the deploy must stop: what its message must say, and the build that follows that advice. */
  readonly stop?: { readonly says: readonly RegExp[]; readonly fix: Build };
}

const BOOKING = "const Booking = z.object({ guest: z.string(), seats: z.int(), note: z.string().optional()";
const ORDER = "const Order = z.object({ id: z.string(), guest: z.string(), seats: z.int(), note: z.string().optional()";
const STORED = "seats: order.seats, note: order.note";

const option = (text: string): Edit => ['  name: "bookings",', `  name: "bookings",\n  ${text},`];
const append = (text: string, more: string): Edit => [text, `${text}, ${more}`];
const renameNote = (text: string): Edit => [text, text.replace("note", "remark")];

function withVersion(name: string, edits: readonly Edit[], version: string): Build {
  const imports = append("action, collection", "each");
  return { name, edits: [...edits, imports, option(`versions: { 2: ${version} }`)], hasMigration: true };
}

function addField(field: string, value: string): Edit[] {
  return [
    append(BOOKING, `${field}: z.string().optional()`),
    append(STORED, `${field}: ${value}`),
    append("note: old.note", `${field}: old.${field}`),
    append("note: item.note", `${field}: item.${field}`),
  ];
}

const RENAMED_FIELD: Edit[] = [
  renameNote(BOOKING),
  renameNote(STORED),
  ["note: old.note", "remark: old.remark"],
  renameNote("item.note"),
];
const RENAMED_ACTION_ARGUMENT: Edit[] = [
  renameNote("const Letter = z.object({ id: z.string(), note"),
  renameNote("const letter = { id: order.id, note"),
  renameNote("letter.note"),
];
const RENAMED_COLLECTION: Edit[] = [["{ bookings: collection", "{ stays: collection"], [
  "state.bookings",
  "state.stays",
]];
const REQUIRED_NOTE: Edit[] = [[BOOKING, BOOKING.replace(".optional()", "")], [STORED, `${STORED} ?? ""`]];
const IN_HALF_SEATS: Edit[] = [
  ["seats: order.seats", "seats: 2 * order.seats"],
  ["old.guest, seats", "old.guest, seats: 2 * seats"],
  ["item.seats", "item.seats / 2"],
];
const SAME_CALLS = 'calls: { book: "same", resize: "same", bookings: "same" }';
const TO_REMARK = "({ note, ...rest }) => ({ ...rest, remark: note })";

export const FIRST: Build = { name: "first", edits: [] };

export const BUG_FIX: Release = {
  name: "bug-fix",
  edits: [["const old =", 'if (seats < 1) throw new Error("a booking needs a seat");\n      const old =']],
  answers: "all",
};

export const RELEASES: readonly Release[] = [BUG_FIX, {
  name: "optional-field",
  edits: [
    ...addField("code", '"code of " + order.id'),
    [
      '"survey", letter);\n      return { build: BUILD',
      '"survey", letter);\n      return { build: BUILD, code: "code of " + order.id',
    ],
  ],
  adds: "code",
  answers: "all",
}, {
  name: "used-field",
  edits: [
    ...addField("phone", "order.phone"),
    append(ORDER, "phone: z.string().optional()"),
    append("note: form.note", "phone: form.phone"),
  ],
  adds: "phone",
  answers: "forward",
}, {
  name: "renamed-field",
  edits: RENAMED_FIELD,
  answers: "serving",
  stop: {
    says: [/\bnote\b/, /version/],
    fix: withVersion("converted-field", RENAMED_FIELD, `{ data: each("bookings", ${TO_REMARK}), ${SAME_CALLS} }`),
  },
}, {
  // Nothing that is stored shows this change, so each call between the two builds must fail instead.
  name: "renamed-argument",
  edits: [renameNote(ORDER), renameNote("order.note"), renameNote("note: form")],
  answers: "none",
}, {
  name: "renamed-action-argument",
  edits: RENAMED_ACTION_ARGUMENT,
  answers: "serving",
  stop: {
    says: [/\bnote\b/, /confirm|survey/, /version/],
    fix: withVersion(
      "converted-action-argument",
      RENAMED_ACTION_ARGUMENT,
      `{ calls: { confirm: { argument: ${TO_REMARK} }, survey: { argument: ${TO_REMARK} } } }`,
    ),
  },
}, {
  name: "renamed-collection",
  edits: RENAMED_COLLECTION,
  answers: "serving",
  stop: {
    says: [/storedAs: "bookings"/],
    fix: { name: "stored-as", edits: [...RENAMED_COLLECTION, append("value: Booking", 'storedAs: "bookings"')] },
  },
}, {
  name: "stricter-schema",
  edits: REQUIRED_NOTE,
  answers: "serving",
  stop: {
    says: [/\bnote\b/, /version/],
    fix: withVersion(
      "filled-in",
      REQUIRED_NOTE,
      `{ data: each("bookings", (old) => ({ note: "", ...old })), ${SAME_CALLS} }`,
    ),
  },
}, {
  ...withVersion(
    "forgetful-migration",
    IN_HALF_SEATS,
    `{ data: each("bookings", (old) => ({ guest: old.guest, seats: 2 * old.seats })), ${SAME_CALLS} }`,
  ),
  answers: "serving",
  stop: {
    says: [/\bnote\b/],
    fix: withVersion(
      "complete-migration",
      IN_HALF_SEATS,
      `{ data: each("bookings", (old) => ({ ...old, seats: 2 * old.seats })), ${SAME_CALLS} }`,
    ),
  },
}];

/** `bundle` changes the text of the functions as a bundler would, and nothing else. */
export function sourceOf(
  { name, edits }: Build,
  { bundle, hasBuildId }: { bundle: string; hasBuildId: boolean },
): string {
  const all: Edit[] = [...edits, ['"first"', `"${name}"`], ...hasBuildId ? [option("buildId: BUILD")] : []];
  const source = all.reduce((text, [old, replacement]) => {
    assert(text.includes(old), `the build ${name} edits ${JSON.stringify(old)}, which its source lacks`);
    return text.replaceAll(old, replacement);
  }, Deno.readTextFileSync(new URL("./app.ts", import.meta.url)));
  return source.replaceAll(/\bstate\b/g, `state${bundle}`);
}
