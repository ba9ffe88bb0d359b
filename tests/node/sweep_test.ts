import { Sweep } from "../../src/node/log/sweep.ts";
import { DEFAULT_SIZES, type Sizes } from "../../src/node/sizes.ts";
import type { InstanceChanges } from "../../src/store/rows/changes.ts";
import { Contents } from "../../src/store/rows/contents.ts";
import { assert, assertEquals } from "../assert.ts";

/** Overwrites ten keys again and again. Returns the number of segments, how many have a page, and what a start reads. */
function overwrite(sizes: Sizes): { segments: number; pages: number; isRestored: boolean } {
  const sweep = new Sweep(new Contents(), 1, sizes);
  const files = new Map<string, NonNullable<ReturnType<Sweep["cut"]>>>();
  sweep.save("d", 1);
  for (let at = 1; at <= 500; at++) {
    const record: InstanceChanges = [at, [[`k${at % 10}`, `v${at}`, at]]];
    sweep.contents.replay(record[1]);
    sweep.contents.record(record);
    const segment = sweep.cut(false, null);
    if (segment === null) continue;
    files.set(sweep.nextName, segment);
    sweep.written(segment);
  }
  const loaded = new Sweep(new Contents(), 1, sizes);
  loaded.load(sweep.save("d", 501)[0], sweep.contents.digest.bytes, (name) => files.get(name)!);
  const pages = [...files.values()].filter(({ pageWeight }) => pageWeight > 0).length;
  return { segments: files.size, pages, isRestored: loaded.contents.digest.sum === sweep.contents.digest.sum };
}

Deno.test("most segments of a short log have no page, unless the disk has no space for a history", () => {
  const sizes = { ...DEFAULT_SIZES, segment: 2000 };
  const short = overwrite(sizes);
  assert(short.isRestored && short.pages > 0 && short.pages < short.segments / 4, JSON.stringify(short));
  for (const tight of [{ kept: 0 }, { savesSpace: true }]) {
    const { segments, pages, isRestored } = overwrite({ ...sizes, ...tight });
    assertEquals([pages, isRestored], [segments, true]);
  }
});
