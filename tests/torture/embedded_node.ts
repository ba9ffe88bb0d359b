// A program that embeds a node, and takes the arguments of `paxos serve`. It runs in a project from node_js_project.ts.
import process from "node:process";
import { pathToFileURL } from "node:url";
import { parseArgs } from "node:util";
import { type NodeEvent, runNode } from "@paxos/paxos/server";

/**
 * Starts the node, and exits when it ends. Nothing handles uncaught errors, so that a test notices those of the node.
 */
export async function serve(onEvent: (event: NodeEvent) => void = () => {}): ReturnType<typeof runNode> {
  const text = { type: "string" } as const;
  const flag = { type: "boolean" } as const;
  const { positionals: [, name], values } = parseArgs({
    allowPositionals: true,
    options: { config: text, node: text, master: flag, join: flag, quiet: flag },
  });
  // Node.js queues what a full pipe does not take, and a kill would lose it.
  (process.stdout as { _handle?: { setBlocking?(blocks: boolean): void } })._handle?.setBlocking?.(true);
  const node = await runNode({
    name: name!,
    config: values.config!,
    master: values.master ?? false,
    join: values.join ?? false,
    ...values.node !== undefined && { machine: (await import(pathToFileURL(values.node).href)).default },
    // The checker reads the chosen entries, also with a secret.
    verbose: true,
    log(event) {
      if (event.kind === "listening") console.log(`node ${name} listens on ${event.address}`);
      if ("text" in event) console.log(`${event.kind === "trouble" ? "warning" : event.kind}: ${event.text}`);
      onEvent(event);
    },
  });
  node.finished.then((error) => process.exit(error === null ? 0 : 1));
  return node;
}

if (import.meta.main) {
  const node = await serve();
  process.once("SIGTERM", () => node.stop());
}
