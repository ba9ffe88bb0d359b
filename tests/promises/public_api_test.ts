// The API must neither shrink nor grow by accident.
import { fromFileUrl } from "@std/path";
import { assert, assertEquals } from "../assert.ts";
import { longTest, systemTest } from "../permissions.ts";
import { deno, exportNamesOf } from "./exports.ts";
import listed from "./public_api.json" with { type: "json" };
import { releasesWith } from "./recordings.ts";

const root = fromFileUrl(new URL("../../", import.meta.url));

systemTest("the entry points export exactly the names in public_api.json", async () => {
  const actual = await exportNamesOf(root);
  const [now, before] = [actual, listed].map((api) =>
    new Set(Object.entries(api).flatMap(([entry, names]) => names.map((name) => `${entry}: ${name}`)))
  );
  assertEquals([...before!.difference(now!)], [], "programs may use these exports: keep them");
  assertEquals([...now!.difference(before!)], [], "if users need these exports, add them to public_api.json");
});

longTest("the recorded programs still compile", async () => {
  const folders = releasesWith("programs").map((name) => `tests/promises/${name}`);
  assert(folders.length > 0);
  await deno(["check", "--quiet", "--import-map=src/npm_import_map.json", ...folders], root);
});
