import { codeOfResult, failedStepOf, withoutFailedStep } from "../../../src/node/protocol/legacy_wording.ts";
import { causeOfCode, REFUSALS, STEP_FAILURES } from "../../../src/node/state/refusals.ts";
import { truncatedResult } from "../../../src/node/state/results.ts";
import { NEWEST_VERSION, rulesOf } from "../../../src/node/state/rules.ts";
import { assertEquals } from "../../assert.ts";

/** The two exceptions get their text from the state of a rollout. */
type Kind = Exclude<keyof typeof REFUSALS, "unavailable" | "untimelyRepair">;
type StepKind = keyof typeof STEP_FAILURES;

/** The details of each refusal, with `x` for every key or value, and the released wording if that is "x". */
const examples = (
  x: string,
): { [K in Kind]: [Parameters<typeof REFUSALS[K]>, cause: string, text: string] } => ({
  valuesFull: [[2, 1], "no_room", "all values together would take 2 bytes, and 1 is the limit"],
  leasesFull: [[2, 1], "no_room", "all leases together would take 2 bytes, and 1 is the limit"],
  tooManyKeys: [[2, 1], "no_room", "the store would have 2 keys, and 1 is the limit"],
  tooManyChanges: [[1], "too_large", "the update changes more than 1 bytes of keys and values: split it"],
  leaseTooLarge: [["l-_", 1], "too_large", "the keys of lease l-_ would take more than 1 bytes: use several leases"],
  step: [[3, ["locked", x]], "condition", "steps[3] failed (locked): x"],
  binaryValue: [[x], "condition", 'the value is binary, not "x"'],
  otherValue: [[x, x], "condition", 'the value is "x", not "x"'],
  otherInstance: [[2, 1], "condition", "instance 2 decided the value, not instance 1"],
  sessionsFull: [[], "busy", "too many clients"],
  resultsFull: [[], "busy", "too many long results are kept for retries: try again in a minute, and reuse clients"],
  answersFull: [[1, "t"], "no_room", "the idempotency keys of token t fill their share of the store with 1 bytes"],
  keyAnswered: [
    [1],
    "refused",
    "the idempotency key has been answered for version 1, in which the command differs: " +
    "repeat the call with that version, or read its effect",
  ],
  outdatedCall: [
    [1, 2],
    "refused",
    "the call is for version 1 of the state machine, and version 2 has no conversion for it: " +
    "update the caller, use the name that the call had then, or add a conversion to calls",
  ],
  unboundCall: [
    [x, 2],
    "refused",
    'version 2 of the state machine has changed "x", so state the version N for which the call was written ' +
    "(1 for the shape before that change): " +
    "use client.connect, the header Machine-Version: N, --machine-version N, or a suffix, as in [NAME,ARGUMENT]@N",
  ],
  keyReused: [
    [],
    "refused",
    "the idempotency key was used for another command or argument: use a new key for each call",
  ],
  noIdempotency: [
    [],
    "refused",
    "the state machine takes no idempotency keys: deploy it with collections and idempotencyTtlMs",
  ],
  callTooLarge: [[1], "too_large", "the call touches more than 1 bytes of items: limit its scans, or split it"],
  machineKey: [[x], "refused", 'the key "x" belongs to the state machine: change it with a command'],
  machinePrefix: [[x], "refused", "the prefix includes the state machine's keys in x: delete narrower prefixes"],
  outdatedRestore: [
    [],
    "refused",
    "migrations have changed the state machine's version: restore it with paxos 0.7 or later",
  ],
  restoring: [[], "refused", "a restore of the state machine is unfinished: wait for it, or run paxos restore again"],
  reservedKey: [[x], "refused", 'no value can be called "x"'],
  noTransactions: [[], "refused", "this state machine has no transactions"],
  noReason: [[], "refused", "the state machine has refused it"],
  noResult: [[], "refused", "the state machine has returned no result"],
  machineFailed: [[x], "refused", "the state machine has failed with a x"],
  overlong: [
    [`the command ${x}`, 1],
    "refused",
    "the command x was stopped after 1 ms: check it for an endless loop, or raise the machine's timeLimitMs",
  ],
  fatal: [[], "refused", "a node has crashed twice while it ran: check it for unbounded use of memory"],
  noTimers: [[], "refused", "timers need protocol version 5: upgrade all nodes, and see paxos status"],
  unsavable: [[x], "refused", "the state cannot be saved: x"],
  attributesNotSaved: [
    [],
    "refused",
    "save() of the subclass of Values drops a key's lease, flags or binary mark: keep each row whole",
  ],
  attributesNotStored: [
    [x],
    "refused",
    'the subclass of Values does not store the key "x" as given, so it cannot have a lease, flags or a binary value',
  ],
  noRevision: [[x], "refused", 'the key "x" has no revision: the subclass of Values must override decidedBy'],
});

