// Finds the collections that have items, but that this node's build does not declare, as after a rename in the editor.
import { foldersIn } from "../run/key_counts.ts";
import { Workspace } from "../run/workspace.ts";
import type { FindingCode, FindingReport } from "../../protocol/diagnostic.ts";
import type { Hello } from "../../protocol/heartbeat.ts";
import { fnv1a } from "../../common/hash.ts";
import { MACHINE_PREFIX } from "../machine_keys.ts";
import type { MachineNode } from "../run/runtime_node.ts";
import { listOf } from "../run/call_names.ts";

type PeerBuild = Hello["build"];

/** Returns the names of the collections that have items. */
function storedCollections({ state: { store } }: MachineNode): string[] {
  // The library's own rows start with a dot.
  return [...foldersIn(new Workspace(store.rows, false, Infinity), MACHINE_PREFIX)].filter((name) => name >= "A");
}

function hashOf(collections: readonly string[]): number {
  return fnv1a(collections.toSorted().join());
}

/** Leaves out the names unless the peer may need them, so that a heartbeat usually fits in one packet. */
export function collectionFields(
  { state: { program: { collections } } }: MachineNode,
  known: Hello | null,
): Pick<NonNullable<PeerBuild>, "collections" | "collectionsHash"> {
  const collectionsHash = hashOf(collections);
  const isNeeded = (known?.build?.collectionsHash ?? collectionsHash) !== collectionsHash;
  return { collectionsHash, ...(isNeeded && { collections: collections.map(fnv1a) }) };
}

/** Returns whether the peer has other collections, and will list them once it has received this node's current hash. */
export function awaitsCollections(node: MachineNode, peer: PeerBuild): boolean {
  const own = hashOf(node.state.program.collections);
  return (peer?.collectionsHash ?? own) !== own && peer?.collections === undefined;
}

/** Returns `undefined` if the peer has not listed its collections yet. */
function declares(peer: PeerBuild, name: string, own: readonly string[]): boolean | undefined {
  return peer?.collectionsHash === hashOf(own) ? own.includes(name) : peer?.collections?.includes(fnv1a(name));
}

/**
 * Returns a collection with items that this node lacks and the peer may declare, if this node also has an empty one
 * that the peer may lack.
 */
export function seemingRename(node: MachineNode, peer?: PeerBuild): string | undefined {
  const stored = storedCollections(node);
  const { collections: own } = node.state.program;
  if (!own.some((name) => !stored.includes(name) && declares(peer, name, own) !== true)) return undefined;
  return stored.find((name) => !own.includes(name) && declares(peer, name, own) !== false);
}

/** It has no parentheses, which `publicStatus` would take for the keys of items. */
export function lostCollectionAdvice(name: string): string {
  return `if you have renamed it, give the renamed collection the option storedAs: "${name}"; ` +
    "otherwise declare it again, until a walk has deleted its items";
}

export function lostCollectionFindings(node: MachineNode, awaited: readonly string[]): FindingReport<FindingCode>[] {
  const {
    name,
    peers,
    state: { program: { collections }, dataVersion: data },
    membership: { heartbeats },
  } = node;
  if (data.isRestoring || data.blocker?.kind === "older" || awaited.length > 0) return [];
  const builds = peers.map((peer) => heartbeats.last(peer)?.build);
  if (peers.some((peer) => awaitsCollections(node, heartbeats.of(peer)?.build))) return [];
  // During a deploy that adds a collection, the old nodes lack it.
  const isLost = (stored: string): boolean =>
    builds.every((build) => !declares(build, stored, collections) || seemingRename(node, build) === stored);
  const lost = storedCollections(node).filter((stored) => !collections.includes(stored) && isLost(stored));
  if (lost.length === 0) return [];
  const text = `the file of node ${name} does not declare ${listOf(lost)}, so its calls cannot see those stored items`;
  return [{ code: "undeclared_collection", text, next: lostCollectionAdvice(lost[0]!) }];
}
