// Schemas of the reports in a node's status.
import type { Diagnostic } from "../diagnostic.ts";
import type {
  CapacityReport,
  PeerReport,
  SecretsReport,
  StaleKeyClient,
  StatusResult,
  TransferReport,
  VersionReport,
} from "../requests.ts";
import { name } from "./entry_shapes.ts";
import { finite, flag, listOf, openRecord, orNull, record, text, type Validator, whole } from "./shapes.ts";

export const peer = openRecord<PeerReport>({ name, heardMs: orNull(finite), answers: orNull(flag) });
export const tcpLink = openRecord<NonNullable<StatusResult["tcp"]>["links"][number]>({
  name,
  address: text(),
  connects: orNull(flag),
}, {
  reason: text(),
  dropsLargePackets: flag,
});
/** A code that a later release may have added, so that the client must tolerate any text. */
export const anyCode: Validator = text();
export const diagnostic = openRecord<Diagnostic>({ kind: anyCode, about: orNull(name), text: text() }, {
  code: anyCode,
  next: text(),
});

const versions = { version: whole(1), next: orNull(whole()), lacking: listOf(name) };
export const rules = openRecord<VersionReport>(versions);
export const machine = openRecord<NonNullable<StatusResult["machine"]>>({ name: text(100), ...versions }, {
  file: openRecord({
    version: whole(1),
    oldest: whole(1),
    indexes: record({}, {}, "keep"),
    steps: listOf(openRecord({ id: text() })),
  }, { derived: flag }),
  build: openRecord({ id: whole(), outline: whole(), source: whole() }),
  serving: flag,
  migration: openRecord({ step: text(), target: text(), done: whole(), later: whole(), closed: flag }, {
    uses: listOf(text()),
    total: whole(),
  }),
});
const staleKeyClient = openRecord<StaleKeyClient>({
  host: text(),
  fingerprint: text(),
  signs: flag,
  heardMs: finite,
});
export const secrets = openRecord<SecretsReport>({
  fingerprints: listOf(text()),
  allowsSigned: flag,
  stragglers: listOf(staleKeyClient),
});
export const capacity = listOf(openRecord<CapacityReport>({
  resource: text(),
  level: text(),
  limitBytes: whole(),
  neededBytes: whole(),
  neededAtQuotaBytes: whole(),
}, { freeBytes: whole() }));
export const transfer = openRecord<TransferReport>({
  from: name,
  keys: whole(),
  bytes: whole(),
  totalKeys: whole(),
  totalBytes: whole(),
  instancesBehind: whole(),
});
