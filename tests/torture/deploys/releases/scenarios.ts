// Each release, deployed in each way. It must work, or stop with a message whose advice then works.
import assert from "node:assert/strict";
import { type HostOptions, type Packaging, PACKAGINGS } from "./hosts.ts";
import { upgradeOldData } from "./old_data.ts";
import { type Build, FIRST, type Release, RELEASES } from "./releases.ts";
import { Site, type Stop } from "./site.ts";

export interface Scenario {
  /** The release, the rollout and the packaging, with slashes between them. */
  readonly name: string;
  /** Returns a summary. If it throws, the processes cannot be used again. */
  run(options: Omit<HostOptions, "packaging">): Promise<string>;
}

type Groups = readonly (readonly string[])[];

const NAMES = ["A", "B", "C"];
const oneByOne = (names: readonly string[]): Groups => names.map((name) => [name]);

/** Checks that a deploy has stopped if and as it must. Returns whether it has. */
async function checkStop(site: Site, release: Release, stop: Stop, first: readonly string[]): Promise<boolean> {
  const { hosts, ledger } = site;
  const old = hosts.running.filter((name) => hosts.builds.get(name) === FIRST);
  if (stop === null && release.stop !== undefined) {
    // A loss says more than the missing message does.
    await site.close();
    assert.fail("the deploy has not stopped");
  }
  if (stop === null) return false;
  assert(release.stop !== undefined, `the deploy has stopped: ${stop}`);
  for (const pattern of release.stop.says) assert.match(stop, pattern);
  assert.deepEqual(hosts.running.filter((name) => !first.includes(name)), old, "the deploy has stopped too late");
  await site.audit(old);
  assert(!ledger.builds.has(release.name), "the build has run commands, although its deploy has stopped");
  return true;
}

/** Deploys the release, or else its fix, and returns the one that now runs. */
async function deployOrFix(site: Site, release: Release, groups: Groups): Promise<Build> {
  if (!await checkStop(site, release, await site.deploy(groups, release), groups[0]!)) return release;
  assert.equal(await site.deploy(groups, release.stop!.fix), null);
  return release.stop!.fix;
}

const ROLLOUTS: Readonly<Record<string, (site: Site, release: Release) => Promise<unknown>>> = {
  rolling: (site, release) => deployOrFix(site, release, oneByOne(NAMES)),
  together: (site, release) => deployOrFix(site, release, [NAMES]),
  alone: (site, release) => deployOrFix(site, release, [["A"]]),

  async canary(site, release) {
    await checkStop(site, release, await site.restart(["A"], release), ["A"]);
    await site.traffic.flow();
    // Among different bundles, only a `buildId` tells a changed function from a bundler's work.
    const looksTheSame = site.hosts.packaging === "bundles" && release.name === "bug-fix";
    assert(looksTheSame || !site.ledger.builds.has(release.name), "a build on one of three nodes has run commands");
    assert.equal(await site.deploy([["A"]], FIRST), null);
  },

  async "host-down"(site, release) {
    // Each restart leaves no quorum, until the node has given up waiting to hear from C (rule M10).
    site.traffic.timeoutMs = 20_000;
    await site.stop(["C"]);
    const build = await deployOrFix(site, release, oneByOne(["A", "B"]));
    assert.equal(await site.restart(["C"], FIRST), null);
    assert.equal(await site.deploy([["C"]], build), null);
  },

  async rollback(site, release) {
    // A rolling deploy would stop at its first node, as the canary does.
    const groups = release.stop ? [NAMES] : oneByOne(NAMES);
    const hasStopped = await checkStop(site, release, await site.deploy(groups, release), NAMES);
    if (release.answers === "forward") site.traffic.promised = "none";
    assert.equal(await site.deploy(oneByOne(NAMES), FIRST), null);
    if (hasStopped) return;
    await site.audit(NAMES, release.adds);
    // Only the release can show whether the first build has kept its field.
    assert.equal(await site.deploy(oneByOne(NAMES), release), null);
  },
};

function scenario(name: string, names: string[], packaging: Packaging, play: (site: Site) => Promise<void>): Scenario {
  return {
    name: `${name}/${packaging}`,
    async run(options) {
      await using site = await Site.create(names, { ...options, packaging });
      await play(site);
      await site.close();
      return Object.entries(site.traffic.counts).map(([outcome, count]) => `${count} ${outcome}`).join(", ");
    },
  };
}

function scenariosOf(release: Release, rollout: string): Scenario[] {
  const isAlone = rollout === "alone";
  return (isAlone ? ["same"] as const : PACKAGINGS).map((packaging) =>
    scenario(`${release.name}/${rollout}`, isAlone ? ["A"] : NAMES, packaging, async (site) => {
      await site.open(FIRST);
      site.traffic.promised = release.answers === "forward" ? "serving" : release.answers;
      await ROLLOUTS[rollout]!(site, release);
    })
  );
}

export const SCENARIOS: readonly Scenario[] = [
  ...RELEASES.flatMap((release) => Object.keys(ROLLOUTS).flatMap((rollout) => scenariosOf(release, rollout))),
  ...PACKAGINGS.map((packaging) => scenario("old-data/rolling", NAMES, packaging, upgradeOldData)),
  scenario("old-data/alone", ["A"], "same", upgradeOldData),
];
