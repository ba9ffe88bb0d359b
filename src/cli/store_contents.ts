// Reads the whole store, for `backup` and `restore`.
import type { CallOptions, GetOutcome, PaxosClient } from "../client/client.ts";
import { toBase64 } from "../client/kv/encoding.ts";
import type { SetStep } from "../state/steps.ts";
import { ALL_VALUES } from "../state/values.ts";

/** A key with what a backup keeps of it. The unnamed value has the empty key. */
export type Item = Pick<SetStep, "key" | "value" | "flags"> & { readonly binary?: true };

export interface Contents {
  readonly items: readonly (Item & { readonly lease?: string })[];
  /** The node's instance number when the values were read. */
  readonly instance: number;
  readonly node: string;
  /** Whether the cluster has transactions. Otherwise it has only text. */
  readonly hasTransactions: boolean;
}

export type Failure = Exclude<GetOutcome, { outcome: "value" }>;

export async function readContents(
  client: PaxosClient,
  options: CallOptions & { readonly local?: boolean },
): Promise<Contents | Failure> {
  const found = await client.kv.list("", options);
  if (found.outcome === "value") {
    const items = found.entries.map(({ key, text, bytes, flags, lease }) => ({
      key,
      ...(text === null ? { value: toBase64(bytes), binary: true as const } : { value: text }),
      ...(flags && { flags }),
      ...(lease && { lease }),
    }));
    return { items, instance: found.nodeInstanceNumber, node: found.node, hasTransactions: true };
  }
  // Text reads would silently miss binary values, so they are no fallback for other failures.
  if (found.outcome === "unknown" || !found.unsupported) return found;
  const [named, unnamed] = await Promise.all([ALL_VALUES, ""].map((key) => client.get({ ...options, key })));
  if (named!.outcome !== "value") return named!;
  if (unnamed!.outcome !== "value") return unnamed!;
  const values: Record<string, string> = {
    ...(unnamed!.value !== null && { "": unnamed!.value }),
    ...JSON.parse(named!.value ?? "{}"),
  };
  const items = Object.entries(values).map(([key, value]) => ({ key, value }));
  const instance = Math.min(named!.nodeInstanceNumber, unnamed!.nodeInstanceNumber);
  return { items, instance, node: named!.node, hasTransactions: false };
}
