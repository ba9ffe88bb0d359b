// A `walk` with `uses`. Most tests halt it at one card, so that they can look at the cluster meanwhile.
import { collection, each, machine, type MigrationStep, walk } from "../../../src/machine/machine.ts";
import { assertEquals } from "../../assert.ts";
import { MODES, NAMES } from "../machine_cluster.ts";
import { assertSeen } from "../operator_view.ts";
import { watch } from "../watch.ts";
import { ALL_WELL, DeployCluster } from "./deploy_cluster.ts";
import { machineOptions } from "../machines.ts";

type Name = "cards" | "comments" | "logins";
type Visit = Parameters<typeof walk<string>>[1];

const HALTED = "ABC ready, status fails: migration_halted";
const texts = collection<number, string>().index("byText", (text) => [text]);

const BOARD = machineOptions({
  name: "board",
  collections: { cards: texts, comments: texts, logins: texts },
  commands: {
    fill({ cards }) {
      for (let id = 0; id < 10; id++) cards.set(id, id === 7 ? "odd" : "title:comment");
    },
    add: (db, name: Name) => db[name].set(100 + db[name].count(), "new"),
    addLater: (_, name: Name, { now, timers }) => timers.schedule(now + 100, "add", name),
    /** Writes an open collection, and hides the error of the other one. */
    touch(db, [name, how]: [Name, "get" | "set" | "delete" | "scan" | "count"]) {
      db.logins.set(0, "touched");
      try {
        Reflect.apply(db[name][how], db[name], how === "scan" || how === "count" ? [] : [0, "touched"]);
      } catch {
        return "hidden";
      }
    },
  },
  queries: { found: (db, [name, text]: [Name, string]) => db[name].byText.count({ prefix: [text] }) },
});
const Board = machine(BOARD);

function splitting(onOddCard: Visit, options: Parameters<typeof walk>[2], ...later: MigrationStep[]) {
  const split = walk<string>("cards", (db, [id, text], ...rest) => {
    if (text === "odd") return onOddCard(db, [id, text], ...rest);
    const [title, comment] = text.split(":");
    db.cards!.set(id, title);
    db.comments!.set(id, comment);
  }, options);
  return machine({ ...BOARD, versions: { 2: { data: [split, ...later], calls: {} } } });
}

const NARROW = { uses: ["comments"] };
const WIDE = { uses: ["comments", "logins"] };
const fail: Visit = () => JSON.parse("");
const logIn: Visit = (db) => db.logins!.set(7, "walked");
const Halting = splitting(fail, NARROW);

for (const [mode, nodeClass] of Object.entries(MODES)) {
  const halted = (Next = Halting) => {
    const cluster = new DeployCluster(Board, { nodeClass });
    cluster.command("fill");
    cluster.deploy(Next);
    assertEquals(cluster.data.layout.steps[0]?.kind, "walk");
    return cluster;
  };

  Deno.test(`a walk that declares its collections blocks only calls that touch them, ${mode}`, () => {
    const cluster = halted();
    for (const [position, name] of NAMES.entries()) {
      assertEquals(cluster.do('["add","logins"]', name), null);
      assertEquals(cluster.ask('["found",["logins","new"]]', name), position + 1);
    }
    for (const name of ["cards", "comments"]) {
      for (const how of ["get", "set", "delete", "scan", "count"]) {
        assertEquals(cluster.command("touch", [name, how]).code, "unavailable", `${name}.${how}`);
      }
      assertEquals(cluster.ask(`["found",["${name}","title"]]`), "unavailable");
    }
    assertEquals(cluster.stored("logins"), ["new", "new", "new"]);
    const { closed, uses } = cluster.node("A").execution.health.status(null).machine!.migration!;
    assertEquals(closed, false);
    assertEquals(uses, ["cards", "comments"]);
  });

  Deno.test(`after a repair, a halted walk finishes, and waiting timers and watches resume, ${mode}`, async () => {
    const cluster = halted();
    const live = watch(cluster, "found", ["comments", "comment"]);
    for (const name of ["cards", "logins"]) cluster.command("addLater", name);
    cluster.run(2000);
    assertEquals(cluster.stored("logins"), ["new"]);
    assertEquals(cluster.stored("cards").length, 10);
    assertEquals(cluster.repair("_machine/cards/#a7", '"title:comment"').outcome, "chosen");
    cluster.run(6000);
    assertEquals(cluster.everywhere("found", ["cards", "title"]), 10);
    assertEquals(cluster.everywhere("found", ["cards", "new"]), 1);
    assertEquals(live.values(), [10]);
    await assertSeen(cluster, ALL_WELL);
  });

  Deno.test(`a walk can schedule timers only with timers: true, which pauses all timers, ${mode}`, async () => {
    const schedule: Visit = (_db, _item, { now }, timers) => timers.schedule(now, "add", "logins");
    await assertSeen(halted(splitting(schedule, NARROW)), HALTED, "add timers: true");
    const cluster = halted(splitting(fail, { ...NARROW, timers: true }));
    assertEquals(cluster.command("addLater", "logins").outcome, "chosen");
    cluster.run(3000);
    assertEquals(cluster.stored("logins"), []);
    cluster.deploy(splitting(schedule, { ...NARROW, timers: true }));
    assertEquals(cluster.stored("logins"), ["new", "new"]);
  });

  for (const [how, options] of [["widens", WIDE], ["drops", undefined]] as const) {
    Deno.test(`an undeclared collection halts a walk, until a fix ${how} its uses option, ${mode}`, async () => {
      const cluster = halted(splitting(logIn, NARROW));
      await assertSeen(cluster, HALTED, "walk has not declared the collection logins");
      cluster.deploy(splitting(logIn, options));
      assertEquals(cluster.everywhere("found", ["logins", "walked"]), 1);
      assertEquals(cluster.everywhere("found", ["comments", "comment"]), 9);
      await assertSeen(cluster, ALL_WELL);
    });
  }

  Deno.test(`a fixed walk cannot use a collection that a later each() has begun to convert, ${mode}`, async () => {
    const later = each("logins", (text: string) => `${text}!`);
    const cluster = halted(splitting(logIn, NARROW, later));
    cluster.command("add", "logins");
    cluster.deploy(splitting(logIn, WIDE, later));
    await assertSeen(cluster, HALTED, "can no longer use logins");
    cluster.deploy(splitting(() => {}, NARROW, later));
    assertEquals(cluster.stored("logins"), ["new"]);
    await assertSeen(cluster, ALL_WELL);
  });

  Deno.test(`a half-migrated collection stays blocked if a new walk no longer declares it, ${mode}`, () => {
    const cluster = halted(splitting(fail, WIDE));
    cluster.deploy(Halting);
    assertEquals(cluster.do('["add","logins"]'), "unavailable");
  });
}
