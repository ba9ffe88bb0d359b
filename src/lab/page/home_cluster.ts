import { submit, switchOff, switchOn } from "../model/actions.ts";
import type { Moment, NodeView } from "../model/moment.ts";
import { Run } from "../model/run.ts";
import { DEFAULT_START } from "../model/start.ts";
import { Playback } from "./playback.ts";
import { fill, h } from "./dom.ts";
import { Player } from "./player.ts";
import { Stage } from "./stage.ts";

const DRINKS = ["tea", "coffee", "juice", "cocoa"];
/** Pause after each decision. */
const REST_MS = 2200;
/** The run restarts after this many events, to bound memory use. */
const MAX_EVENTS = 1500;

/** The nodes of the start screen. They choose a new value every few seconds, and a tap switches one off or on. */
export class HomeCluster {
  readonly element: HTMLElement;
  #stage = new Stage({ node: (name) => this.#toggle(name) });
  #player = new Player(this.#stage);
  #playback: Playback;
  #status = h("p", { class: "status", role: "status" });
  #next = 1;
  /** The most recent client write. */
  #order = { node: "", drink: "" };
  #isOver = false;
  #wake: () => void = () => {};

  constructor() {
    this.#player.pace = 1.5;
    this.#player.shown = (moment) => this.#say(moment);
    this.#playback = new Playback(begin(DRINKS[0]!), this.#player, {}, () => {});
    this.element = h("div", { class: "cluster" }, this.#stage.element, this.#status);
    this.#stage.show(this.#run.last, {});
    this.#say(this.#run.last);
    void this.#live();
  }

  leave(): void {
    this.#isOver = true;
    this.#wake();
    this.#player.skip();
  }

  get #run(): Run {
    return this.#playback.run;
  }

  async #live(): Promise<void> {
    await this.#rest(REST_MS);
    for (let steps = 1; !this.#isOver; steps++) {
      if (document.hidden) await this.#rest(1000);
      else if (this.#playback.index === this.#run.last.index && this.#run.isIdle) {
        this.#submitNext();
        if (!this.#run.isIdle) continue;
        // Nobody is up.
        await this.#rest(REST_MS);
      } else {
        await this.#playback.step();
        if (this.#playback.index === this.#run.last.index && this.#run.isIdle) await this.#rest(REST_MS);
        if (steps % 50 === 0) await this.#rest(0);
      }
    }
  }

  /** Submits the next value to a running node. */
  #submitNext(): void {
    const isAllUp = [...this.#run.last.nodes.values()].every(({ isDown }) => !isDown);
    if (isAllUp && this.#run.events.length > MAX_EVENTS) {
      this.#playback.run = begin(DRINKS[(this.#next + DRINKS.length - 1) % DRINKS.length]!);
      this.#playback.index = this.#run.last.index;
    }
    const run = this.#run;
    const up = [...run.last.nodes.values()].filter(({ isDown }) => !isDown);
    if (up.length === 0) return;
    this.#order = { node: up[this.#next % up.length]!.name, drink: DRINKS[this.#next % DRINKS.length]! };
    submit(run, this.#order.node, this.#order.drink, true);
    this.#next++;
    this.#say(run.last);
  }

  #toggle(name: string): void {
    if (this.#run.last.nodes.get(name)!.isDown) switchOn(this.#run, name);
    else switchOff(this.#run, name);
    this.#player.skip();
    this.#wake();
  }

  /** Returns the value that a lone node would choose if it could. */
  #waitingAt({ name, drink }: NodeView, { majorities }: Moment): string {
    if (drink !== null && drink.chosenBy === null) return drink.value;
    const isChosen = majorities.some((majority) => majority.drink === this.#order.drink);
    return this.#order.node === name && !isChosen ? this.#order.drink : "";
  }

  #say(moment: Moment): void {
    const { nodes } = moment;
    const up = [...nodes.values()].filter(({ isDown }) => !isDown);
    const off = nodes.size - up.length;
    const text = off === 0
      ? "Tap a machine to switch it off."
      : off === 1
      ? "Two of three still choose. Switch off one more."
      : off === 2
      ? `${`${up[0]!.name} alone may not choose ${this.#waitingAt(up[0]!, moment)}`.trim()}. Switch one on.`
      : "Nobody is left. Switch two on.";
    if (this.#status.textContent !== text) fill(this.#status, text);
  }

  #rest(ms: number): Promise<void> {
    return new Promise((resolve) => {
      const timer = setTimeout(resolve, ms);
      this.#wake = () => {
        clearTimeout(timer);
        resolve();
      };
    });
  }
}

/** Returns a run in which everybody knows this value. */
function begin(drink: string): Run {
  const run = new Run(DEFAULT_START);
  submit(run, "A", drink);
  run.until(() => run.isIdle);
  return run;
}
