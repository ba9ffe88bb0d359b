/// <reference lib="dom" />
// The addresses and the stored progress of the releases ed101d4, cc7f528 and e2bfcbf.
import { decodeRun } from "../../../src/learn/lab/link.ts";
import { assertEquals } from "../../assert.ts";
import { browserTest, closeBrowser } from "./browser.ts";
import { go, tap } from "./learner.ts";
import { summarize } from "./summarize.ts";

Deno.test.afterAll(closeBrowser);

/**
 * From free play: C is switched off, and A has tea chosen. The first is from ed101d4, the second from the later
 * releases.
 */
const RUNS = [
  "dM49DsIwDAXgu7zZAz9iyYZgYOEEiMG0RkSYtIpdEKpyd5QWsTE-2_qeR5hzdoQRqWvFENYEE2kRloQ8qCCkQZXwYHPJCFdWE8LlfeDU_qJp99pHu9t3Ugjm0hvCaUScNfajISwI3EyF91gBNJntBpr6EbADwfhZP5ilQrOw-i-wKgiNRkk-7bteMnvsUr3yd1_hV44uIDxZh5pdGOVXu0UptNycywcAAP__AwA",
  "dM49DsIwDAXgu7zZAz9iyYZgYOEEiMG0RkSYtIpdEKpyd5QWsTE-2_qeR5hzdoQRqWvFENYEE2kRloQ8qCCkQZXwYHPJCFdWE8LlfeDU_qJp99pHu9t3Ugjm0hvCaUScNfajISwI3EyF91gBNJntBpr6EbADwfhZP5ilQrOw-i-wKgiNRkk-7bteMnvsUr3yd1_hV44uIDxZh5pdGOVXu0UptNqcywcAAP__AwA",
];

/** The same with B as master, from cc7f528 and e2bfcbf. */
const MASTER_RUN =
  "lI69TsNAEITfZeoVSpw4xlsCBU2eAFEs9iJOOc7W7TpRZN27ows_PeWMRt98K8wlO3hFmkY18I5gqiN4S8hLVHBaYiR8irlmsOdFCW_XZ0kj-F2iKcHidHkKdrKfphDMdTbwS3OgFWEENx1B_GjgbXd3aPu277p-3zbtrmkJMtwkTqFSMWSxD9DNCYxHEEzO1eobX36Z9_9gSowgDDFocvCGMM2axcOU6sqvc7265OAKwlniUrOroPyJPKAU2r-WLwAAAP__AwA";

const DUPLICATE = "counts its own promise again";
const STALE = "Promises for older numbers";
const FORGET = "B forgets everything";
const COPY = "starts from a copy";
const UNSAVED = "B forgets its promise";
const IGNORED = "B accepts whatever";
const SELFISH = "Proposers ignore what promises report";
const FIRST = "adopts the first report";
const ALONE = "Nobody waits for a second yes";
const QUICK = "Quick to answer";
const MASTERS = "Two masters";

const LESSONS = {
  copies: "Two nodes, two answers",
  quorums: "Two out of three",
  promises: "Changing your mind",
  adoption: "Finish what others began",
  crashes: "What must survive a crash",
  backoff: "After you!",
  chain: "One value after another",
  leases: "One node speaks",
};

function numbered(place: string, subjects: readonly string[]): Record<string, string> {
  return Object.fromEntries(subjects.map((subject, index) => [`#${place}-${index + 1}`, subject]));
}

/** Each address, with a text that shows its subject. */
const SUBJECTS: Record<string, string> = {
  ...numbered("lesson", Object.values(LESSONS)),
  ...Object.fromEntries(Object.entries(LESSONS).map(([id, title]) => [`#lesson-${id}`, title])),
  "#lesson-round": "One complete round",
  "#lesson-resolution": "Keep trying",
  "#lesson-synchronization": "Catch up",
  "#lesson-skipping": "Skip phase 1",
  "#lesson-starter": "From the lab to the code",
  ...numbered("challenge", [ALONE, SELFISH, FORGET, QUICK, MASTERS, DUPLICATE, STALE, FIRST]),
  ...numbered(
    "puzzle",
    [DUPLICATE, STALE, FORGET, FORGET, COPY, DUPLICATE, UNSAVED, UNSAVED].concat([
      IGNORED,
      SELFISH,
      STALE,
      FIRST,
      ALONE,
      QUICK,
      MASTERS,
    ]),
  ),
  "#hold": "Hold the line",
  "#make": "Free play",
  "#live": "demo --lab",
  "#puzzle=forget-disk.A1A2A3A4C1C2": FORGET,
  "#moves=duplicate-counts-twice.A1C1ApA4A5CpC4C5": "promise counts once",
  [`#play=${RUNS[1]}`]: "Tea @1 is chosen, and A and B have learned it.",
  [`#run=${RUNS[0]}`]: "A run to watch",
};

Deno.test("runs that earlier releases have shared end as they did, on ready-made nodes", async () => {
  const [first, later] = await Promise.all(RUNS.map(decodeRun));
  // A link counts automatic events, and nodes have greeted each other since cc7f528. So the first one opens a little
  // early.
  first!.until(() => first!.isIdle);
  for (const run of [first!, later!]) assertEquals(summarize(run.last), "A tea!, B tea!, C no power");
  const { start, last } = await decodeRun(MASTER_RUN);
  assertEquals([start.strategies, summarize(last)], [undefined, "A tea, B master, C no power"]);
});

browserTest("the addresses of earlier releases keep their subjects", async ({ open }) => {
  const page = await open();
  for (const [hash, subject] of Object.entries(SUBJECTS)) {
    await go(page, hash);
    await page.locator("main:not(.home)", { hasText: subject }).waitFor();
  }
});

browserTest(
  "progress stored by number marks the same puzzles, and none in place of a removed one",
  async ({ open }) => {
    const page = await open();
    await page.evaluate(() => localStorage.setItem("paxos-lab-puzzles-done", "1 4 11 12 15"));
    await go(page, "#puzzle-quorum-minus-one");
    const solved = () =>
      page.locator(".numbers [data-done]").evaluateAll((links) => links.map((link) => link.getAttribute("href")));
    const before = ["#puzzle-first-accepted-wins", "#puzzle-duplicate-counts-twice", "#puzzle-lease-outlives-master"];
    assertEquals(await solved(), before);
    await page.getByText("Still possible.").waitFor();
    await tap(page, "Tell A: tea");
    await page.getByText("1 move so far.").waitFor();
    await tap(page, "Tell C: coffee");
    await page.getByText("Solved in 2 moves").waitFor();
    assertEquals(await solved(), ["#puzzle-quorum-minus-one", ...before]);
  },
);
