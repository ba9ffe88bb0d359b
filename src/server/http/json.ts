// The JSON output shared by the HTTP API and `--json`.
import type { ProposeOutcome } from "../../client/client.ts";
import type { CapacityReport, SecretsReport, StatusResult, StoreUsage, ValueResult } from "../../protocol/requests.ts";
import type { ReadFailure } from "../../client/api/outcomes.ts";
import { kindOf } from "../../client/transport/answers.ts";
import { proposalIdToJson, transferToJson } from "./field_json.ts";

/** Returns the status of a node; most fields are `null` if it does not answer. `current` is the default key's value. */
export function statusToJson(
  name: string,
  status: StatusResult | null,
  current: Pick<ValueResult, "value" | "instanceNumber"> | null,
): Record<string, unknown> {
  return {
    uid: name,
    reachable: status !== null,
    node_instance_number: status?.nodeInstanceNumber ?? null,
    instance_number: current?.instanceNumber ?? null,
    value: current?.value ?? status?.value ?? null,
    promised_id: proposalIdToJson(status?.promisedId ?? null),
    accepted_id: proposalIdToJson(status?.acceptedId ?? null),
    master_uid: status?.master ?? null,
    lease_remaining_ms: round(status?.leaseRemainingMs ?? null),
    mode: status?.mode ?? null,
    program_version: status?.programs?.find((program) => program.name === name)?.version ?? null,
    pid: status?.pid ?? null,
    uptime_ms: round(status?.uptimeMs ?? null),
    votes: status?.votes ?? false,
    members: status?.members.map(({ name, address, since }) => ({ uid: name, address, since })) ?? [],
    peers: status?.peers.map(({ name, heardMs, answers }) => ({ uid: name, heard_ms: round(heardMs), answers })) ?? [],
    troubles: status?.troubles ?? [],
    secrets: status?.secrets === undefined ? null : secretsToJson(status.secrets),
    rules: status?.rules ?? null,
    machine: status?.machine ?? null,
    usage: status?.usage === undefined ? null : usageToJson(status.usage),
    quota: status?.usage?.quota ?? null,
    ...(status?.noRoom && { no_room: status.noRoom }),
    ...(status?.credentials && (status.credentials.tokens ?? status.credentials.certificateExpiresMs) !== null && {
      tokens_fingerprint: status.credentials.tokens,
      certificate_expires_ms: status.credentials.certificateExpiresMs,
      credential_warnings: status.credentials.warnings,
    }),
    capacity: status?.capacity?.map(capacityToJson) ?? [],
    transfer: status?.transfer === undefined ? null : transferToJson(status.transfer),
  };
}

function usageToJson(usage: StoreUsage): Record<string, number> {
  const { bytes, maxBytes, keys, leases, leaseBytes, maxLeaseBytes, indexBytes } = usage;
  return {
    bytes,
    max_bytes: maxBytes,
    keys,
    leases,
    lease_bytes: leaseBytes,
    max_lease_bytes: maxLeaseBytes,
    ...(indexBytes && { index_bytes: indexBytes }),
  };
}

function capacityToJson(report: CapacityReport): Record<string, unknown> {
  const { resource, level, limitBytes, neededBytes, neededAtQuotaBytes } = report;
  return {
    resource,
    level,
    limit_bytes: limitBytes,
    needed_bytes: neededBytes,
    needed_at_quota_bytes: neededAtQuotaBytes,
  };
}

function secretsToJson({ fingerprints, allowsSigned, stragglers }: SecretsReport): Record<string, unknown> {
  return {
    fingerprints,
    allows_signed: allowsSigned,
    stragglers: stragglers.map(({ heardMs, ...client }) => ({ ...client, heard_ms: heardMs })),
  };
}

function round(ms: number | null): number | null {
  return ms === null ? null : Math.round(ms);
}

/** Formats the outcome of a write. `value` is `null` for a delete. */
export function outcomeToJson(value: string | null, outcome: ProposeOutcome): Record<string, unknown> {
  const isChosen = outcome.outcome === "chosen";
  return {
    outcome: outcome.outcome,
    instance_number: isChosen ? outcome.instanceNumber : null,
    value,
    node: outcome.node,
    reason: isChosen ? null : outcome.reason,
    ...(isChosen && outcome.result !== null && { result: outcome.result }),
    ...("kind" in outcome && { kind: outcome.kind }),
    ...("data" in outcome && { data: outcome.data }),
  };
}

/** Adds the `kind` to the outcome of a command that was not chosen. */
export function withKind(outcome: ProposeOutcome): ProposeOutcome & { readonly kind?: string } {
  return outcome.outcome === "not_chosen" ? { ...outcome, kind: kindOf(outcome) } : outcome;
}

export function failedQueryToJson(failure: ReadFailure): ReadFailure & { readonly kind: string } {
  const { code: _internal, ...fields } = { code: null, ...failure };
  return { ...fields, kind: kindOf(failure) };
}
