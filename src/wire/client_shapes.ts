// Schemas of client requests and responses. Unknown keys are rejected in requests, to expose typos, and ignored in
// responses, for forward compatibility.
import { MAX_SKIP_TO } from "../protocol/instance_numbers.ts";
import { MAX_KEY_UNITS, MAX_QUERY_UNITS } from "../state/limits.ts";
import {
  anything,
  flag,
  type Keys,
  listOf,
  oneOf,
  openRecord,
  orNull,
  record,
  type Shape,
  text,
  tuple,
  typed,
  variant,
  whole,
} from "./shapes.ts";
import { member, name, proposalId, update } from "./peer_shapes.ts";
import { detailedLease, keyChange, leaseId, revision, row } from "./store_shapes.ts";

const DAY_MS = 24 * 60 * 60 * 1000;
const timeoutMs = whole(0, DAY_MS);
const requestId = text(64, 1);

const request = (fields: Keys, optional?: Keys) => (operation: Keys): Shape =>
  record({ ...operation, requestId, ...fields }, { ...optional, clusterId: name });

const plain = update("refuse");
const transaction = record({
  value: (json) => json === null ? null : " must be null",
  session: anything,
  steps: anything,
}, { quota: anything, restores: anything });
const plainOrTransaction: Shape = (json) =>
  plain(json) ?? ("steps" in (json as object) || "quota" in (json as object) ? transaction(json) : null);

export const clientRequest: Shape = variant("operation", {
  open: request({}, { renews: flag }),
  propose: request({ update: plainOrTransaction, timeoutMs }),
  get: request({ local: flag, timeoutMs }, { key: text(MAX_QUERY_UNITS) }),
  list: request({ key: text(MAX_KEY_UNITS), prefix: flag, local: flag, timeoutMs }, {
    keysOnly: flag,
    limit: whole(1),
    after: text(),
    separator: text(MAX_KEY_UNITS, 1),
    within: listOf(tuple([text(MAX_KEY_UNITS), flag]), 128),
  }),
  leases: request({ timeoutMs }, { lease: leaseId, limit: whole(1), after: leaseId, maxKeys: whole() }),
  watch: request({ from: orNull(whole()), timeoutMs }, { key: text(MAX_KEY_UNITS), prefix: flag }),
  changes: request({ key: text(MAX_KEY_UNITS), prefix: flag, after: revision, timeoutMs }),
  status: request({ reach: flag }, { tcp: flag }),
  explain: request({ instanceNumber: whole() }),
  remove: request({ member: name, memory: orNull(name), timeoutMs }, { force: flag }),
  advance: request({ instanceNumber: whole(0, MAX_SKIP_TO), timeoutMs }),
});

const decision = openRecord({
  instanceNumber: whole(),
  proposalId,
  text: text(),
  acceptedBy: listOf(name),
  promises: orNull(listOf(openRecord({ acceptor: name, acceptedId: orNull(proposalId) }))),
  promisedEarlier: flag,
}, { description: text() });
const peer = openRecord({ name, heardMs: orNull(typed("number")), answers: orNull(flag) });
const tcpLink = openRecord({ name, address: text(), connects: orNull(flag) }, { reason: text() });
const diagnostic = openRecord({ kind: text(), about: orNull(name), text: text() }, { code: text() });

const versions = { version: whole(1), next: orNull(whole()), lacking: listOf(name) };
const rules = openRecord(versions);
const machine = openRecord({ name: text(100), ...versions });
const staleKeyClient = openRecord({
  host: text(),
  fingerprint: text(),
  signs: flag,
  heardMs: typed("number"),
});
const secrets = openRecord({
  fingerprints: listOf(text()),
  allowsSigned: flag,
  stragglers: listOf(staleKeyClient),
});
const usage = openRecord({
  bytes: whole(),
  maxBytes: whole(),
  keys: whole(),
  leases: whole(),
  leaseBytes: whole(),
  maxLeaseBytes: whole(),
}, { quota: whole() });
const capacity = listOf(openRecord({
  resource: text(),
  level: text(),
  limitBytes: whole(),
  neededBytes: whole(),
  neededAtQuotaBytes: whole(),
}, { freeBytes: whole() }));
const transfer = openRecord({
  from: name,
  keys: whole(),
  bytes: whole(),
  totalKeys: whole(),
  totalBytes: whole(),
  instancesBehind: whole(),
});

const response = (fields: Keys, optional?: Keys) => (result: Keys): Shape =>
  openRecord({ ...result, requestId, node: name, ...fields }, { ...optional, clusterId: name });
const maybeText = orNull(text());
const maybeWhole = orNull(whole());

export const clientResponse: Shape = variant("result", {
  opened: response({ session: tuple([whole(), text(16)]) }, { stale: flag }),
  proposed: response({
    outcome: oneOf("chosen", "not_chosen", "unknown"),
    instanceNumber: maybeWhole,
    text: maybeText,
  }, { cause: text(), revision, replaced: flag, deletedCount: whole(), failedStep: whole(), failure: text() }),
  value: response({
    value: maybeText,
    instanceNumber: maybeWhole,
    nodeInstanceNumber: whole(),
    read: oneOf("linearizable", "local"),
  }),
  listed: response({
    rows: listOf(row),
    revision,
    nodeInstanceNumber: whole(),
    read: oneOf("linearizable", "local"),
  }, { more: flag }),
  leases: response({ leases: listOf(detailedLease), revision }, { more: flag }),
  updates: response({ from: whole(), next: whole(), updates: listOf(tuple([whole(), maybeText])) }),
  changes: response({ changes: listOf(keyChange), through: revision }, { more: flag }),
  gap: response({ oldest: revision }),
  status: response({
    nodeInstanceNumber: whole(),
    value: maybeText,
    promisedId: orNull(proposalId),
    acceptedId: orNull(proposalId),
    master: orNull(name),
    leaseRemainingMs: orNull(typed("number")),
    leaseWaitMs: typed("number"),
    mode: oneOf("plain", "master"),
    pid: whole(),
    uptimeMs: typed("number"),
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
    usage,
    noQuota: text(),
    capacity,
    credentials: openRecord({
      tokens: orNull(text()),
      certificateExpiresMs: orNull(whole()),
      warnings: listOf(openRecord({ text: text(), next: text() })),
    }),
    programs: listOf(openRecord({ name, version: text() })),
    noRoom: listOf(openRecord({ name, resource: text() })),
    transfer,
    tcp: openRecord({ links: listOf(tcpLink) }, { listens: flag }),
  }),
  explained: response({ nodeInstanceNumber: whole(), decision: orNull(decision) }, { members: listOf(name) }),
  refused: response({ reason: text() }, { cause: text() }),
  redirected: response({ master: name, address: text(300) }),
});
