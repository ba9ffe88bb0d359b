// Finds the collections that have items, but that this node's file does not declare, as after a rename in the editor.
import { DATA_VERSION } from "../../apply/chain_state.ts";
import type { ShortageCode, ShortageReport } from "../../protocol/diagnostic.ts";
import type { Hello } from "../../protocol/heartbeat.ts";
import { fnv1a } from "../../state/hash.ts";
import { MACHINE_PREFIX } from "../../state/machine_keys.ts";
import { endOfPrefix } from "../../state/store/key_order.ts";
import type { KeyedNode } from "../runtime_node.ts";
import { listOf } from "../calls/call_names.ts";

export type Rename = Readonly<{ from: string; to: string }>;

/** Returns the names of the collections that have items. */
function storedCollections({ state: { store } }: KeyedNode): string[] {
  const names: string[] = [];
  // The library's own rows start with a dot, which sorts before all letters.
  let [row] = store?.rows.from(`${MACHINE_PREFIX}A`) ?? [];
  while (row?.[0].startsWith(MACHINE_PREFIX)) {
    const [start, name] = /^[^/]*\/([^/]*)\//.exec(row[0]) ?? [];
    if (name !== undefined) names.push(name);
    [row] = store!.rows.from(start === undefined ? `${row[0]}\0` : endOfPrefix(start));
  }
  return names;
}

/**
 * Returns a collection with items that the peer declares and this node does not, and an empty one for which the reverse
 * holds. A peer before 0.9 does not tell, so it may be such a peer.
 */
export function seemingRename(node: KeyedNode, peer: Hello["build"]): Rename | null {
  const stored = storedCollections(node);
  const { collections: own = stored } = node.state.runner.program;
  const isDeclared = (name: string): boolean | undefined => peer?.collections?.includes(fnv1a(name));
  const from = stored.find((name) => !own.includes(name) && isDeclared(name) !== false);
  const to = own.find((name) => !stored.includes(name) && isDeclared(name) !== true);
  return from === undefined || to === undefined ? null : { from, to };
}

export function renameAdvice({ from, to }: Rename): string {
  return `if it is now called ${to}, declare that with collection({ storedAs: "${from}" }); ` +
    "otherwise keep declaring it until a walk has deleted its items";
}

export function lostCollectionFindings(node: KeyedNode, awaited: readonly string[]): ShortageReport<ShortageCode>[] {
  const { name, heartbeats, peers, state: { runner: { program: { collections } }, [DATA_VERSION]: data } } = node;
  if (collections === undefined || data.isRestoring || data.blocker?.kind === "older" || awaited.length > 0) return [];
  const lacking = storedCollections(node).filter((stored) => !collections.includes(stored));
  if (lacking.length === 0) return [];
  const builds = peers.flatMap((peer) => heartbeats.last(peer)?.build ?? []);
  const rename = builds.filter((build) => build.collections).map((build) => seemingRename(node, build)).find(Boolean);
  // During a deploy that adds a collection, the old nodes lack it.
  const lost = lacking.filter((lacked) =>
    lacked === rename?.from || !builds.some((build) => build.collections?.includes(fnv1a(lacked)))
  );
  if (lost.length === 0) return [];
  return [{
    code: "undeclared_collection",
    text: `the file of node ${name} does not declare ${listOf(lost)}, so its calls cannot see those stored items`,
    next: rename ? renameAdvice(rename) : `after a rename, give the new collection storedAs: "${lost[0]}"; ` +
      "otherwise declare it again, and delete its items with a walk",
  }];
}
