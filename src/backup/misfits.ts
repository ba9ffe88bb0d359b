// Finds the items of a backup that do not fit the state machine, before any is written. The command line does not have
// the machine's code, so a node checks them page by page.
import type { CallOptions, PaxosClient, StatusResult } from "../client/client.ts";
import { isFormer, isNewMisfit, isRecorded, withMisfits } from "../machine/deploys/build_record.ts";
import { MARKER_PREFIX, parseLayout } from "../machine/deploys/layout.ts";
import type { PageReport, PageRow } from "../machine/indexes/page_check.ts";
import { DUPLICATE, MAX_MISFITS, OTHER_KINDS } from "../machine/indexes/misfit_counts.ts";
import type { Misfits } from "../machine/indexes/misfits.ts";
import { LAYOUT_KEY, MACHINE_PREFIX } from "../machine/machine_keys.ts";
import type { BuildRecord } from "../machine/program.ts";
import { CHECK_QUERY } from "../protocol/requests.ts";
import { counted } from "../system/platform/counted.ts";
import type { Items, OnProgress } from "./item.ts";
import { firstMachineItem, layoutOf, withoutBuilds } from "./machine_header.ts";
import { Spool } from "./spool.ts";
import { refuseUnlessForced } from "./store_contents.ts";

/** A page keeps a node busy for a few milliseconds. It has fewer items than a check counts. */
const PAGE = { items: 250, units: 100_000 };
const STATUS_MS = 1000;
const MAX_NAMED = 5;
const NOT_DECLARED = "the collection is not declared";
const NO_RECORD: BuildRecord = { ids: [], outline: 0, source: 0, former: [], collections: [], misfits: [] };
const IF_FORCED = "or add --force: the machine then refuses calls until any items that do not fit are repaired";

export interface MachineNode {
  readonly name: string;
  readonly machine: NonNullable<StatusResult["machine"]>;
}

export interface CheckOptions {
  /** Whether the source is known to be as a cluster has stored it. */
  readonly isIntact?: boolean | undefined;
  /** If this is set, a failed check is passed to it, and does not stop the restore. */
  readonly onForced?: ((problem: string) => void) | undefined;
}

/** `count` may exceed `MAX_MISFITS`. */
type Finding = Pick<Misfits, "check" | "kind" | "count" | "isUnknownField" | "isConverted" | "example">;

/** Returns a node with the build that most nodes have. During a deploy, that one takes over the restored items. */
export async function decidingNode(client: PaxosClient, known: MachineNode): Promise<MachineNode> {
  const names = [...client.nodes];
  const statuses = await Promise.all(names.map((name) => client.status(name, { timeoutMs: STATUS_MS })));
  const nodes = statuses.flatMap((status, at) =>
    status?.machine ? [{ name: names[at]!, machine: status.machine }] : []
  );
  // Bundles of one source have different IDs, but the same outline.
  const votes = ({ machine }: MachineNode, part: "outline" | "id"): number =>
    nodes.filter((other) => other.machine.build?.[part] === machine.build?.[part]).length;
  nodes.sort((a, b) => votes(b, "outline") - votes(a, "outline") || votes(b, "id") - votes(a, "id"));
  return nodes[0] ?? known;
}

/** Returns the items to restore. Throws a `ReadError` if they do not fit the node's build, unless that is forced. */
export async function checkItems(
  client: PaxosClient,
  source: Items,
  { name: node, machine: { build } }: MachineNode,
  { isIntact, onForced, ...call }: CheckOptions & CallOptions,
  onProgress?: OnProgress,
): Promise<Items> {
  const saved = parseLayout(layoutOf(source)).deploy?.build;
  // The build has served these very items, whatever is wrong with them.
  if (build === undefined || (isIntact && isRecorded(saved, build.id))) return source;
  let record = saved ?? NO_RECORD;
  let problem: string;
  let advice = "Try again";
  try {
    const ask = (rows: readonly PageRow[]) => askNode(client, rows, { ...call, node });
    const found = await findMisfits(source, record, ask, onProgress);
    // Like the nodes, accept the fields that a later build has added, or that no build has recorded.
    const isLenient = saved === undefined || isFormer(saved, { ...build, isDeclared: false });
    const fields = found.filter(({ isUnknownField, isConverted }) => isLenient && isUnknownField && !isConverted);
    const misfits = found.filter((one) =>
      !fields.includes(one) && isNewMisfit(record, { ...one, count: Math.min(one.count, MAX_MISFITS) })
    );
    if (misfits.length === 0) return source;
    if (saved === undefined) record = withMisfits(record, fields.map(({ check, kind }) => ({ check, kind })));
    problem = `the items do not fit the state machine of node ${node}: ${describe(misfits)}`;
    advice = "Use another backup, deploy a build that fits";
  } catch (error) {
    if (!(error instanceof CheckFailure)) throw error;
    problem = `node ${node} cannot check the items: ${error.message}`;
  }
  refuseUnlessForced(problem, `${advice}, ${IF_FORCED}`, onForced);
  return withoutBuilds(source, record);
}

