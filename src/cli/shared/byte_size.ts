import { UsageError } from "../../system/platform/errors.ts";
import { MAX_QUOTA_BYTES, MIN_QUOTA_BYTES } from "../../store/limits.ts";

const UNIT_BYTES: Readonly<Record<string, number>> = {
  ...{ "": 1, b: 1, kb: 1e3, mb: 1e6, gb: 1e9 },
  ...{ kib: 2 ** 10, mib: 2 ** 20, gib: 2 ** 30 },
};

/**
 * Parses a size such as `500MB`, `0.5 GB` or `64MiB`. Without a unit it is in bytes. `name` appears in the
 * `UsageError`.
 */
export function parseQuota(text: string, name: string = "SIZE"): number {
  const [, number, unit = ""] = /^(\d+\.?\d*|\.\d+) ?(b|[kmg]i?b|)$/.exec(text.toLowerCase()) ?? [];
  const bytes = Math.round(Number(number) * UNIT_BYTES[unit]!);
  if (bytes >= MIN_QUOTA_BYTES && bytes <= MAX_QUOTA_BYTES) return bytes;
  const size = Number.isFinite(bytes) && unit !== "" ? `, which is ${bytes} bytes` : "";
  throw new UsageError(`${name} is ${JSON.stringify(text)}${size}: use a size from 1kB to 1GB, such as 500MB or 64MiB`);
}
