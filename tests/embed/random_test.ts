import { runNode } from "../../src/embed/run_node.ts";
import { collection, machine } from "../../src/machine/machine.ts";
import { assert, assertEquals } from "../assert.ts";
import { MachineCluster } from "../machine/machine_cluster.ts";
import { systemTest } from "../permissions.ts";
import { fixSecureRandom } from "../support/secure_random.ts";

const Dice = machine({
  name: "dice",
  collections: { unused: collection() },
  commands: { roll: (_, count: number, { random }) => Array.from({ length: count }, random) },
});

systemTest("random() of a real node has 53 bits from the host's secure source", async () => {
  await using node = await runNode({ machine: Dice, temporary: true });
  const dice = node.client.connect(Dice);
  const rolled = await dice.do("roll", 1000);
  assertEquals(new Set(rolled.filter((number) => number >= 0 && number < 1)).size, 1000);
  using _fixed = fixSecureRandom(1 - 2 ** -53);
  assertEquals((await dice.do("roll", 1000)).at(-1), 1 - 2 ** -53);
});

Deno.test("random() is repeatable without a cluster, and depends on the seed of a simulated one", () => {
  assertEquals(new Dice().do("roll", 3), new Dice().do("roll", 3));
  const [first, again, other] = [1, 1, 2].map((seed) => new MachineCluster(Dice, { seed }).command("roll", 3).text);
  assertEquals(first, again);
  assert(first !== other);
});
