import type { Segment } from "../../node/log/files.ts";
import { DEFAULT_SIZES } from "../../node/sizes.ts";
import { ConfigurationError } from "../../system/platform/errors.ts";
import { ChainState } from "../../store/chain_state.ts";
import { OVERHEAD_BYTES } from "../../store/rows/changes.ts";
import { DEFAULT_QUOTA_BYTES, itemTooLarge, MAX_KEYS, MAX_QUOTA_BYTES } from "../../store/limits.ts";
import { Members } from "../../store/members.ts";
import { revisionAt, type Row } from "../../store/steps.ts";
import { segmentOfRows, type Survivor } from "../../system/storage/recovery.ts";
import { firstMachineItem, headerProblem, machineOf, withoutIndexRows } from "../../backup/machine_header.ts";
import { type Backup, type Item, quotaFor, type ReadOptions } from "../../backup/item.ts";
import { createRow, pickContent, rowBytes, rowHash } from "../../store/rows/row.ts";
import { REFUSALS } from "../../store/refusals.ts";

/**
 * Turns a backup into a state. For the ETags, its keys are written at `writtenAt`, an instance that the old cluster
 * never reached.
 */
export function survivorOfBackup(backup: Backup, writtenAt: number, { warn, onProgress }: ReadOptions): Survivor {
  const { instance: instanceNumber = 0, quota: oldQuota, prefix, cluster_id: id = "" } = backup.origin;
  const refuse = (problem: string | null | undefined) => {
    if (problem) throw new ConfigurationError(`Cannot load ${backup.source}: ${problem}.`);
  };
  if (prefix) {
    refuse(
      `it has only the keys that begin with ${prefix}, so the new cluster would lack all others. Use a backup, or ` +
        'if you need no other keys, delete its lines with "prefix" and "backup_checksum"',
    );
  }
  const header = firstMachineItem(backup);
  refuse(headerProblem(backup.origin, header));
  const runs = machineOf(header);
  const machine = runs !== null && backup.origin.backup_machine !== undefined && { runs };
  if (runs !== null && !machine) {
    warn(
      `warning: the new cluster runs no state machine, unless you add "backup_machine": "${runs.name}" to the backup`,
    );
  }
  // Check the ID, because the file can be edited and peers would drop heartbeats with a malformed one.
  const predecessors = /^\w{1,32}$/.test(id) ? [[id, instanceNumber] as const] : [];
  const origin = { instanceNumber, predecessors };
  const source = machine ? withoutIndexRows(backup) : backup;
  const segments = () => segmentsOf(source.items(), writtenAt);
  let sum = 0;
  let keys = 0;
  let bytes = 0;
  let next = 0;
  for (const { page } of segments()) {
    for (const row of page.rows) {
      const [key, value] = row;
      refuse(itemTooLarge({ key, value }));
      sum = sum + rowHash(row) >>> 0;
      bytes += rowBytes(row);
    }
    next++;
    onProgress?.("measuring", keys += page.rows.length, source.count);
  }
  if (bytes > MAX_QUOTA_BYTES) refuse(REFUSALS.valuesFull(bytes, MAX_QUOTA_BYTES).text);
  if (keys > MAX_KEYS) refuse(`it has ${keys} keys, and ${MAX_KEYS} is the limit`);

  const quota = quotaFor(bytes, oldQuota);
  if (quota !== (oldQuota ?? DEFAULT_QUOTA_BYTES)) {
    warn(
      `warning: the values take ${bytes} bytes, so the new cluster has a quota of ${quota / 1e6} MB: see paxos quota`,
    );
  }
  const snapshot = { ...new ChainState(new Members([])).summary(), ...machine, quota, digest: { sum, keys, bytes } };
  return { ...origin, snapshot, log: { generation: 1, first: 0, next, tail: [] }, segments };
}

/** Yields the pages of a checkpoint. */
function* segmentsOf(items: Iterable<Item>, instanceNumber: number): Generator<Segment, void> {
  const revision = revisionAt(instanceNumber);
  let rows: Row[] = [];
  let weight = 0;
  for (const item of items) {
    if (weight >= 2 * DEFAULT_SIZES.segment) {
      yield segmentOfRows(rows);
      [rows, weight] = [[], 0];
    }
    rows.push(createRow(item.key, item.value, revision, revision, pickContent(item)));
    weight += item.key.length + item.value.length + OVERHEAD_BYTES;
  }
  yield segmentOfRows(rows);
}
