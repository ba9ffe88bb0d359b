// Schemas of client requests and responses. Unknown keys are rejected in requests, to expose typos, and ignored in
// responses, so that a later release can add some.
import { MAX_PARTS } from "../../store/rows/listing.ts";
import { MAX_SKIP_TO } from "../instance_numbers.ts";
import type { Decision } from "../status_reports.ts";
import {
  type BatchAnswer,
  CHECK_QUERY,
  type ClientRequest,
  type ClientResponse,
  type ClientUpdate,
  type QueryPosition,
  type RefusedResult,
  type SeenAnswer,
} from "../requests.ts";
import { MAX_BATCH_CALLS, MAX_KEY_UNITS, MAX_QUERY_UNITS, MAX_TIMEOUT_MS } from "../../store/limits.ts";
import {
  anything,
  finite,
  flag,
  type Keys,
  listOf,
  oneOf,
  openRecord,
  orNull,
  record,
  recordOf,
  type Shape,
  text,
  tuple,
  unionOf,
  type Validator,
  whole,
} from "./shapes.ts";
import { after, batchCommands, idempotencyKey, name, range, session } from "./entry_shapes.ts";
import { member, predecessors, proposalId } from "./peer_shapes.ts";
import { anyCode, capacity, diagnostic, machine, peer, rules, secrets, tcpLink, transfer } from "./status_shapes.ts";
import { detailedLease, keyChange, leaseId, quota, revision, row, steps, usage } from "./store_shapes.ts";

const timeoutMs = whole(0, MAX_TIMEOUT_MS);
const requestId = text(64, 1);

const request = (fields: Keys, optional?: Keys): Validator =>
  record({ requestId, ...fields }, { ...optional, clusterId: name });

const plain = recordOf<ClientUpdate>("refuse", { value: orNull(text()), session }, {
  key: text(MAX_KEY_UNITS),
  expect: orNull(text()),
  expectInstance: whole(),
  steps,
  quota,
  restores: flag,
  range,
  idempotencyKey,
  batch: batchCommands,
});
const transaction = record({
  value: (json) => json === null ? null : " must be null",
  session: anything,
  steps: anything,
}, { quota: anything, restores: anything, range: anything });
const plainOrTransaction: Validator = (json) =>
  plain(json) ?? ("steps" in (json as object) || "quota" in (json as object) ? transaction(json) : null);

const safeInteger = whole(0, Number.MAX_SAFE_INTEGER);
const ranAt = tuple<QueryPosition>([safeInteger, safeInteger]);
const seenAnswer = recordOf<SeenAnswer>("refuse", { ranAt, hash: safeInteger });

const shortText = text(MAX_QUERY_UNITS);
const CHECK_START = `["${CHECK_QUERY}",`;
const keyOrQuery: Shape<string> = (json) =>
  typeof json === "string" && json.startsWith(CHECK_START) ? null : shortText(json);

export const clientRequest: Shape<ClientRequest> = unionOf<ClientRequest, "operation", "requestId" | "clusterId">(
  "operation",
  request,
  {
    open: [{}, { renews: flag }],
    propose: [{ update: plainOrTransaction, timeoutMs }, { token: name, after }],
    get: [{ local: flag, timeoutMs }, {
      key: keyOrQuery,
      token: name,
      after: seenAnswer,
      batch: listOf(text(MAX_QUERY_UNITS), MAX_BATCH_CALLS),
      atLeast: safeInteger,
    }],
    list: [{ key: text(MAX_KEY_UNITS), prefix: flag, local: flag, timeoutMs }, {
      keysOnly: flag,
      limit: whole(1),
      after: text(),
      separator: text(MAX_KEY_UNITS, 1),
      within: listOf(tuple([text(MAX_KEY_UNITS), flag]), MAX_PARTS),
    }],
    leases: [{ timeoutMs }, { lease: leaseId, limit: whole(1), after: leaseId, maxKeys: whole() }],
    watch: [{ from: orNull(whole()), timeoutMs }, { key: text(MAX_KEY_UNITS), prefix: flag }],
    changes: [{ key: text(MAX_KEY_UNITS), prefix: flag, after: revision, timeoutMs }],
    status: [{ reach: flag }, { tcp: flag }],
    explain: [{ instanceNumber: whole() }],
    remove: [{ member: name, memory: orNull(name), timeoutMs }, { force: flag }],
    create: [{ memory: name }],
    advance: [{ instanceNumber: whole(0, MAX_SKIP_TO), timeoutMs }],
  },
);

