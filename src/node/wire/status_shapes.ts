// The shape of the answer to `status`.
import type { Diagnostic } from "../protocol/diagnostic.ts";
import type {
  CapacityReport,
  PeerReport,
  SecretsReport,
  StaleKeyClient,
  StoreUsage,
  TransferReport,
  VersionReport,
} from "../protocol/requests.ts";
import { flag, listOf, oneOf, openRecord, orNull, record, recordOf, text, tuple, typed, whole } from "./shapes.ts";
import type { Reclaimable } from "../state/store/writer.ts";
import { member, name, predecessors, proposalId } from "./peer_shapes.ts";

const peer = recordOf<PeerReport>("remove", { name, heardMs: orNull(typed("number")), answers: orNull(flag) });
const tcpLink = openRecord({ name, address: text(), connects: orNull(flag) }, {
  reason: text(),
  dropsLargePackets: flag,
});
const diagnostic = recordOf<Diagnostic>("remove", { kind: text(), about: orNull(name), text: text() }, {
  code: text(),
  next: text(),
});

const versions = { version: whole(1), next: orNull(whole()), lacking: listOf(name) };
const rules = recordOf<VersionReport>("remove", versions);
const machine = openRecord({ name: text(100), ...versions }, {
  file: openRecord({
    version: whole(1),
    oldest: whole(1),
    indexes: record({}, {}, "keep"),
    steps: listOf(openRecord({ id: text() })),
  }, { derived: flag }),
  serving: flag,
  migration: openRecord({ step: text(), target: text(), done: whole(), later: whole(), closed: flag }, {
    uses: listOf(text()),
    total: whole(),
  }),
});
const staleKeyClient = recordOf<StaleKeyClient>("remove", {
  host: text(),
  fingerprint: text(),
  signs: flag,
  heardMs: typed("number"),
});
const secrets = recordOf<SecretsReport>("remove", {
  fingerprints: listOf(text()),
  allowsSigned: flag,
  stragglers: listOf(staleKeyClient),
});
const usage = recordOf<StoreUsage>("remove", {
  bytes: whole(),
  maxBytes: whole(),
  keys: whole(),
  leases: whole(),
  leaseBytes: whole(),
  maxLeaseBytes: whole(),
}, {
  quota: whole(),
  commandBytes: listOf(tuple([text(), whole()])),
  indexBytes: whole(),
  reclaimable: recordOf<Reclaimable>("remove", { bytes: whole(), keys: whole() }),
});
const capacity = listOf(recordOf<CapacityReport>("remove", {
  resource: text(),
  level: text(),
  limitBytes: whole(),
  neededBytes: whole(),
  neededAtQuotaBytes: whole(),
}, { freeBytes: whole() }));
const transfer = recordOf<TransferReport>("remove", {
  from: name,
  keys: whole(),
  bytes: whole(),
  totalKeys: whole(),
  totalBytes: whole(),
  instancesBehind: whole(),
});

/** The required and the optional fields. */
export const STATUS_FIELDS = [{
  nodeInstanceNumber: whole(),
  value: orNull(text()),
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
  takesBatches: flag,
  usage,
  noQuota: text(),
  timers: openRecord({
    failed: whole(),
    dropped: whole(),
    names: listOf(text()),
    waiting: listOf(openRecord({ name: text(), reason: text() })),
  }, { held: whole() }),
  timeAheadMs: typed("number"),
  clockMs: typed("number"),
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
}] as const;
