// Builds the lab as a teacher does. tests/release/smoke.sh does so with the real packages and the executable.
import { cpSync, existsSync } from "node:fs";
import { ROOT } from "../../src/server/http/page_sources.ts";
import { fromFileUrl } from "../../src/system/platform/paths.ts";
import { assertEquals, assertMatch, assertStringIncludes } from "../assert.ts";
import { chromiumTest, closeBrowser, newContext } from "../learn/lab/browser.ts";
import { longTest } from "../permissions.ts";

Deno.test.afterAll(closeBrowser);

/** An empty folder, beside a copy of the program without its deno.json, as npm installs it. */
class Course implements Disposable {
  readonly #parent = Deno.realPathSync(Deno.makeTempDirSync());
  readonly folder = `${this.#parent}/my course`;
  readonly installation = `${this.#parent}/package`;

  constructor() {
    Deno.mkdirSync(this.folder);
    for (const name of ["src", "main.ts"]) {
      cpSync(fromFileUrl(ROOT + name), `${this.installation}/${name}`, { recursive: true });
    }
  }

  /** Returns the exit code and the output of `paxos lab`. */
  async lab(options: readonly string[], root = this.installation): Promise<string> {
    const args = ["run", "-A", `--import-map=${root}/src/npm_import_map.json`, `${root}/main.ts`, "lab", ...options];
    const { code, stdout, stderr } = await new Deno.Command(Deno.execPath(), { args, cwd: this.folder }).output();
    return `${code} ${new TextDecoder().decode(code === 0 ? stdout : stderr).trim()}`;
  }

  [Symbol.dispose](): void {
    Deno.removeSync(this.#parent, { recursive: true });
  }
}

longTest(
  "lab --build replaces its own files, but writes neither over the user's nor into the installation",
  async () => {
    using course = new Course();
    const site = `${course.folder}/dist/lab`;
    assertEquals(await course.lab(["--build"]), `0 made ${site}`);
    Deno.writeTextFileSync(`${site}/notes.txt`, "mine");
    assertEquals(await course.lab(["--build", "--url", "https://example.org/lab"]), `0 made ${site}`);
    assertStringIncludes(Deno.readTextFileSync(`${site}/index.html`), "https://example.org/lab/preview.png");
    for (const folder of [site, course.folder]) {
      Deno.writeTextFileSync(`${folder}/icon.svg`, "mine");
      assertMatch(await course.lab(["--build", "--out", folder]), /^2 .*would overwrite icon\.svg/);
      assertEquals(Deno.readTextFileSync(`${folder}/icon.svg`), "mine");
    }
    // Without the manifest, a file that differs counts as the user's.
    Deno.removeSync(`${site}/.paxos-lab.json`);
    assertMatch(await course.lab(["--build"]), /^2 .*would overwrite index\.html, icon\.svg, .*Move them away/);
    assertMatch(await course.lab(["--build", "--out", "icon.svg"]), /^2 .*another folder with --out/);
    Deno.symlinkSync(course.installation, `${course.folder}/link`);
    assertMatch(await course.lab(["--build", "--out", "link/dist"]), /^2 .*inside the installation/);
    const paths = [`${site}/notes.txt`, `${course.folder}/index.html`, `${course.installation}/dist`];
    assertEquals(paths.map(existsSync), [true, false, false]);
  },
);

const TYPES: Readonly<Record<string, string>> = { html: "text/html", js: "text/javascript", css: "text/css" };

chromiumTest("a site built by a checkout or an installation opens the help's link under a sub-path", async () => {
  using course = new Course();
  const [hash] = /#lesson-[a-z]+/.exec(await course.lab(["--help"]))!;
  const missing: string[] = [];
  await using server = Deno.serve({ hostname: "127.0.0.1", port: 0, onListen: () => {} }, ({ url }) => {
    const file = course.folder + new URL(url).pathname.replace(/\/$/, "/index.html");
    const headers = { "content-type": TYPES[file.split(".").at(-1)!] ?? "application/octet-stream" };
    if (existsSync(file)) return new Response(Deno.readFileSync(file), { headers });
    missing.push(url);
    return new Response(null, { status: 404 });
  });
  await using context = await newContext();
  for (const [name, root] of Object.entries({ checkout: fromFileUrl(ROOT), npm: course.installation })) {
    assertEquals(await course.lab(["--build", "--out", `${name}/lab`], root), `0 made ${course.folder}/${name}/lab`);
    const page = await context.newPage();
    await page.goto(`http://127.0.0.1:${server.addr.port}/${name}/lab/${hash}`);
    assertEquals(missing, []);
    assertStringIncludes(await page.innerText("h1"), "Finish what others began");
    await page.locator(".code pre").first().waitFor({ state: "attached" });
  }
});
