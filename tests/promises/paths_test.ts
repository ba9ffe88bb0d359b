// Programs beside a checkout import the exported files by path, and installed programs name files of their package.
import deno from "../../deno.json" with { type: "json" };
import { assert, assertEquals } from "../assert.ts";
import { systemTest } from "../permissions.ts";
import { exists } from "../support/documents.ts";

/** Each path that an export has had in a release. */
const RELEASED_PATHS: Readonly<Record<keyof typeof deno.exports, readonly string[]>> = {
  ".": ["src/node.ts", "src/mod.ts"],
  "./core": ["src/paxos/core.ts"],
  "./client": ["src/client/client.ts"],
  "./machine": ["src/machine/machine.ts"],
  "./simulator": ["src/sim/simulator.ts"],
  "./server": ["src/runtime/run_node.ts", "src/server/run_node.ts", "src/embed/run_node.ts"],
  "./cli": ["main.ts"],
};

systemTest("every path that an export has had in a release exports the same as its name", async () => {
  for (const [name, today] of Object.entries(deno.exports)) {
    const expected = { ...await import(`../../${today}`) };
    for (const path of RELEASED_PATHS[name as keyof typeof deno.exports]) {
      assertEquals({ ...await import(`../../${path}`) }, expected, path);
    }
  }
});

systemTest("the files that the manual or a running program of a release names keep their paths", () => {
  // A running `elect` or `watch` starts its helpers with the import map that it was started with, even after an
  // upgrade.
  const importMaps = ["src/npm_import_map.json", "src/npm/global_import_map.json", "src/npm/local_import_map.json"];
  for (const path of [...importMaps, "src/containers/Dockerfile"]) assert(exists(path), path);
});