const decision = openRecord<Decision>({
  instanceNumber: whole(),
  proposalId,
  text: text(),
  acceptedBy: listOf(name),
  promises: orNull(listOf(openRecord({ acceptor: name, acceptedId: orNull(proposalId) }))),
  promisedEarlier: flag,
}, { description: text() });

const response = (fields: Keys, optional?: Keys): Validator =>
  record({ requestId, node: name, ...fields }, { ...optional, clusterId: name }, "remove");
const maybeText = orNull(text());
const maybeWhole = orNull(whole());
const parsedAnswer = tuple([anything]);
const refusalDetails = { cause: text(), code: text(), data: text() };
const refusedAnswer = openRecord<RefusedResult>({ result: oneOf("refused"), reason: text() }, refusalDetails);
const batchAnswer: Shape<BatchAnswer> = (json) =>
  json === false
    ? null
    : (Array.isArray(json) ? parsedAnswer : json instanceof Object ? refusedAnswer : maybeText)(json);

export const clientResponse: Shape<ClientResponse> = unionOf<
  ClientResponse,
  "result",
  "requestId" | "node" | "clusterId"
>(
  "result",
  response,
  {
    opened: [{ session: tuple([whole(), text(16)]) }, { stale: flag, takesAfter: flag }],
    proposed: [{
      outcome: oneOf("chosen", "not_chosen", "unknown"),
      instanceNumber: maybeWhole,
      text: maybeText,
    }, {
      cause: text(),
      code: text(),
      data: text(),
      revision,
      replaced: flag,
      stopsAll: flag,
      deletedCount: whole(),
      failedStep: whole(),
      failure: anyCode,
    }],
    value: [{
      value: maybeText,
      instanceNumber: maybeWhole,
      nodeInstanceNumber: whole(),
      read: oneOf("linearizable", "local"),
    }, { ranAt, answers: listOf(batchAnswer) }],
    listed: [{
      rows: listOf(row),
      revision,
      nodeInstanceNumber: whole(),
      read: oneOf("linearizable", "local"),
    }, { more: flag, closed: listOf(tuple([text(), text()])) }],
    leases: [{ leases: listOf(detailedLease), revision }, { more: flag }],
    updates: [{ from: whole(), next: whole(), updates: listOf(tuple([whole(), maybeText])) }],
    changes: [{ changes: listOf(keyChange), through: revision }, {
      more: flag,
      times: listOf(tuple([whole(), whole()])),
    }],
    gap: [{ oldest: revision }],
    status: [{
      nodeInstanceNumber: whole(),
      value: maybeText,
      promisedId: orNull(proposalId),
      acceptedId: orNull(proposalId),
      master: orNull(name),
      leaseRemainingMs: orNull(finite),
      leaseWaitMs: finite,
      mode: oneOf("plain", "master"),
      pid: whole(),
      uptimeMs: finite,
      votes: flag,
      members: listOf(member("remove")),
      peers: listOf(peer),
      troubles: listOf(diagnostic),
    }, {
      rules,
      memory: name,
      secrets,
      machine,
      voters: listOf(name),
      outvoted: flag,
      takesBatches: flag,
      usage,
      timers: openRecord({
        failed: whole(),
        dropped: whole(),
        names: listOf(text()),
        waiting: listOf(openRecord({ name: text(), reason: text() })),
      }, {
        held: whole(),
        failedActions: whole(),
        hasFailedResults: flag,
        actionNames: whole(),
        retrying: openRecord({ count: whole(), failedAttempts: whole(), names: listOf(text()) }),
      }),
      timeAheadMs: finite,
      clockMs: finite,
      reachesQuorum: flag,
      capacity,
      volatileFileSystem: text(),
      predecessors,
      credentials: openRecord({
        tokens: orNull(text()),
        certificateExpiresMs: orNull(whole()),
        warnings: listOf(openRecord({ text: text(), next: text() })),
      }),
      programs: listOf(openRecord({ name, version: text() })),
      noRoom: listOf(openRecord({ name, resource: text() })),
      refusals: listOf(openRecord({ code: text(), text: text(), next: text() }, { token: text() })),
      notices: listOf(openRecord({ code: text(), text: text(), next: text() })),
      transfer,
      tcp: openRecord({ links: listOf(tcpLink) }, { listens: flag }),
    }],
    explained: [{ nodeInstanceNumber: whole(), decision: orNull(decision) }, { members: listOf(name) }],
    refused: [{ reason: text() }, refusalDetails],
    redirected: [{ master: name, address: text(300) }],
  },
);
