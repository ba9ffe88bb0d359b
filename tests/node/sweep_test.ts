import { Sweep } from "../../src/node/log/sweep.ts";
import { DEFAULT_SIZES, type Sizes } from "../../src/node/sizes.ts";
import type { InstanceChanges } from "../../src/store/rows/changes.ts";
import { Contents } from "../../src/store/rows/contents.ts";
import { assert } from "../assert.ts";

/** Overwrites 40 keys again and again. Returns the weight of all pages, and whether a start finds the same store. */
function overwrite(sizes: Sizes): { pageWeight: number; isRestored: boolean } {
  const sweep = new Sweep(new Contents(), 1, sizes);
  const files = new Map<string, NonNullable<ReturnType<Sweep["cut"]>>>();
  sweep.save("d", 1);
  for (let at = 1; at <= 500; at++) {
    const record: InstanceChanges = [at, [[`k${at % 40}`, `v${at}`, at]]];
    sweep.contents.replay(record[1]);
    sweep.contents.record(record);
    const segment = sweep.cut(false, null);
    if (segment === null) continue;
    files.set(sweep.nextName, segment);
    sweep.written(segment);
  }
  const loaded = new Sweep(new Contents(), 1, sizes);
  loaded.load(sweep.save("d", 501)[0], sweep.contents.digest.bytes, (name) => files.get(name)!);
  const pageWeight = files.values().reduce((sum, segment) => sum + segment.pageWeight, 0);
  return { pageWeight, isRestored: loaded.contents.digest.sum === sweep.contents.digest.sum };
}

Deno.test("a short change log uses smaller pages of keys, unless the disk has no space for a history", () => {
  const sizes = { ...DEFAULT_SIZES, segment: 2000 };
  const short = overwrite(sizes);
  assert(short.isRestored);
  for (const tight of [{ kept: 0 }, { savesSpace: true }]) {
    const { pageWeight, isRestored } = overwrite({ ...sizes, ...tight });
    assert(isRestored && pageWeight > 2 * short.pageWeight, `${pageWeight} and ${short.pageWeight}`);
  }
});
