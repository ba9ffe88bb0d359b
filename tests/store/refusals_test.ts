import { causeOfCode, REFUSALS, STEP_FAILURES } from "../../src/store/refusals.ts";
import { assertEquals } from "../assert.ts";
import { VirtualCluster } from "../support/virtual_cluster.ts";
import { transact } from "../node/execution/store_requests.ts";

/** The two exceptions get their text from the state of a rollout. */
type Kind = Exclude<keyof typeof REFUSALS, "unavailable" | "untimelyRepair">;
type StepKind = keyof typeof STEP_FAILURES;

/** The details of each refusal, with its cause and text. */
const EXAMPLES: { [K in Kind]: [Parameters<typeof REFUSALS[K]>, cause: string, text: string] } = {
  valuesFull: [[2, 1], "no_room", "all values together would take 2 bytes, and 1 is the limit"],
  leasesFull: [[2, 1], "no_room", "all leases together would take 2 bytes, and 1 is the limit"],
  tooManyKeys: [[2, 1], "no_room", "the store would have 2 keys, and 1 is the limit"],
  tooManyChanges: [[1], "too_large", "the update changes more than 1 bytes of keys and values: split it"],
  leaseTooLarge: [["l-_", 1], "too_large", "the keys of lease l-_ would take more than 1 bytes: use several leases"],
  step: [[3, ["locked", "x"]], "condition", "steps[3] failed (locked): x"],
  binaryValue: [["x"], "condition", 'the value is binary, not "x"'],
  otherValue: [["x", "x"], "condition", 'the value is "x", not "x"'],
  otherInstance: [[2, 1], "condition", "instance 2 decided the value, not instance 1"],
  sessionsFull: [[], "busy", "too many clients"],
  resultsFull: [[], "busy", "too many long results are kept for retries: try again in a minute, and reuse clients"],
  duplicate: [[], "busy", "its session did not take it: open a new one, and try again"],
  deletesCommand: [
    [["x"]],
    "refused",
    'this machine deletes nothing: use ["NAME", ARGUMENT] with one of these names: x',
  ],
  conditionalCommand: [
    [],
    "refused",
    "commands of this machine have neither a key nor a condition: check the condition in the command",
  ],
  keyAnswered: [
    [1],
    "refused",
    "the idempotency key has been answered for version 1, in which the command differs: " +
    "repeat the call with that version, or read its effect",
  ],
  outOfOrder: [[], "busy", "an earlier write of this client has not finished: try again"],
  outdatedCall: [
    [1, 2],
    "refused",
    "the call is for version 1 of the state machine, and version 2 has no conversion for it: " +
    "update the caller, use the name that the call had then, or add a conversion to calls",
  ],
  unboundCall: [
    ["x", 2],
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
  machineKey: [["x"], "refused", 'the key "x" belongs to the state machine: change it with a command'],
  machinePrefix: [["x"], "refused", "the prefix includes the state machine's keys in x: delete narrower prefixes"],
  outdatedRestore: [
    [],
    "refused",
    "migrations have changed the state machine's version: restore it with the paxos of the nodes",
  ],
  closedRange: [
    [""],
    "busy",
    "a restore or import of all keys is running or was interrupted: wait for it, or repeat it. " +
    "If its file is lost, see paxos help kv reopen",
  ],
  restoreReplaced: [[], "refused", "another restore or paxos kv reopen has taken over its keys meanwhile"],
  tooManyRestores: [
    [1],
    "busy",
    "1 restores or imports are unfinished, which is the limit: wait for them, or repeat them",
  ],
  restoring: [[], "refused", "a restore of the state machine is unfinished: wait for it, or run paxos restore again"],
  reservedKey: [["x"], "refused", 'no value can be called "x"'],
  noReason: [[], "refused", "the state machine has refused it"],
  machineFailed: [["x"], "refused", "the state machine has failed with a x"],
  overlong: [
    ["the command x", 1],
    "refused",
    "the command x was stopped after 1 ms: check it for an endless loop, or raise the machine's timeLimitMs",
  ],
  electionKey: [
    ["x"],
    "refused",
    'the key "x" belongs to paxos elect or acquire: use another key, or delete it to evict its holder',
  ],
  electionLease: [
    [],
    "refused",
    "the lease tells the contenders of an election how long to wait: to evict the holder, delete its key instead",
  ],
  fatal: [[], "refused", "a node has crashed twice while it ran: check it for unbounded use of memory"],
};

const STEP_EXAMPLES: { [K in StepKind]: [Parameters<typeof STEP_FAILURES[K]>, string, string] } = {
  missing: [["x"], "missing", 'the key "x" does not exist'],
  exists: [["x"], "mismatch", 'the key "x" exists'],
  elected: [["x"], "locked", 'an election holds the key "x"'],
  otherRevision: [["x", 2, 1], "mismatch", 'the key "x" has revision 2, not 1'],
  otherValue: [["x"], "mismatch", 'the key "x" has another value'],
  otherLease: [["x", "l"], "mismatch", 'the key "x" is not attached to lease l'],
  held: [["x", "l"], "locked", 'lease l holds the key "x"'],
  delayed: [["x"], "locked", 'the key "x" is in its lock delay'],
  noLease: [["l"], "no_lease", "lease l has ended or never existed"],
  leaseExists: [["l"], "lease_exists", "the lease ID l is in use"],
};

Deno.test("every refusal has its cause and wording", () => {
  for (const [kind, [details, cause, expected]] of Object.entries(EXAMPLES)) {
    const { code, text } = Reflect.apply(REFUSALS[kind as Kind], null, details);
    assertEquals([causeOfCode(code), text], [cause, expected]);
  }
});

Deno.test("every failed step names its index and its failure", () => {
  for (const [kind, [details, failure, expected]] of Object.entries(STEP_EXAMPLES)) {
    const { code, text } = REFUSALS.step(12, Reflect.apply(STEP_FAILURES[kind as StepKind], null, details));
    assertEquals([code, text], ["step", `steps[12] failed (${failure}): ${expected}`]);
  }
});

Deno.test("a client learns which step has failed and why, even if its key imitates another refusal", () => {
  const imitations = Object.values(EXAMPLES).flatMap(([, , text]) => [text, `\n${text}`, `\u2028${text}`]);
  const cluster = new VirtualCluster({ nodes: ["A"] });
  for (const key of ["", '", not "', "\\", "$&", "\0".repeat(1000), `a${"😀".repeat(99)}`, ...imitations]) {
    const { cause, failedStep, failure } = transact(cluster, { op: "check", key }, {
      op: "check",
      key,
      ifExists: true,
    });
    assertEquals([cause, failedStep, failure], ["condition", 1, "missing"], key);
  }
});

Deno.test("a refusal about an absent value is a failed condition", () => {
  const { otherValue, binaryValue, otherInstance } = REFUSALS;
  const refusals = [
    otherValue(null, ""),
    otherValue("", null),
    binaryValue(null),
    otherInstance(null, 0),
  ];
  assertEquals(refusals.map(({ text }) => text), [
    'the value is none, not ""',
    'the value is "", not none',
    "the value is binary, not none",
    "there is no value, not instance 0",
  ]);
  for (const { code } of refusals) assertEquals(code, "mismatch");
});
