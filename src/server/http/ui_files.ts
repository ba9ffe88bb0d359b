// The files of the page at /ui, which are loaded and built like those of the lab. The npm package of the client
// replaces this module with one that contains them.
import type { UiFiles } from "./ui_route.ts";
import { bundleScript, HAS_SOURCES, load, loadModules, ROOT } from "./page_sources.ts";

const BUILT = `${ROOT}dist/ui/`;
const SCRIPT = "ui.js";

/** The source of each file. */
export const UI_FILES: Readonly<Record<string, string>> = {
  "index.html": "src/server/ui/index.html",
  "ui.css": "src/server/ui/ui.css",
  "page.css": "src/server/ui/page.css",
  "icon.svg": "src/server/ui/icon.svg",
  [SCRIPT]: "src/server/ui/main.ts",
};

let loaded: ReturnType<UiFiles> | null = null;

/** Loads the page into memory at its first visit. */
export const uiFiles: UiFiles = () =>
  loaded ??= loadFiles().catch((error: Error) => {
    loaded = null;
    // The visitor needs no token, so the message names no path.
    const advice = error instanceof Deno.errors.NotCapable
      ? "start the node with --allow-read for the folder of paxos, or --allow-net for its registry"
      : "check that the installation of paxos is complete, or that the node can reach the registry that it runs from";
    throw new Error(`the node cannot load the files of this page (${error.name}): ${advice}`);
  });

async function loadFiles(): ReturnType<UiFiles> {
  const files = new Map<string, Uint8Array<ArrayBuffer>>();
  for (const [name, source] of Object.entries(UI_FILES)) {
    files.set(name, await load(new URL(HAS_SOURCES ? ROOT + source : BUILT + name)));
  }
  if (!HAS_SOURCES) return files;
  files.set(SCRIPT, new TextEncoder().encode(`import "./${UI_FILES[SCRIPT]}";`));
  // Only what the page imports is served.
  for (const [name, script] of await loadModules(UI_FILES[SCRIPT]!)) files.set(name, new TextEncoder().encode(script));
  return files;
}

/** Builds the page into `dist/ui/`, for an executable or the JSR package. */
export async function bundleUi(): Promise<void> {
  Deno.mkdirSync(new URL(BUILT), { recursive: true });
  for (const [name, source] of Object.entries(UI_FILES)) {
    await Deno.writeFile(new URL(name, BUILT), await (name === SCRIPT ? bundleScript : load)(new URL(source, ROOT)));
  }
}
