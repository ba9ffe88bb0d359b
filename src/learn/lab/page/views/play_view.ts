import { button, h, set } from "../../../../server/ui/dom.ts";
import { submit } from "../../model/actions.ts";
import { enabledStrategies, FREE_PLAY, FREE_PLAY_VISIBILITY, repeatWith, withStrategy } from "../../model/free_play.ts";
import type { Moment } from "../../model/moment.ts";
import { Run } from "../../model/run.ts";
import { type Start, STRATEGIES, type Strategy } from "../../model/start.ts";
import { verdictOf } from "../../model/verdict.ts";
import type { Visibility } from "../../model/visibility.ts";
import { ruleOf } from "../../rules.ts";
import { orderList } from "../drawing/order_list.ts";
import { Playback } from "../playback.ts";
import type { Player } from "../player.ts";
import { MorePanel } from "./more_panel.ts";
import { actionsFor, explain, type Selection } from "./selection.ts";
import { StageView } from "./view.ts";

const DRINKS = ["tea", "coffee", "juice"];
const PURPOSES: Readonly<Record<Strategy, string>> = {
  Resolution: "retries, backs off and takes over",
  Synchronization: "catches up",
  SingleRoundTrip: "skips phase 1",
  MasterLease: "needs all three",
};

/** A checkbox for each strategy of the nodes. */
class Switches {
  readonly element: HTMLElement = h("fieldset", { class: "switches" }, h("legend", {}, "Strategies"));
  #boxes = new Map<Strategy, HTMLInputElement>();

  constructor(change: (strategy: Strategy, isOn: boolean) => void) {
    for (const name of STRATEGIES) {
      const box = h("input", { type: "checkbox", onchange: () => change(name, box.checked) });
      this.#boxes.set(name, box);
      this.element.append(h("label", {}, box, h("span", {}, `${name} `, h("small", {}, PURPOSES[name]))));
    }
  }

  show(start: Start): void {
    for (const [name, box] of this.#boxes) box.checked = enabledStrategies(start).includes(name);
  }
}

/** Free play: a cluster, its strategies, a timeline, and rarer functions behind "More". */
export class PlayView extends StageView {
  visibility: Visibility = FREE_PLAY_VISIBILITY;
  readonly playback: Playback;
  #selection: Selection = { kind: "node", name: "A" };
  #notice: string | null;
  #captionKey = "";
  #drink = h("input", { "aria-label": "A drink", value: DRINKS[0]!, maxlength: 12, size: 8 });
  #submit = button("Tell A", () => this.#submitValue(), { class: "main", type: "submit" });
  #order = h("form", { class: "tell", onsubmit: (event: Event) => event.preventDefault() }, this.#submit, this.#drink);
  #pause = button("Pause", () => this.#togglePlayback());
  #slider = h("input", {
    type: "range",
    min: 0,
    "aria-label": "Time",
    oninput: () => this.goTo(Number(this.#slider.value)),
  });
  #switches = new Switches((name, isOn) => this.change(withStrategy(this.playback.run.start, name, isOn)));
  #more = new MorePanel(this);