function describe(misfits: readonly Finding[]): string {
  const named = misfits.slice(0, MAX_NAMED).map(({ check, kind, count, example }) =>
    `${counted(count, kind === DUPLICATE ? "duplicate key" : "item")} in ${check.replace(".(schema)", "")} (${example})`
  );
  return [...named, ...misfits.length > MAX_NAMED ? ["and others"] : []].join("; ");
}

class CheckFailure extends Error {}

async function askNode(client: PaxosClient, rows: readonly PageRow[], call: CallOptions): Promise<PageReport> {
  const found = await client.getOrQuery({ ...call, key: JSON.stringify([CHECK_QUERY, rows]), local: true });
  if (found.outcome !== "value") throw new CheckFailure(found.reason);
  return JSON.parse(found.value!);
}

async function findMisfits(
  source: Items,
  record: BuildRecord,
  ask: (rows: readonly PageRow[]) => Promise<PageReport>,
  onProgress?: OnProgress,
): Promise<Finding[]> {
  const findings = new Map<string, Finding>();
  const add = (found: Finding): void => {
    const id = `${found.check} ${found.kind}`;
    const known = findings.get(id);
    findings.set(id, known ? { ...known, count: known.count + found.count } : found);
  };
  const layout = layoutOf(source);
  const context: PageRow[] = [[MACHINE_PREFIX, firstMachineItem(source)!.value]];
  if (layout !== undefined) context.push([LAYOUT_KEY, layout]);
  const { prefixes, collections } = await ask(context);
  const lost = record.collections.filter((name) => !collections.includes(name));
  using entries = new Spool<readonly [indexAndKey: string, index: string, key: string]>();
  const markers = new Map<string, PageRow>();
  let page: PageRow[] = [];
  let units = 0;
  let done = 0;
  const send = async (): Promise<void> => {
    const { misfits, unique } = await ask([...context, ...page]);
    misfits.forEach(add);
    for (const [index, indexKey, key] of unique) entries.add([index + indexKey, index, key]);
    [page, units] = [[], 0];
  };
  for (const { key, value } of source.items()) {
    onProgress?.("checking the items", done++, source.count);
    // Markers come before the collections.
    if (key.startsWith(MARKER_PREFIX)) markers.set(MACHINE_PREFIX + key.slice(MARKER_PREFIX.length), [key, value]);
    const check = lost.find((name) => key.startsWith(`${MACHINE_PREFIX}${name}/`));
    if (check) add({ check, kind: OTHER_KINDS, count: 1, isUnknownField: true, example: `${key}: ${NOT_DECLARED}` });
    if (!prefixes.some((prefix) => key.startsWith(prefix))) continue;
    if (page.length >= PAGE.items || (units > 0 && units + value.length > PAGE.units)) await send();
    page.push([key, value]);
    if (markers.has(key)) page.push(markers.get(key)!);
    units += key.length + value.length;
  }
  if (page.length > 0) await send();
  for (const duplicate of duplicatesIn(entries)) add(duplicate);
  return [...findings.values()];
}

/** Yields one finding for each index key that several items have. */
function* duplicatesIn(entries: Iterable<readonly [string, string, string]>): Generator<Finding, void> {
  let first = { indexKey: "", key: "", count: 0 };
  for (const [indexKey, check, key] of entries) {
    if (indexKey !== first.indexKey) first = { indexKey, key, count: 0 };
    if (++first.count !== 2) continue;
    yield { check, kind: DUPLICATE, count: 1, isUnknownField: false, example: `${first.key} and ${key}` };
  }
}
