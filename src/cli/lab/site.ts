// Builds the lab as a static site.
import { createHash } from "node:crypto";
import { existsSync, lstatSync } from "node:fs";
import { basename, resolve } from "node:path";
import { PAGE_FILES } from "../../learn/lab/files.ts";
import { ConfigurationError, osCode, osReason } from "../../system/platform/errors.ts";
import { dirname, fromFileUrl, join } from "../../system/platform/paths.ts";
import { tryParse } from "../../common/json.ts";
import { absentAsNull } from "../../system/storage/atomic_file.ts";
import { bundleScript, HAS_SOURCES, loadModules, ROOT } from "../../server/http/page_sources.ts";
import { ENTRY, loadPage } from "./page.ts";

/** The content of each file, by its path in the site. */
type Site = Map<string, Uint8Array | string>;

export const DEFAULT_FOLDER = "dist/lab";

/** Holds the hashes of the built files, by which the next build tells them from the user's. */
const MANIFEST = ".paxos-lab.json";

/** Builds the page that a package or an executable contains. */
export async function bundlePage(): Promise<void> {
  await buildSite(fromFileUrl(ROOT + DEFAULT_FOLDER), null);
}

/**
 * Writes the site, and returns the absolute path of its folder. `published` is its public URL, which link previews
 * need.
 */
export async function buildSite(path: string, published: string | null): Promise<string> {
  try {
    const folder = realPath(resolve(path));
    const root = HAS_SOURCES ? realPath(fromFileUrl(ROOT)) : null;
    // The npm package has the source, but no deno.json.
    const isCheckout = root !== null && existsSync(join(root, "deno.json"));
    if (root !== null && !isCheckout && join(folder, "/").startsWith(join(root, "/"))) {
      throw buildError(folder, "it is inside the installation of paxos");
    }
    const site = await loadSite(isCheckout, published);
    // A checkout's dist/ holds only build output, and is packaged as it is.
    if (!isCheckout || folder !== realPath(join(root, DEFAULT_FOLDER))) site.set(MANIFEST, nextManifest(folder, site));
    for (const [name, content] of site) {
      Deno.mkdirSync(dirname(join(folder, name)), { recursive: true });
      Deno.writeFileSync(join(folder, name), typeof content === "string" ? new TextEncoder().encode(content) : content);
    }
    return folder;
  } catch (error) {
    throw osCode(error) === null ? error : buildError(path, osReason(error));
  }
}

async function loadSite(isCheckout: boolean, published: string | null): Promise<Site> {
  const page = await loadPage();
  const site: Site = new Map(PAGE_FILES.keys().map((name) => [name, page.get(name)!]));
  const text = (name: string) => new TextDecoder().decode(page.get(name));
  if (isCheckout) site.set("lab.js", await bundleScript(new URL(ENTRY, ROOT)));
  else if (HAS_SOURCES) {
    // Write each module separately, because Deno would have to download its bundler. Rename .ts, which web servers take
    // for video, to .js.
    for (const [name, script] of (await loadModules(ENTRY)).set("lab.js", text("lab.js"))) {
      site.set(name.replace(/\.ts$/, ".js"), script.replace(/((?:from|import) "\.[^"]+)\.ts";/g, '$1.js";'));
    }
  }
  const prefix = (published ?? "").replaceAll("&", "&amp;").replaceAll('"', "&quot;");
  const html = text("index.html").replace('content="preview.png"', () => `content="${prefix}preview.png"`);
  return site.set("index.html", html);
}

/** Returns the new manifest. Throws if the site would replace anything but the unchanged files of an earlier build. */
function nextManifest(folder: string, site: Site): string {
  const hashOf = (content: Uint8Array | string) => createHash("sha256").update(content).digest("hex");
  const hashes = readManifest(folder);
  const conflicts: string[] = [];
  for (const [name, content] of site) {
    const file = join(folder, name);
    const hash = hashOf(content);
    const found = lstatSync(file, { throwIfNoEntry: false });
    if (found && !(found.isFile() && [hash, hashes[name]].includes(hashOf(Deno.readFileSync(file))))) {
      conflicts.push(name);
    }
    hashes[name] = hash;
  }
  if (conflicts.length > 0) {
    const reason = `that would overwrite ${conflicts.join(", ")}, which may hold your own work`;
    throw buildError(folder, reason, `Move ${conflicts.length > 1 ? "them" : "it"} away, or choose`);
  }
  return JSON.stringify(hashes, null, 2);
}

function readManifest(folder: string): Record<string, unknown> {
  const text = absentAsNull(() => Deno.readTextFileSync(join(folder, MANIFEST)));
  return { ...tryParse(text ?? "{}") as object | null };
}

/** Resolves the symbolic links in an absolute path, whose end need not exist. */
function realPath(path: string): string {
  if (existsSync(path) || dirname(path) === path) return Deno.realPathSync(path);
  return join(realPath(dirname(path)), basename(path));
}

function buildError(folder: string, reason: string, choose = "Choose"): ConfigurationError {
  return new ConfigurationError(`Cannot build the lab into ${folder}: ${reason}. ${choose} another folder with --out.`);
}
