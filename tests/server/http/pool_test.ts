import { MAX_WAIT_MS, Pool, type PoolOptions, type Release, STALL_MS } from "../../../src/server/http/pool.ts";
import { Random } from "../../../src/machine/define/random.ts";
import { assert, assertEquals } from "../../assert.ts";
import { scaledTest } from "../../permissions.ts";
import { Scheduler } from "../../support/scheduler.ts";

class Claim {
  idleSinceMs = Infinity;
  state: "waiting" | "held" | "refused" | "ended" | "released" = "waiting";
  #release: Release | null = null;

  constructor(readonly user: string, readonly amount: number) {}

  settle(release: Release | null): this {
    this.#release = release;
    if (this.state === "waiting") this.state = release === null ? "refused" : "held";
    return this;
  }

  evict(): void {
    assert(this.state === "held" || this.state === "waiting", `a claim that is ${this.state} was ended`);
    this.state = "ended";
  }

  release(): void {
    if (this.state === "held") this.state = "released";
    this.#release?.();
  }
}

function setUp(options: PoolOptions) {
  const time = new Scheduler(1);
  const shortages: [string | null, number][] = [];
  const pool = new Pool({ ...options, onExhausted: (user, amount) => shortages.push([user, amount]) });
  const take = (user: string, amount = 1) => {
    const claim = new Claim(user, amount);
    return claim.settle(pool.take(user, claim, amount));
  };
  const wait = (user: string, amount = 1) => {
    const claim = new Claim(user, amount);
    const result = pool.wait(user, claim, amount);
    if (result instanceof Promise) result.then((release) => claim.settle(release));
    else claim.settle(result);
    return claim;
  };
  /** Returns the claims that the user gets before it is refused. */
  const fill = (user: string) => {
    const claims: Claim[] = [];
    for (let claim; claims.length < 1000 && (claim = take(user)).state === "held";) claims.push(claim);
    return claims;
  };
  const pass = (ms: number) => time.run(time.sleep(ms));
  return { time, pool, shortages, take, wait, fill, pass, [Symbol.dispose]: () => time[Symbol.dispose]() };
}

const statesOf = (claims: readonly Claim[]) => claims.map(({ state }) => state).join(" ");

Deno.test("a single user can claim the whole pool, even after others have used it", () => {
  for (const preempts of [false, true]) {
    using world = setUp({ limit: 10, preempts });
    world.take("earlier").release();
    const claims = world.fill("a");
    assertEquals([statesOf(claims), world.shortages], [Array(10).fill("held").join(" "), [["a", 10]]]);
    claims[0]!.release();
    claims[0]!.release();
    assertEquals(world.fill("a").length, 1, "a second release frees nothing");
  }
});

Deno.test("the largest user of a full pool loses claims until the shares are equal", () => {
  using world = setUp({ limit: 12, preempts: true });
  const { pool, take, fill } = world;
  const small = [take("small"), take("small")];
  fill("a");
  assertEquals([fill("b").length, pool.usedBy("a"), statesOf(small)], [5, 5, "held held"]);
  assertEquals([fill("a").length, fill("small").length, pool.used], [0, 2, 12]);
  assertEquals(world.shortages[0], ["a", 10]);
});

Deno.test("a full pool evicts the largest user's idlest claim first, and then its oldest", () => {
  using world = setUp({ limit: 4, preempts: true });
  const claims = world.fill("a");
  claims[2]!.idleSinceMs = 0;
  world.take("b");
  assertEquals(statesOf(claims), "held held ended held");
  world.take("b");
  assertEquals(statesOf(claims), "ended held ended held");
});

Deno.test("a stalled claim is evicted only when the pool is full and a new claim needs its place", async () => {
  using world = setUp({ limit: 3 });
  const { take, pass, time } = world;
  const claims = [take("a"), take("a")];
  claims[0]!.idleSinceMs = 0;
  await pass(10 * STALL_MS);
  claims[1]!.idleSinceMs = time.nowMs;
  claims.push(take("a"));
  assertEquals([statesOf(claims), world.shortages], ["held held held", []]);
  claims.push(take("a"));
  assertEquals(statesOf(claims), "ended held held held");
  await pass(STALL_MS - 1);
  assertEquals(take("a").state, "refused");
  await pass(1);
  assertEquals([take("a").state, claims[1]!.state], ["held", "ended"]);
});

Deno.test("a progressing transfer is never evicted, and a smaller user gets its share beyond the limit", async () => {
  using world = setUp({ limit: 10 });
  const { fill, pool, time } = world;
  const claims = fill("a");
  assertEquals([fill("b").length, pool.used], [5, 15]);
  for (let round = 0; round < 10; round++) {
    for (const claim of claims) claim.idleSinceMs = time.nowMs;
    await world.pass(STALL_MS - 1);
    assertEquals([fill("a"), fill("b")], [[], []]);
  }
  assertEquals(claims.filter(({ state }) => state !== "held"), []);
});

