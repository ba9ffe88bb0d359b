import { Random } from "../../../src/machine/define/random.ts";
import type { Claim } from "../../../src/machine/actions/worker_protocol.ts";
import { refusalOf } from "../../../src/machine/run/machine_errors.ts";
import type { Row } from "../../../src/store/steps.ts";
import { assert, assertEquals, assertThrows } from "../../assert.ts";
import { scaledTest } from "../../permissions.ts";
import { recording, standalone } from "./post.ts";

Deno.test(".actions.finish refuses the whole batch if a result is misspelled, contradictory or a built-in call", () => {
  const post = standalone();
  const first = post.begin();
  const second = post.begin();
  const ends = [
    { eror: "timeout" },
    { error: null },
    { retry: false },
    { error: "timeout", ...recording("sent") },
    { release: true, ...recording("sent") },
    ...["record", [], [["record", "a"]], ["record", "a", { version: 9 }], [".timers.cancel", { state: "all" }]]
      .map((command) => ({ command })),
  ];
  for (const end of ends) {
    const results = [{ claim: first.claim }, { claim: second.claim, ...end }];
    assertThrows(() => post.do(".actions.finish", { name: "mail", results }), Error);
    assertEquals(post.states(), ["running", "running"], JSON.stringify(end));
  }
});

const ODD_VALUES: readonly unknown[] = [
  ...[undefined, null, true, false, 0, -1, 1.5, 2, 65, 2 ** 53, 1e300],
  ...["", "mail/", "constructor", "__proto__", "\ud800", "\0", "x".repeat(400)],
  ...[[], [null], [[]], {}, { length: 1 }, { toString: 1 }, JSON.parse('{"__proto__":{"name":"mail"}}')],
];

function mutated(random: Random, value: unknown): unknown {
  if (random.chance(0.07)) return random.pick(ODD_VALUES);
  if (Array.isArray(value)) return value.map((part) => mutated(random, part));
  if (typeof value !== "object") return value;
  return Object.fromEntries(Object.entries(value!).map(([name, part]) => [name, mutated(random, part)]));
}

scaledTest("mutated calls of workers are refused without effect, or leave each action in one queue", (scale) => {
  const outcomes = new Set<string>();
  for (let seed = 0; seed < scale(2, 100); seed++) {
    const random = new Random(seed);
    const post = standalone({ attempts: 3 });
    const claims = [post.begin({ count: 12 }).claim];
    const rows = (): Row[] => [...post.machine.save() as Row[]];
    const idsUnder = (prefix: string): string[] =>
      rows().filter(([key]) => key.startsWith(prefix)).map(([key]) => key.slice(-36)).sort();
    const result = (): object => ({
      claim: random.pick(claims),
      ...random.pick([{}, recording("sent"), { error: "timeout", retry: true }, { release: true }]),
    });
    for (let step = 0; step < 100; step++) {
      const [name, fields] = random.pick<[string, object]>([
        ["due", {}],
        ["claim", { limit: 2, version: 1, suspects: true }],
        ["renew", { claims: [random.pick(claims)] }],
        ["finish", { results: [result(), result()] }],
      ]);
      const call = [`.actions.${name}`, mutated(random, { name: "mail", ...fields })];
      const where = `seed ${seed}: ${JSON.stringify(call)}`;
      const before = rows();
      try {
        const answer = post[name === "due" ? "ask" : "do"]<{ actions?: Claim[] } | null>(...call);
        claims.push(...answer?.actions?.map(({ claim }) => claim) ?? []);
        outcomes.add(`${name} runs`);
      } catch (error) {
        const { code } = refusalOf(error);
        assert(["argument", "unknown_name", "awaits_upgrade"].includes(code), `${where}: ${code}, ${error}`);
        assertEquals(rows(), before, where);
        outcomes.add(`${name} is refused`);
      }
      assertEquals(idsUnder("_machine/.actions/"), idsUnder("_machine/.timers_actions/"), where);
      // A mutated result may fail as any timer does, which would end `wait`.
      for (const { id, action } of post.listed()) if (!action) post.do(".timers.cancel", { id });
      post.wait(random.pick([0, 0, 500, 5000]));
    }
  }
  assertEquals(outcomes.size, 8);
});
