import { ACTION_BUGS } from "./actions.ts";
import { BATCH_BUGS } from "./batches.ts";
import { BOOTSTRAP_BUGS } from "./bootstrap.ts";
import { type Bug, SOURCES } from "./bug.ts";
import { CHAIN_BUGS } from "./chain.ts";
import { JOURNAL_BUGS } from "./journal.ts";
import { COMMAND_BUGS } from "./commands.ts";
import { CONNECTION_BUGS } from "./connections.ts";
import { DISK_BUGS } from "./disk.ts";
import { FLOW_CONTROL_BUGS } from "./flow_control.ts";
import { IDENTITY_BUGS } from "./identity.ts";
import { LEASE_BUGS } from "./leases.ts";
import { MEMBER_BUGS } from "./members.ts";
import { MIGRATION_BUGS } from "./migrations.ts";
import { MODE_BUGS } from "./modes.ts";
import { OPERATION_BUGS } from "./operations.ts";
import { ORDINARY_EVENT_BUGS } from "./ordinary_events.ts";
import { PROMISE_BUGS } from "./promises.ts";
import { QUORUM_BUGS } from "./quorums.ts";
import { READ_BUGS } from "./reads.ts";
import { REPLICA_BUGS } from "./replicas.ts";
import { SESSION_BUGS } from "./sessions.ts";
import { STORE_BUGS } from "./store.ts";
import { TRANSFER_BUGS } from "./transfers.ts";
import { WATCH_BUGS } from "./watches.ts";

/** All planted bugs, sorted by name. */
export const BUGS: readonly Bug[] = [
  ...QUORUM_BUGS,
  ...PROMISE_BUGS,
  ...DISK_BUGS,
  ...JOURNAL_BUGS,
  ...TRANSFER_BUGS,
  ...CHAIN_BUGS,
  ...COMMAND_BUGS,
  ...ACTION_BUGS,
  ...BATCH_BUGS,
  ...CONNECTION_BUGS,
  ...FLOW_CONTROL_BUGS,
  ...SESSION_BUGS,
  ...LEASE_BUGS,
  ...READ_BUGS,
  ...BOOTSTRAP_BUGS,
  ...MEMBER_BUGS,
  ...IDENTITY_BUGS,
  ...REPLICA_BUGS,
  ...MIGRATION_BUGS,
  ...MODE_BUGS,
  ...OPERATION_BUGS,
  ...ORDINARY_EVENT_BUGS,
  ...STORE_BUGS,
  ...WATCH_BUGS,
].map((bug) => ({ source: SOURCES.safety, ...bug })).sort((a, b) => a.name < b.name ? -1 : 1);

/** Looks up a planted bug by its `--bug` name. */
export function findBug(name: string): Bug | undefined {
  return BUGS.find((bug) => bug.name === name);
}