Deno.test("waiting claims are admitted in order, for as long as others keep ending", async () => {
  using world = setUp({ limit: 100 });
  const claims = [100, 100, 100, 1].map((amount) => world.wait("a", amount));
  for (const [index, expected] of ["held waiting waiting waiting", "released held waiting waiting"].entries()) {
    await world.pass(MAX_WAIT_MS - 1);
    assertEquals(statesOf(claims), expected);
    claims[index]!.release();
  }
  await world.pass(MAX_WAIT_MS + 1);
  assertEquals([statesOf(claims), world.shortages], ["released released held refused", [["a", 100]]]);
});

Deno.test("a small user does not wait behind the queue of a large one", async () => {
  using world = setUp({ limit: 10 });
  const large = Array.from({ length: 4 }, () => world.wait("a", 5));
  const small = [world.wait("b", 5), world.wait("b", 5)];
  assertEquals([statesOf(large), statesOf(small)], ["held held waiting waiting", "held waiting"]);
  small[0]!.release();
  await world.pass(1);
  assertEquals([statesOf(large), statesOf(small)], ["held held waiting waiting", "released held"]);
});

Deno.test("a waiting claim takes the place of one that stalls meanwhile", async () => {
  using world = setUp({ limit: 1 });
  const stalled = Object.assign(world.take("a"), { idleSinceMs: 0 });
  await world.pass(STALL_MS - 1);
  const waiting = world.wait("a");
  await world.pass(MAX_WAIT_MS + 1);
  assertEquals(statesOf([stalled, waiting]), "ended held");
});

scaledTest("a pool accounts for exactly the claims that are held, in any order of events", async (scale) => {
  const seen = new Set<string>();
  for (let seed = 1; seed <= scale(20, 500); seed++) {
    const random = new Random(seed);
    const limit = 1 + random.below(20);
    const preempts = seed % 2 === 0;
    const users = ["a", "b", "c", "d"];
    const maxAmount = preempts ? 1 : 5;
    using world = setUp({ limit, preempts });
    const { pool, time } = world;
    const claims: Claim[] = [];
    const held = () => claims.filter(({ state }) => state === "held");
    const check = (condition: boolean, what: string) => assert(condition, `seed ${seed}: ${what}`);
    for (let step = 0; step < 150; step++) {
      const before = held();
      const user = random.pick(users);
      const action = random.below(6);
      const isEntitled = pool.used < limit || pool.usedBy(user) < limit / users.length;
      if (action < 3) {
        const usedBefore = pool.used;
        const claim = (preempts || action === 0 ? world.take : world.wait)(user, 1 + random.below(maxAmount));
        check(claim.state !== "refused" || !isEntitled, "a user below its share was refused");
        const mayGrow = pool.usedBy(user) - claim.amount < limit;
        check(mayGrow || pool.used <= usedBefore, "a user with the whole limit has added to the total");
        claims.push(claim);
      } else if (action === 3) claims[random.below(claims.length)]?.release();
      else if (before.length > 0) random.pick(before).idleSinceMs = random.pick([time.nowMs, Infinity]);
      await world.pass(random.chance(0.1) ? random.below(STALL_MS) : 0);
      for (const name of users) {
        const sum = held().reduce((sum, claim) => sum + (claim.user === name ? claim.amount : 0), 0);
        check(pool.usedBy(name) === sum, `${name} holds ${sum}`);
      }
      check(pool.used === users.reduce((sum, name) => sum + pool.usedBy(name), 0), "the total differs");
      if (preempts) check(pool.used <= limit, "the limit is exceeded");
      const hasMoved = ({ state, idleSinceMs }: Claim) => state === "ended" && time.nowMs < idleSinceMs + STALL_MS;
      check(preempts || !before.some(hasMoved), "a transfer that moves was ended");
      for (const { state } of claims) seen.add(state);
    }
    await world.pass(MAX_WAIT_MS + 1);
    for (const claim of claims) claim.release();
    check(pool.used === 0 && claims.every(({ state }) => state !== "waiting"), "a claim is left");
  }
  assertEquals([...seen].sort(), ["ended", "held", "refused", "released", "waiting"]);
});

Deno.test("a claim with a deadline is refused although the queue before it keeps moving", async () => {
  using world = setUp({ limit: 1 });
  let held = world.pool.wait("a", null, 1) as Release;
  const waiting = [1, 2, 3].map(() => world.pool.wait("a", null, 1, 5000));
  for (const next of waiting.slice(0, 2)) {
    await world.pass(2000);
    held();
    held = (await next)!;
  }
  await world.pass(2000);
  held();
  assertEquals([await waiting[2], world.shortages.length], [null, 1]);
});
