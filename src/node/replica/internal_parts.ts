import type { SharedParts } from "./context.ts";
import { createRuntime, type RuntimeNode } from "../machine/runtimes.ts";
import { EntrySize } from "./entry_size.ts";
import type { PartClasses } from "./part_classes.ts";
import type { Room } from "./room/room.ts";

/**
 * The parts in `node[PARTS]`. Their names are not public, so they can change, and cannot clash with those of a
 * subclass.
 *
 * @internal
 */
export interface InternalParts extends SharedParts {
  /** Limits the size of a batch. */
  readonly entrySize: EntrySize;
  /** Tracks the members' free memory and disk space. */
  readonly room: Room;
}

export function buildInternalParts(node: RuntimeNode, classes: Required<PartClasses>): InternalParts {
  const { heartbeats } = node;
  const room = new classes.Room(node, heartbeats);
  return { links: null, entrySize: new EntrySize(node, heartbeats), room, runtime: createRuntime(node, classes, room) };
}