  /** Starts with this run, or with three normal nodes. */
  constructor(run: Run = new Run(FREE_PLAY), notice: string | null = null) {
    super("", "Free play", "What happens", {
      node: (name) => this.#select({ kind: "node", name }),
      flight: (flight) => this.#select({ kind: "flight", flight }),
      wire: (a, b) => this.#select({ kind: "wire", a, b }),
    });
    this.#notice = notice;
    this.visibility = { ...this.visibility, disks: run.start.slowDisks };
    this.playback = new Playback(run, this.player, this.visibility, () => this.render());
    this.player.shown = (moment) => this.#updateCaption(moment);
    const back = button("‹ Back", () => this.goTo(this.playback.index - 1), { "aria-label": "One step back" });
    const forward = button("Step ›", () => this.#step(), { "aria-label": "One step forward" });
    const time = h("div", { class: "time" }, this.#pause, back, forward, this.#slider);
    this.side.append(h("div", { class: "bar" }, this.#order, speedControl(this.player), time));
    this.element.classList.add("play");
    this.caption.addAside(orderList(this.stage));
    this.caption.element.after(this.#switches.element);
    this.addTimeline((index) => this.goTo(index)).countsFrom = 0;
    this.element.append(this.#more.element);
    this.render();
    if (run.last.index === 0) this.play();
  }

  override leave(): void {
    super.leave();
    this.playback.stop();
  }

  /** Shows a moment with the possible actions. */
  render(): void {
    const { playback: { moment, run, isPlaying, index }, visibility } = this;
    const selection = this.#selection;
    this.stage.selected = selection.kind === "node" ? selection.name : null;
    this.#submit.textContent = `Tell ${this.stage.selected ?? "A"}`;
    // A trace of `paxos check` has no clients that could send a value.
    this.#order.hidden = run.world.clients.length === 0;
    if (!isPlaying || run.isIdle) this.stage.show(moment, visibility);
    set(this.#slider, { max: run.last.index });
    this.#slider.value = String(index);
    this.#pause.textContent = isPlaying ? "Pause" : "Play";
    this.#updateCaption(moment);
    this.#switches.show(run.start);
    this.#more.render();
  }

  #updateCaption(moment: Moment): void {
    const { playback: { run } } = this;
    const selection = this.#selection;
    const actions = actionsFor(selection, moment).map(({ label, act }) => ({ label, act: () => this.#act(act) }));
    const full = run.isFull ? "This run is as long as the page can show. Rewind it, and act there." : null;
    const isPrediction = selection.kind === "flight" && run.start.rule !== null;
    const key = [
      verdictOf(moment, this.visibility),
      this.#notice ?? full ?? `${isPrediction ? "With all rules on: " : ""}${explain(selection, moment)}`,
      run.start.rule === null ? "" : `This rule is off: ${ruleOf(run.start.rule)}`,
      ...actions.map(({ label }) => label),
    ].join("\n");
    if (key !== this.#captionKey) {
      this.caption.say(
        key.split("\n").slice(0, 3).map((text, line) => text !== "" && h("p", { class: line ? "reply" : null }, text)),
        actions,
      );
    }
    this.#captionKey = key;
  }

  /** Performs an action. If a past moment is shown, what followed it is discarded. */
  #act(act: (run: Run) => void): void {
    const { playback } = this;
    const wasPlaying = playback.isPlaying;
    playback.stop();
    // The event that is being animated has already happened, so the action comes after it.
    if (wasPlaying) playback.index = Math.min(playback.index + 1, playback.run.last.index);
    this.#notice = null;
    if (playback.index < playback.run.last.index) playback.run = playback.run.upTo(playback.index);
    act(playback.run);
    playback.index = playback.run.last.index;
    this.render();
    if (wasPlaying || !playback.run.start.byHand) this.play();
  }

  play(): void {
    void this.playback.play();
    this.#pause.textContent = "Pause";
  }

  /** Continues with other nodes. */
  change(start: Start): void {
    const { run, index } = this.playback;
    const other = repeatWith(run, index, start);
    const isRepeated = other.last.index > 0;
    const losesWork = !isRepeated && run.events.some(({ isAutomatic }) => !isAutomatic);
    if (losesWork && !confirm("This change needs a new cluster. Discard the run so far?")) return this.render();
    this.open(other, other.last.index);
    if (isRepeated) this.#notify("New nodes have repeated the run so far, where they could.");
    else this.#notify("This is a new cluster, which began with an empty chain.");
    if (!start.byHand) this.play();
  }

  /** Shows or hides the messages that no lesson explains. */
  showAll(housekeeping: boolean): void {
    this.visibility = this.playback.visibility = { ...this.visibility, housekeeping };
    this.render();
  }

  /** Shows a moment of another run. */
  open(run: Run, index: number): void {
    this.playback.stop();
    this.player.cancel();
    this.playback.run = run;
    this.playback.index = index;
    this.visibility = this.playback.visibility = { ...this.visibility, disks: run.start.slowDisks };
    this.#notice = null;
    if (this.#selection.kind !== "node" || !run.last.nodes.has(this.#selection.name)) {
      this.#selection = { kind: "node", name: "A" };
    }
    this.render();
  }

  goTo(index: number): void {
    this.playback.stop();
    this.player.cancel();
    this.playback.index = Math.min(Math.max(index, 0), this.playback.run.last.index);
    this.render();
  }

  /** Shows a message once. */
  #notify(text: string): void {
    this.#notice = text;
    this.render();
  }

  #togglePlayback(): void {
    if (!this.playback.isPlaying) return this.play();
    this.playback.stop();
    this.render();
  }

  async #step(): Promise<void> {
    this.playback.stop();
    if (!await this.playback.stepSeen()) this.#notify("Nothing more happens until you do something.");
    else this.render();
  }

  #select(selection: Selection): void {
    // Stop while somebody looks at a message.
    if (selection.kind === "flight") this.playback.stop();
    this.#selection = selection;
    this.#notice = null;
    this.render();
  }

  #submitValue(): void {
    const name = this.#selection.kind === "node" ? this.#selection.name : "A";
    const drink = this.#drink.value.trim() || DRINKS[0]!;
    this.#act((run) => void submit(run, name, drink, true));
    this.#drink.value = DRINKS[(DRINKS.indexOf(drink) + 1) % DRINKS.length]!;
  }
}

const PACES: readonly number[] = [0.25, 0.5, 1, 2, 4, 8];

/** Returns a menu for the player's speed. It changes only animations and pauses, and so neither a run nor its link. */
function speedControl(player: Player): HTMLElement {
  const options = PACES.map((pace) => h("option", { value: pace, selected: pace === player.pace }, `${pace}×`));
  const menu = h("select", { onchange: () => void (player.pace = Number(menu.value)) }, ...options);
  return h("label", { class: "speed" }, "Speed", menu);
}
