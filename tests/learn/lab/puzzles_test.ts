import { Board, codeOfFlight, codesIn, runOf } from "../../../src/learn/lab/puzzles/board.ts";
import { disagreement } from "../../../src/learn/lab/model/actions.ts";
import { MISSING_RULES, PUZZLES } from "../../../src/learn/lab/puzzles/puzzles.ts";
import { TAUGHT_RULES } from "../../../src/learn/lab/rules.ts";
import { Random } from "../../../src/machine/define/random.ts";
import { assert, assertEquals } from "../../assert.ts";
import { longTest } from "../../permissions.ts";

PUZZLES.forEach(({ missing, before, attack }, index) => {
  longTest(`puzzle ${index + 1}: its attack works, and no shorter one exists`, () => {
    const board = new Board({ missing, before });
    const moves = codesIn(attack);
    board.distances.search();
    assertEquals(board.distances.from(board.position), moves.length);
    for (const [count, code] of moves.entries()) {
      assertEquals(disagreement(board.run.last), null, `after ${count} moves`);
      assert(board.possible.includes(code), `${code} is not possible`);
      board.play(code);
      assertEquals(board.distances.from(board.position), moves.length - count - 1);
    }
    assert(disagreement(board.run.last) !== null);
  });
});

longTest("with all rules enabled, no reachable puzzle position has a disagreement, and every attack fails", () => {
  const board = new Board({ missing: null, before: "" });
  board.distances.search();
  assertEquals(board.distances.from(board.position), null);
  assert(board.distances.size > 3000, `${board.distances.size} positions`);
  for (const { before, attack } of PUZZLES) {
    const { moments } = runOf(codesIn(`${before} ${attack}`), null);
    for (const moment of moments) assertEquals([disagreement(moment), moment.violation], [null, null]);
  }
});

Deno.test("an unwinnable puzzle position names the adopted value that caused it", () => {
  const board = new Board({ missing: MISSING_RULES.duplicate, before: "A1 A2 A3 A4 A5 C1 C2" });
  board.distances.search();
  assertEquals(board.deadEnd, null);
  board.play("C3");
  assert(board.deadEnd!.startsWith("C has adopted tea. For an attack, "), board.deadEnd!);
});

Deno.test("no two puzzles and no two entries of free play have the same rule", () => {
  assertEquals(new Set(PUZZLES.map(({ missing }) => missing.rule)).size, PUZZLES.length);
  assertEquals(new Set(TAUGHT_RULES.values()).size, TAUGHT_RULES.size);
});

Deno.test("a puzzle's displayed run matches its search position after random moves", () => {
  for (const [seed, missing] of [...Object.values(MISSING_RULES), ...Object.values(MISSING_RULES)].entries()) {
    const random = new Random(seed, 1);
    const board = new Board({ missing, before: "" });
    for (let count = 0; count < 14 && disagreement(board.run.last) === null; count++) {
      const { run, possible, position } = board;
      const seen = run.last.flights.map(codeOfFlight).sort();
      assertEquals(seen, [...position.messages.keys()].sort(), `${missing.bug}: ${board.moves.join(" ")}`);
      for (const [name, { state }] of Object.entries(position.machines)) {
        const { drink } = run.last.nodes.get(name)!;
        assertEquals(drink !== null && drink.chosenBy !== null ? drink.value : null, state.learned);
      }
      if (possible.length === 0) break;
      board.play(possible[random.below(possible.length)]!);
    }
    const { length } = board.moves;
    board.undo();
    assertEquals(board.moves.length, length - 1);
  }
});