const stepExamples = (x: string): { [K in StepKind]: [Parameters<typeof STEP_FAILURES[K]>, string, string] } => ({
  missing: [[x], "missing", 'the key "x" does not exist'],
  exists: [[x], "mismatch", 'the key "x" exists'],
  otherRevision: [[x, 2, 1], "mismatch", 'the key "x" has revision 2, not 1'],
  otherValue: [[x], "mismatch", 'the key "x" has another value'],
  otherLease: [[x, "l"], "mismatch", 'the key "x" is not attached to lease l'],
  held: [[x, "l"], "locked", 'lease l holds the key "x"'],
  delayed: [[x], "locked", 'the key "x" is in its lock delay'],
  noLease: [["l"], "no_lease", "lease l has ended or never existed"],
  leaseExists: [["l"], "lease_exists", "the lease ID l is in use"],
});

const IMITATIONS = Object.values(examples("x")).flatMap(([, , text]) => [text, `\n${text}`, `\u2028${text}`]);
const TEXTS = [
  "x",
  "",
  "none",
  "binary",
  '", not "',
  "\\",
  "$&",
  "\ud800",
  "\0".repeat(2000),
  `a${"😀".repeat(99)}`,
  ...IMITATIONS,
];

Deno.test("every refusal keeps its wording, and parses to its code whatever keys and values it quotes", () => {
  for (const x of TEXTS) {
    for (const [kind, [details, cause, released]] of Object.entries(examples(x))) {
      const { code, text } = Reflect.apply(REFUSALS[kind as Kind], null, details);
      assertEquals(causeOfCode(code), cause);
      if (x === "x") assertEquals(text, released);
      // A retry gets what the session has cached.
      for (const result of [text, truncatedResult(text, rulesOf(NEWEST_VERSION))]) {
        // `answers_full` exists only under protocol version 6, where sessions keep the code.
        const isParsed = cause === "refused" ? code === "machine_key" : code !== "answers_full";
        assertEquals(codeOfResult(result), isParsed ? code : undefined, result);
        if (kind !== "step") assertEquals([failedStepOf(result), withoutFailedStep(result)], [null, result]);
      }
    }
  }
});

Deno.test("every failed step keeps its wording, and parses to its index and code whatever its key is", () => {
  for (const x of TEXTS) {
    for (const [kind, [details, failure, released]] of Object.entries(stepExamples(x))) {
      const failed = Reflect.apply(STEP_FAILURES[kind as StepKind], null, details);
      const result = REFUSALS.step(12, failed).text;
      assertEquals([codeOfResult(result), failedStepOf(result)], ["step", { failedStep: 12, failure }]);
      assertEquals(withoutFailedStep(result), x === "x" ? released : failed[1]);
    }
  }
});

Deno.test("a refusal about an absent value is a failed condition", () => {
  const { otherValue, binaryValue, otherInstance } = REFUSALS;
  const texts = [
    otherValue(null, "").text,
    otherValue("", null).text,
    binaryValue(null).text,
    otherInstance(null, 0).text,
  ];
  assertEquals(texts, [
    'the value is none, not ""',
    'the value is "", not none',
    "the value is binary, not none",
    "there is no value, not instance 0",
  ]);
  for (const text of texts) assertEquals(codeOfResult(text), "mismatch");
});
