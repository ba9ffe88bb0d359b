/// <reference lib="dom" />
import {
  beginChallenge,
  firstDivergence,
  replayWithRule,
  solve,
  visibilityOf,
  winners,
} from "../challenges/attempt.ts";
import { type Challenge, CHALLENGES } from "../challenges/challenge.ts";
import { cut, mend, retryNow, submit, switchOff, switchOn, wires } from "../model/actions.ts";
import type { Flight, Moment } from "../model/moment.ts";
import type { Run } from "../model/run.ts";
import type { Visibility } from "../model/visibility.ts";
import { verdictOf } from "../model/verdict.ts";
import { encodeRun } from "../link.ts";
import { addressOf, copy } from "./clipboard.ts";
import { Caption, type Choice } from "./caption.ts";
import { Playback } from "./playback.ts";
import { button, h } from "./dom.ts";
import { Player } from "./player.ts";
import { Stage } from "./stage.ts";
import { scene, type View } from "./view.ts";

/** One challenge: the student is the network. */
export class ChallengeView implements View {
  readonly element: HTMLElement;
  readonly title: string;
  #challenge: Challenge;
  #visibility: Visibility;
  #stage: Stage;
  #player: Player;
  #playback: Playback;
  #caption = new Caption("Challenge");
  #copied = h("p", { class: "reply" });
  #selected: string;
  #hints = 0;
  #isOver = false;

  /** `number` counts from 1. */
  constructor(readonly number: number) {
    const challenge = this.#challenge = CHALLENGES[number - 1]!;
    this.title = `Challenge ${number}: ${challenge.title}`;
    this.#visibility = visibilityOf(challenge);
    this.#stage = new Stage({ node: (name) => this.#select(name), flight: (flight) => this.#deliver(flight) });
    this.#player = new Player(this.#stage);
    this.#playback = new Playback(beginChallenge(challenge), this.#player, this.#visibility, () => this.#look());
    this.#selected = challenge.start.master ? "B" : "A";
    const place = `Challenge ${number} of ${CHALLENGES.length}`;
    this.element = scene(place, challenge.title, this.#caption.element, this.#stage.element);
    this.#updateCaption();
    if (challenge.start.master) void this.#playback.play();
  }

  leave(): void {
    this.#playback.stop();
  }

  get #run(): Run {
    return this.#playback.run;
  }

