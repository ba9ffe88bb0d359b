// The guide's machine in several files. CI checks the types of this file, and so those of its imports.
import { claimActions, setTime } from "../../src/machine/machine.ts";
import { assertEquals, assertThrows } from "../assert.ts";
import Club from "./examples/club/club.ts";
import "./examples/club/mistakes.ts";

Deno.test("a command in its own module validates its argument, and schedules an action and a timer", () => {
  const club = new Club();
  assertThrows(() => club.do("join", "ann"), Error, "no address");
  club.do("join", "ann@example.com");
  assertEquals(club.ask("member", "ann@example.com"), { since: 0 });
  assertEquals(claimActions(club, "greet").map(({ argument }) => argument.email), ["ann@example.com"]);
  setTime(club, 86_400_000);
  assertEquals(club.ask("member", "ann@example.com"), null);
});
