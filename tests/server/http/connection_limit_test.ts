import { Pool, STALL_MS } from "../../../src/server/http/pool.ts";
import { type Admitted, ConnectionLimit } from "../../../src/server/http/connections/connection_limit.ts";
import { assert, assertEquals } from "../../assert.ts";

/** The files that the limit leaves to the rest of the node and to new connections. */
const RESERVED = 56;
const ADDRESS = { transport: "tcp", hostname: "127.0.0.1", port: 1 } as const;

/** A process with `files` free descriptors, of which each connection takes one. */
function setUp(files: number) {
  const world = { nowMs: 0, files, measurements: 0, shortages: 0 };
  const open = new Set<Admitted>();
  const now = () => world.nowMs;
  const pool = new Pool({ limit: Infinity, preempts: true, now, onExhausted: () => world.shortages++ });
  const countFreeDescriptors = (atMost: number) => (world.measurements++, Math.min(atMost, world.files - open.size));
  const limit = new ConnectionLimit(pool, countFreeDescriptors, now);
  const accept = () => {
    if (!limit.reserveSlot()) return null;
    const link: Admitted = limit.admit(ADDRESS, () => open.delete(link));
    open.add(link);
    return link;
  };
  /** Opens connections with a request in progress, until one is refused and closed. Returns the others. */
  const fill = (user: string) => {
    const links: Admitted[] = [];
    while (links.length < 10_000) {
      const link = Object.assign(accept()!, { idleSinceMs: Infinity });
      if (!link.assign(user)) return link.evict(), links;
      links.push(link);
    }
    throw new Error("there is no limit");
  };
  return Object.assign(world, { open, pool, accept, fill });
}

Deno.test("one user may take all file descriptors but the reserve, and few measurements are needed", () => {
  const world = setUp(1024);
  assertEquals([world.fill("a").length, world.shortages], [1024 - RESERVED, 1]);
  for (let count = 0; count < 100; count++) assertEquals(world.fill("a"), []);
  assert(world.measurements < 20, `${world.measurements} measurements`);
});

Deno.test("near the open-file limit, a user keeps its busy connections and replaces only idle ones", () => {
  const world = setUp(100 + RESERVED);
  const idle = world.fill("a")[50]!;
  idle.idleSinceMs = 0;
  assertEquals(world.fill("a").length, 0);
  world.nowMs += STALL_MS;
  assertEquals([world.fill("a").length, world.open.has(idle), world.open.size], [1, false, 100]);
});

Deno.test("the connection limit adapts to the file descriptors that the rest of the node opens and closes", () => {
  const world = setUp(100 + RESERVED);
  const links = world.fill("a");
  [world.nowMs, world.files] = [1000, world.files + 10];
  assertEquals(world.fill("a").length, 10);
  [world.nowMs, world.files] = [2000, world.files - 30];
  for (const link of links.slice(0, 35)) link.evict();
  assertEquals([world.fill("a").length, world.open.size], [5, 80]);
});

Deno.test("a user that has leaked all connections loses half of them to another", () => {
  const world = setUp(100 + RESERVED);
  const leaked = world.fill("a");
  assertEquals([world.fill("b").length, leaked.filter((link) => world.open.has(link)).length], [50, 50]);
  assertEquals([leaked[0]!.assign("a"), world.pool.used], [false, 100], "a closed connection takes no share");
});

Deno.test("silent and refused connections are bounded, and give way to new ones after a grace period", () => {
  for (const isRefused of [false, true]) {
    const world = setUp(100 + RESERVED);
    world.fill("a");
    const extra = Array.from({ length: 16 }, () => world.accept()!);
    if (isRefused) assertEquals(extra.filter((link) => link.assign("a")), []);
    assertEquals(world.accept(), null);
    world.nowMs += 500;
    assertEquals([world.accept()!.assign("b"), world.open.has(extra[0]!), world.pool.used], [true, false, 100]);
  }
});

Deno.test("a connection is charged to the user of its latest request, until it is closed", () => {
  const { accept, pool } = setUp(1024);
  const link = accept()!;
  for (const user of ["a", "b", "b"]) link.assign(user);
  assertEquals([pool.usedBy("a"), pool.usedBy("b")], [0, 1]);
  link.evict();
  link.evict();
  assertEquals(pool.used, 0);
});

Deno.test("the grace period shrinks during a backlog of silent connections, and is restored afterwards", () => {
  const world = setUp(100 + RESERVED);
  world.fill("a");
  const timeOf = (count: number) => {
    const beganMs = world.nowMs;
    while (count > 0) world.accept() === null ? world.nowMs++ : count--;
    return world.nowMs - beganMs;
  };
  assert(timeOf(500) < 2000);
  world.nowMs += 5000;
  for (const link of [...world.open].slice(100)) link.evict();
  assertEquals(timeOf(17), 500);
});
