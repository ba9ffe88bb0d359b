// Tests the JSR package and the executables.
import { fromFileUrl } from "@std/path";
import deno from "../../deno.json" with { type: "json" };
import { bundlePage } from "../../src/cli/lab/site.ts";
import { bundleUi, UI_FILES } from "../../src/server/http/ui_files.ts";
import { PAGE_FILES } from "../../src/learn/lab/files.ts";
import { TARGETS } from "../../src/release/build.ts";
import { spareInHeap } from "../../src/node/status/headroom.ts";
import { MAX_KEYS, MAX_QUOTA_BYTES } from "../../src/store/limits.ts";
import { assert, assertEquals, assertStringIncludes } from "../assert.ts";
import { systemTest } from "../permissions.ts";
import { read } from "../support/documents.ts";
import { installStandIn, readExecutable } from "../release/executable.ts";
import { Registry } from "../release/registry.ts";

const root = new URL("../../", import.meta.url);
const SMOKE = fromFileUrl(new URL("tests/release/smoke.sh", root));

/** Runs a command that must succeed, and returns its stdout and stderr. */
async function output(command: string, args: string[], env: Record<string, string>, cwd: URL | string = root) {
  const { success, stdout, stderr } = await new Deno.Command(command, { args, env, cwd, stdin: "null" }).output();
  const [printed, errors] = [stdout, stderr].map((bytes) => new TextDecoder().decode(bytes));
  assert(success, `${command} ${args.join(" ")}: ${printed}${errors}`);
  return printed! + errors!;
}

systemTest("the JSR package contains only the program, and passes the smoke test once installed", async () => {
  await bundlePage();
  await bundleUi();
  await using registry = new Registry();
  const published = await output(Deno.execPath(), ["publish", "--dry-run", "--allow-dirty"], registry.env);
  const files = [...published.matchAll(/^\s+(file:\S+) \(/gm)].map(([, url]) => url!.slice(root.href.length));
  assertEquals(
    new Set(files.filter((path) => !/^src\/.*\.ts$/.test(path))),
    new Set(["CHANGELOG.md", "LICENSE", "README.md", "deno.json", "main.ts", ...PAGE]),
  );
  registry.publish(root, files);

  const home = Deno.makeTempDirSync({ prefix: "paxos-install-" });
  try {
    const env = { ...registry.env, DENO_INSTALL_ROOT: home, TMPDIR: home };
    const install = /^deno (install .* jsr:.*)$/m.exec(read("src/docs/guides/install.md").text)![1]!;
    await output(Deno.execPath(), install.split(" "), env, home);
    await output("bash", [SMOKE, `${home}/bin/paxos`], { ...env, LIBRARY: `jsr:${deno.name}` }, home);
  } finally {
    Deno.removeSync(home, { recursive: true });
  }
}, { needs: ["curl", "node"] });

systemTest("the compile and release tasks build a complete executable", async (t) => {
  await using registry = new Registry();
  const folder = Deno.makeTempDirSync({ prefix: "paxos-compile-" });
  using cleanup = new DisposableStack();
  cleanup.defer(() => Deno.removeSync(folder, { recursive: true }));
  // Build in a copy, so that a real executable in dist/ is not overwritten.
  const source = `${folder}/my paxos`;
  Deno.mkdirSync(source);
  await output("cp", ["-R", "deno.json", "package.json", "main.ts", "src", ".gitignore", source], {});
  const git = (...args: string[]) => output("git", ["-c", "user.name=t", "-c", "user.email=t@t", ...args], {}, source);
  for (const args of [["init"], ["add", "."], ["commit", "--message=all"]]) await git(...args);
  // Deno itself takes the place of the compile runtime. The result can be unpacked, but not executed.
  const env = { ...registry.env, DENORT_BIN: Deno.execPath() };
  await output(Deno.execPath(), ["task", "compile"], env, source);
  const executable = readExecutable(`${source}/dist/paxos`);

  await t.step("the executable does not use the code cache in the shared temp folder", () => {
    assertEquals(executable.metadata.code_cache_key, null);
  });

  await t.step("the executable's heap holds the largest quota of two-byte text, and starts small", () => {
    const flags = executable.metadata.v8_flags.join();
    const megabytes = (name: string) => Number(new RegExp(`--${name}-old-space-size=(\\d+)`).exec(flags)?.[1]);
    const full = { liveBytes: 2 * MAX_QUOTA_BYTES + 300 * MAX_KEYS, weight: MAX_QUOTA_BYTES };
    assert(spareInHeap(megabytes("max") * 2 ** 20, full, full.weight) > 0, flags);
    assert(megabytes("initial") <= 32, flags);
  });

  await t.step("the executable embeds only the entry points, bundle, workers, pages and js-yaml", async () => {
    const imported = new Set<string>();
    for (const entry of Object.values(deno.exports)) {
      assert(executable.files.has(entry.replace("./", "")), entry);
      const { modules } = JSON.parse(await output(Deno.execPath(), ["info", "--quiet", "--json", entry], env));
      for (const { specifier } of modules) imported.add(specifier.replace(root.href, ""));
    }
    // The set grows by the files that the bundle imports.
    const bundle = new Set(["run.js"]);
    for (const name of bundle) {
      const file = executable.files.get(`src/npm/bundle/${name}`);
      assert(file !== undefined, name);
      imported.add(`src/npm/bundle/${name}`);
      for (const [, next] of new TextDecoder().decode(file).matchAll(/"\.\/([\w-]+-\w{8}\.js)"/g)) bundle.add(next!);
    }
    const packageOf = (path: string) => /^\.deno_compile_node_modules\/[^/]+\/([^/]+)/.exec(path)?.[1];
    const paths = [...executable.files.keys()];
    // js-yaml depends on argparse.
    assertEquals(new Set(paths.flatMap((path) => packageOf(path) ?? [])), new Set(["js-yaml", "argparse"]));
    const others = paths.filter((path) => !imported.has(path) && packageOf(path) === undefined).sort();
    // Deno adds the package.json that it finds.
    assertEquals(
      others,
      [...PAGE, "package.json", "start.js", "src/cli/check/worker.ts", "src/cli/sim/worker.ts"].sort(),
    );
  });

  const standIn = installStandIn(executable, `${folder}/unpacked`);
  await t.step("the executable's files pass the smoke test under its permissions", async () => {
    await output("bash", [SMOKE, standIn], registry.env, folder);
  });

  await t.step("the executable prints its version and commit, and the checkout is unchanged", async () => {
    const commit = (await git("rev-parse", "--short", "HEAD")).trim();
    const printed = await output(standIn, ["--version"], registry.env, folder);
    assertStringIncludes(printed, `paxos ${deno.version} (commit ${commit}, `);
    assertEquals(await git("status", "--porcelain"), "");
  });

  await t.step("sha256sum verifies the checksums of a release", async () => {
    const name = Object.keys(TARGETS).find((name) => TARGETS[name] === Deno.build.target)!;
    await output(Deno.execPath(), ["task", "release", name], env, source);
    assertEquals(await output("sha256sum", ["-c", "SHA256SUMS"], { LC_ALL: "C" }, `${source}/dist`), `${name}: OK\n`);
  });
}, { needs: ["curl", "git", "node", "sha256sum"] });

/** The built pages of the lab and of /ui. */
const PAGE = [...PAGE_FILES.keys()].map((name) => `dist/lab/${name}`)
  .concat(Object.keys(UI_FILES).map((name) => `dist/ui/${name}`));
