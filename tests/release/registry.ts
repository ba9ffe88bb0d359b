// A local JSR-compatible registry, so that tests do not depend on the real one. Deno finds it through `JSR_URL`.
import deno from "../../deno.json" with { type: "json" };
import map from "../../src/npm_import_map.json" with { type: "json" };

/** The exports and the files of one version of a package. */
interface Package {
  readonly exports: Record<string, string>;
  readonly files: Map<string, Uint8Array<ArrayBuffer>>;
}

/** Serves the standard library and whatever a test publishes. */
export class Registry implements AsyncDisposable {
  /** Environment variables that point Deno to this registry and to an empty cache. */
  readonly env: Record<string, string>;
  readonly #cache = Deno.makeTempDirSync({ prefix: "paxos-registry-" });
  readonly #packages = new Map<string, Package>();
  readonly #server = Deno.serve(
    { hostname: "127.0.0.1", port: 0, onListen: () => {} },
    (request) => this.#answer(decodeURIComponent(new URL(request.url).pathname)),
  );

  constructor() {
    this.env = { JSR_URL: `http://127.0.0.1:${this.#server.addr.port}/`, DENO_DIR: this.#cache, NO_COLOR: "1" };
    const files = filesOf(standardLibrary());
    for (const [name, target] of Object.entries(deno.imports)) {
      const [, id, entry] = /^jsr:(@std\/\w+@[^/]+)(.*)$/.exec(target) ?? [];
      if (id === undefined) continue;
      if (!this.#packages.has(id)) this.#packages.set(id, { exports: {}, files });
      const path = map.imports[name as keyof typeof map.imports].replace(/^npm:[^/]+/, ".");
      this.#packages.get(id)!.exports[`.${entry}`] = path;
    }
  }

  /** Publishes these files. Like JSR, it resolves deno.json's bare specifiers in imports, and nowhere else. */
  publish(root: URL, paths: readonly string[]): void {
    const files = new Map<string, Uint8Array<ArrayBuffer>>();
    for (const path of paths) {
      const bytes = Deno.readFileSync(new URL(path, root));
      files.set(`/${path}`, path.endsWith(".ts") ? rewritten(bytes) : bytes);
    }
    this.#packages.set(`${deno.name}@${deno.version}`, { exports: deno.exports, files });
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#server.shutdown();
    Deno.removeSync(this.#cache, { recursive: true });
  }

  async #answer(path: string): Promise<Response> {
    const [, name, version, rest] = /^\/(@\w+\/\w+)\/(?:([\d.]+(?:-dev)?))?(.*)$/.exec(path) ?? [];
    if (rest === "meta.json") {
      const versions = [...this.#packages.keys()].filter((id) => id.startsWith(`${name}@`));
      return Response.json({ versions: Object.fromEntries(versions.map((id) => [id.split("@")[2], {}])) });
    }
    const { exports, files } = this.#packages.get(`${name}@${version}`) ?? { exports: {}, files: new Map() };
    if (rest === "_meta.json") return Response.json({ exports, manifest: await manifestOf(files) });
    const body = files.get(rest!);
    const type = /\.ts$/.test(path) ? "text/typescript" : /\.js$/.test(path) ? "text/javascript" : "text/plain";
    return body === undefined
      ? new Response(null, { status: 404 })
      : new Response(body, { headers: { "content-type": type } });
  }
}

/** Finds the npm copy of the standard library in Deno's cache. */
function standardLibrary(): string {
  const { stdout } = new Deno.Command(Deno.execPath(), { args: ["info", "--json"] }).outputSync();
  const { npmCache } = JSON.parse(new TextDecoder().decode(stdout));
  const [name, version] = /^npm:([^/]+)/.exec(map.imports["@std/assert"])![1]!.split("@");
  const places = [...Deno.readDirSync(npmCache)].map((host) => `${npmCache}/${host.name}/${name}/${version}`);
  return places.find((place) => {
    try {
      return Deno.statSync(place).isDirectory;
    } catch {
      return false;
    }
  })!;
}

function filesOf(folder: string, path = ""): Map<string, Uint8Array<ArrayBuffer>> {
  return new Map([...Deno.readDirSync(folder + path)].flatMap(({ name, isDirectory }) => {
    const inner = `${path}/${name}`;
    return isDirectory ? [...filesOf(folder, inner)] : [[inner, Deno.readFileSync(folder + inner)] as const];
  }));
}

function rewritten(bytes: Uint8Array): Uint8Array<ArrayBuffer> {
  const text = new TextDecoder().decode(bytes).replace(
    /(\bfrom |\bimport\()"([^".][^"]*)"/g,
    (all, before, name) => name in deno.imports ? `${before}"${deno.imports[name as keyof typeof deno.imports]}"` : all,
  );
  return new TextEncoder().encode(text);
}

async function manifestOf(files: ReadonlyMap<string, Uint8Array<ArrayBuffer>>): Promise<Record<string, unknown>> {
  const entries = [...files].map(async ([path, bytes]) => {
    const checksum = new Uint8Array(await crypto.subtle.digest("SHA-256", bytes)).toHex();
    return [path, { size: bytes.length, checksum: `sha256-${checksum}` }] as const;
  });
  return Object.fromEntries(await Promise.all(entries));
}