  #updateCaption(): void {
    const { story, start, hints } = this.#challenge;
    const goal = start.master
      ? "Make two machines master at the same time."
      : "Make two machines show different drinks.";
    const how = start.master ? "Time runs by itself here." : "Tap a machine to choose it, and a message to deliver it.";
    const hint = this.#hints > 0 ? hints[Math.min(this.#hints, hints.length) - 1]! : how;
    this.#stage.selected = this.#selected;
    this.#stage.show(this.#playback.moment, this.#visibility);
    this.#caption.say(
      [h("p", {}, story), h("p", { class: "question" }, goal), h("p", { class: "reply" }, hint)],
      this.#acts(),
      this.#hints < hints.length
        ? button("Hint", () => this.#hint(), { class: "quiet" })
        : button("Show me", () => void this.#solve(), { class: "quiet" }),
      button("Start again", () => this.#restart(), { class: "quiet" }),
    );
  }

  /** Returns the actions for the selected node. */
  #acts(): Choice[] {
    const [name, { tools }] = [this.#selected, this.#challenge];
    const { isDown, retry } = this.#run.last.nodes.get(name)!;
    const isCut = this.#run.last.cuts.has(`${name}>${name === "A" ? "B" : "A"}`);
    const choices: Choice[] = [];
    const offer = (label: string, act: (run: Run) => void) => choices.push({ label, act: () => this.#do(act) });
    if (tools.includes("tell") && !isDown) {
      for (const drink of ["tea", "coffee"]) offer(`Tell ${name}: ${drink}`, (run) => void submit(run, name, drink));
    }
    if (tools.includes("power")) {
      if (isDown) offer(`Switch ${name} on`, (run) => switchOn(run, name));
      else offer(`Switch ${name} off`, (run) => switchOff(run, name));
    }
    if (tools.includes("again") && retry !== null) offer(`Let ${name} ask again`, (run) => void retryNow(run, name));
    if (tools.includes("wires")) {
      if (isCut) offer(`Repair ${name}’s wires`, (run) => wires(run, name, mend));
      else offer(`Cut ${name}’s wires`, (run) => wires(run, name, cut));
    }
    return choices;
  }

  #select(name: string): void {
    if (this.#isOver) return;
    this.#selected = name;
    this.#updateCaption();
  }

  #deliver(flight: Flight): void {
    if (this.#isOver || !this.#run.start.byHand) return;
    this.#do((run) => void run.act({ kind: "deliver", letter: flight, again: false }));
  }

  /** Performs an action and shows its effect. */
  #do(act: (run: Run) => void): void {
    act(this.#run);
    if (this.#run.start.byHand) void this.#catchUp();
    else this.#updateCaption();
  }

  async #catchUp(): Promise<void> {
    const { run, index } = this.#playback;
    const moments = run.moments.slice(index);
    this.#playback.index = run.last.index;
    if (await this.#player.play(moments, this.#visibility)) this.#look();
  }

  /** Checks whether the challenge is won. */
  #look(): void {
    if (this.#isOver) return;
    const { moment } = this.#playback;
    const pair = winners(this.#challenge, moment);
    if (pair !== null) return this.#win(moment, pair);
    if (this.#run.start.byHand) this.#updateCaption();
  }

  #win(moment: Moment, pair: readonly string[]): void {
    this.#isOver = true;
    this.#stage.selected = null;
    this.#playback.stop();
    this.#stage.show(moment, this.#visibility, { ring: pair, isOver: true });
    this.#caption.say([
      h("p", { class: "won" }, verdictOf(moment)),
      h("p", { class: "question" }, "You did it: one missing rule is enough."),
      this.#copied,
    ], [
      { label: "Switch the rule on and replay", act: () => void this.#replay(), isMain: true },
      { label: "Send this run", act: () => void this.#send() },
    ], button("Start again", () => this.#restart(), { class: "quiet" }));
  }

  async #send(): Promise<void> {
    const { run, index } = this.#playback;
    this.#copied.textContent = await copy(addressOf(`#run=${await encodeRun(run, index)}`));
  }

  /** Repeats the moves with the rule on, and stops where the rule makes a difference. */
  async #replay(): Promise<void> {
    const on = replayWithRule(this.#challenge, this.#run);
    const stop = on.start.byHand ? firstDivergence(this.#run, on).index : on.last.index;
    const first = on.start.byHand ? 0 : on.moments.findIndex(({ cuts }) => cuts.size > 0) - 1;
    if (!await this.#watch(on.moments.slice(first, stop + 1))) return;
    const rule = h("p", {}, h("b", {}, "The rule steps in: "), this.#challenge.rule);
    if (stop === on.last.index) return this.#conclude(on, rule);
    const goOn = async () => void (await this.#watch(on.moments.slice(stop)) && this.#conclude(on, rule));
    this.#caption.say([rule], [{ label: "Continue", act: () => void goOn(), isMain: true }]);
  }

  #watch(moments: readonly Moment[]): Promise<boolean> {
    this.#caption.wait(() => this.#player.skip());
    return this.#player.play(moments, this.#visibility);
  }

  #conclude(on: Run, rule: HTMLElement): void {
    const next = this.number < CHALLENGES.length
      ? {
        label: `Next: challenge ${this.number + 1}`,
        act: () => void (location.hash = `#challenge-${this.number + 1}`),
        isMain: true,
      }
      : { label: "Next: puzzles", act: () => void (location.hash = "#puzzle-1"), isMain: true };
    this.#stage.show(on.last, this.#visibility, { isOver: true });
    this.#caption.say(
      [rule, h("p", {}, verdictOf(on.last))],
      [next],
      button("Start again", () => this.#restart(), { class: "quiet" }),
    );
  }

  #hint(): void {
    this.#hints++;
    this.#updateCaption();
  }

  async #solve(): Promise<void> {
    this.#restart();
    this.#playback.stop();
    solve(this.#challenge, this.#run);
    this.#caption.wait(() => this.#player.skip());
    await this.#catchUp();
  }

  #restart(): void {
    this.#playback.stop();
    this.#isOver = false;
    this.#playback.run = beginChallenge(this.#challenge);
    this.#playback.index = this.#run.last.index;
    this.#updateCaption();
    if (!this.#run.start.byHand) void this.#playback.play();
  }
}
