// What a `walk` or a plain function leaves must fit the schemas and unique indexes. A page has six writes.
import { z } from "zod";
import { collection, each, machine, type MigrationStep, walk } from "../../../src/machine/machine.ts";
import { DEFAULT_SIZES } from "../../../src/node/sizes.ts";
import { assert, assertEquals } from "../../assert.ts";
import { MODES } from "../machine_cluster.ts";
import { assertSeen } from "../operator_view.ts";
import { keyOf } from "../rows.ts";
import { ALL_WELL, DeployCluster } from "./deploy_cluster.ts";

const User = z.object({ email: z.string(), plan: z.string().optional() });
type User = z.infer<typeof User>;
const WithPlan = User.extend({ plan: z.string() });

const HALTED = "ABC ready, status fails: migration_halted";
const STOPPED = "status fails: switch_failed";

/** Each element of `data` is a version, from 2 on. */
function accounts(value: z.ZodType<User> = User, ...data: (MigrationStep | MigrationStep[])[]) {
  return machine({
    name: "accounts",
    collections: {
      users: collection({ key: z.int(), value }).index("byEmail", ({ email }) => [email], { unique: true }),
      notes: collection<number, string>(),
    },
    commands: { add: ({ users }, emails: string[]) => emails.forEach((email, id) => users.set(id, { email })) },
    queries: { owners: ({ users }, email: string) => users.byEmail.count({ prefix: [email] }) },
    versions: Object.fromEntries(
      data.map((steps, at) => [at + 2, { data: steps, calls: { add: "same", owners: "same" } as const }]),
    ),
  });
}

function changing(change: (user: User, id: number) => unknown): MigrationStep {
  return walk<User, number>("users", ({ users }, [id, user]) => users!.set(id, change(user, id)), { uses: [] });
}

const lowered = (user: User): User => ({ ...user, email: user.email.toLowerCase() });
const MANY = Array.from({ length: 20 }, (_, id) => `user${id}`);
const LARGE = "x".repeat(100_000);
const owners = (cluster: DeployCluster, email: string): unknown => cluster.ask(JSON.stringify(["owners", email]));
const repair = (cluster: DeployCluster, id: number, user: unknown) =>
  cluster.repair(keyOf("users", id), JSON.stringify(user));

/** Returns data without a record of its build, as release 0.9 has left it. */
function oldRows(users: readonly unknown[]): Record<string, string> {
  const items = users.map((user, id) => [keyOf("users", id), JSON.stringify(user)]);
  return { "_machine/": '{"name":"accounts","version":1}', ...Object.fromEntries(items) };
}

