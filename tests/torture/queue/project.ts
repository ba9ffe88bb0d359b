// A user's project, set up as in guides/install.md. Its files reach the checkout only through the package's entry
// points.
import { relative } from "node:path";
import { V8_FLAGS } from "../../../src/cli/shared/self.ts";
import importMap from "../../../src/npm_import_map.json" with { type: "json" };
import { fromFileUrl, join } from "../../../src/system/platform/paths.ts";
import type { Program } from "../../support/paxos_process.ts";
import { createNodeJsProject, EMBEDDED_NODE } from "../node_js_project.ts";

const EXAMPLES = "../../machine/examples/";
const FILES = [`${EXAMPLES}queue.ts`, "versions.ts", "clients.ts", "neighbours.ts", "ledger.ts", "schedule.ts"];

/** `secondVersion` names an export of versions.ts. With `nodeJs`, the project is that of guides/node-js.md instead. */
export async function createProject(directory: string, secondVersion: string, nodeJs?: string): Promise<void> {
  const write = (name: string, text: string) => Deno.writeTextFile(join(directory, name), text);
  await write("queue_2.ts", `export { ${secondVersion} as default } from "./versions.ts";\n`);
  if (nodeJs !== undefined) {
    return createNodeJsProject(directory, [EMBEDDED_NODE, ...FILES.map((file) => import.meta.resolve(`./${file}`))]);
  }
  const checkout = relative(await Deno.realPath(directory), fromFileUrl(new URL("../../../", import.meta.url)));
  // The tests cannot rely on reaching JSR.
  const std = Object.fromEntries(Object.entries(importMap.imports).filter(([name]) => name.startsWith("@std/")));
  const configuration = { links: [checkout], imports: { "@/": "./" }, scopes: { [`${checkout}/src/`]: std } };
  await write("deno.json", JSON.stringify(configuration));
  for (const file of FILES) {
    const text = await Deno.readTextFile(new URL(file, import.meta.url));
    await write(file.replace(EXAMPLES, ""), text.replaceAll(EXAMPLES, "@/"));
  }
}

export function programIn(directory: string, module: string, nodeJs?: string): Program {
  if (nodeJs !== undefined) return { command: nodeJs, args: [module] };
  return ["run", "-A", "--quiet", "--unstable-net", V8_FLAGS, `--config=${join(directory, "deno.json")}`, module];
}
