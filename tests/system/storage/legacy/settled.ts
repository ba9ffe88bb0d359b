import assert from "node:assert";
import { emptyMachine } from "../../../../src/cli/recovery/source.ts";
import type { NodeState } from "../../../../src/node/node_state.ts";
import { convert } from "../../../../src/system/storage/legacy/conversion.ts";
import type { Survivor } from "../../../../src/system/storage/recovery.ts";

/** Returns a state that has all its rows in its snapshot, with its vote applied as `recover` does. */
export function settled(state: NodeState): Survivor {
  const read = () => assert.fail("the state has no log");
  const files = { read, readJournal: read };
  const { log: _, segments, snapshot: { digest: __, ...snapshot }, ...rest } = convert(
    state,
    state.acceptor.acceptedValue,
    files,
    { emptyMachine },
  );
  const pages = Array.from(segments!(), ({ page }) => page);
  const store = snapshot.store && { store: { ...snapshot.store, leases: pages.flatMap(({ leases }) => leases) } };
  return { ...rest, snapshot: { ...snapshot, machine: pages.flatMap(({ rows }) => rows), ...store } };
}