for (const [mode, nodeClass] of Object.entries(MODES)) {
  const options = { nodeClass, sizes: { ...DEFAULT_SIZES, pageWrites: 6 } };
  const filled = (emails: readonly string[]): DeployCluster => {
    const cluster = new DeployCluster(accounts(), options);
    assertEquals(cluster.command("add", emails).outcome, "chosen");
    return cluster;
  };

  Deno.test(`a duplicate in the first page stops the switch, and can be rolled back, ${mode}`, async () => {
    const plain: MigrationStep = ({ users }) => users!.set(0, { email: "ann" });
    const idle: MigrationStep = () => {};
    for (const data of [changing(lowered), plain, [idle, each("users", lowered)]]) {
      const cluster = filled(["Ann", "ann"]);
      cluster.deploy(accounts(User, data), "AB");
      await assertSeen(cluster, `C ready, ${STOPPED}`, keyOf("users", 0), keyOf("users", 1), "users.byEmail");
      assertEquals([cluster.data.version, cluster.stored("users")], [1, [{ email: "Ann" }, { email: "ann" }]]);
      cluster.deploy(accounts(), "AB");
      assertEquals(owners(cluster, "ann"), 1);
    }
  });

  Deno.test(`a duplicate across pages keeps its collection closed until it is repaired, ${mode}`, async () => {
    const cluster = filled([...MANY, "USER0"]);
    cluster.deploy(accounts(User, changing(lowered)));
    await assertSeen(cluster, HALTED, keyOf("users", 0), keyOf("users", 20), "--repair", "a further version");
    assertEquals(owners(cluster, "user0"), "unavailable");
    for (const wrong of [{ email: "user1" }, { email: 1 }]) {
      assertEquals(repair(cluster, 0, wrong).outcome, "not_chosen");
    }
    assertEquals(repair(cluster, 0, { email: "other" }).outcome, "chosen");
    cluster.run(2000);
    await assertSeen(cluster, ALL_WELL);
    assertEquals(owners(cluster, "user0"), 1);
  });

  Deno.test(`a further version corrects the duplicates on which a migration has halted, ${mode}`, async () => {
    const cluster = filled([...MANY, "USER0"]);
    cluster.deploy(accounts(User, changing(lowered)));
    const numbered = each<User, number>("users", ({ email }, id) => ({ email: `${email}-${id}` }));
    cluster.deploy(accounts(User, changing(lowered), numbered));
    await assertSeen(cluster, ALL_WELL);
    assertEquals(owners(cluster, "user0-20"), 1);
  });

  Deno.test(`a walk halts before it stores a misfit, so that a fix of its function works, ${mode}`, async () => {
    const cluster = filled(MANY);
    cluster.deploy(accounts(WithPlan, changing((user, id) => id === 15 ? user : { ...user, plan: "free" })));
    await assertSeen(cluster, HALTED, keyOf("users", 15), "plan is missing", "fix the function");
    cluster.deploy(accounts(WithPlan, changing((user) => ({ ...user, plan: "free" }))));
    await assertSeen(cluster, ALL_WELL);
    assert(cluster.stored("users").every((user) => WithPlan.safeParse(user).success));
  });

  Deno.test(`a step that closes a collection does not hide that its items no longer fit, ${mode}`, async () => {
    const Short = User.extend({ email: z.string().max(6) });
    for (const data of [walk("notes", () => {}), () => {}]) {
      // The first page cannot read as far as the misfit.
      const cluster = filled([...MANY, "too long"]);
      for (let id = -12; id < 0; id++) {
        assertEquals(repair(cluster, id, { email: `${id}`, plan: LARGE }).outcome, "chosen");
      }
      cluster.deploy(accounts(Short, data), "AB");
      await assertSeen(cluster, `C ready, ${STOPPED}`, keyOf("users", 20), "email is invalid");
    }
  });

  Deno.test(`a collection that no step changes opens with the switch, however large it is, ${mode}`, () => {
    const cluster = filled(MANY);
    for (let id = -12; id < 0; id++) repair(cluster, id, { email: `${id}`, plan: LARGE });
    cluster.deploy(accounts(User, ({ notes }) => notes!.set(0, "migrated")), "A");
    cluster.reboot(["B"]);
    assert(cluster.runUntil(() => cluster.data.version === 2));
    assertEquals(cluster.data.layout.steps, []);
  });

  Deno.test(`items may share a key or lack a field until the last step has finished, ${mode}`, async () => {
    const cluster = filled(MANY);
    const shifted = changing((_, id) => ({ email: `user${id + 1}` }));
    cluster.deploy(accounts(WithPlan, [shifted, changing((user) => ({ ...user, plan: "free" }))]));
    cluster.deploy(
      accounts(
        WithPlan,
        [shifted, changing((user) => ({ ...user, plan: "free" }))],
        changing((user, id) => ({ ...user, email: `user${id + 2}` })),
      ),
    );
    await assertSeen(cluster, ALL_WELL);
    assertEquals([owners(cluster, "user1"), owners(cluster, "user21")], [0, 1]);
  });

  for (const when of ["after", "with"]) {
    const old = [...MANY.map((email) => ({ email })), { email: "user1" }, { email: "odd", plan: 5 }];
    const migrated = (users: readonly unknown[]): DeployCluster => {
      const Next = accounts(User, changing(lowered));
      const cluster = new DeployCluster(when === "after" ? accounts() : Next, options);
      cluster.load(oldRows(users));
      if (when === "after") cluster.deploy(Next);
      return cluster;
    };

    Deno.test(`old misfits halt no walk ${when} the first record, and hide no new duplicate, ${mode}`, async () => {
      const cluster = migrated(old);
      assertEquals([cluster.data.version, cluster.data.layout.steps, owners(cluster, "user1")], [2, [], 2]);
      await assertSeen(migrated([...old, { email: "USER2" }]), HALTED, keyOf("users", 22));
    });
  }
}
