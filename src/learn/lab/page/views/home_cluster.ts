import { submit, switchOff, switchOn } from "../../model/actions.ts";
import type { Moment } from "../../model/moment.ts";
import { Run } from "../../model/run.ts";
import { DEFAULT_START } from "../../model/start.ts";
import { verdictOf } from "../../model/verdict.ts";
import { Playback } from "../playback.ts";
import { button, h } from "../../../../server/ui/dom.ts";
import { Player } from "../player.ts";
import { Stage } from "../drawing/stage.ts";

/** What to try, by the number of nodes that are off. */
const HINTS = [
  "Tap a node to switch it off.",
  "Two of three are enough to choose.",
  "One node alone cannot choose.",
  "Tap two nodes to switch them on.",
];

/** The nodes of the start screen. They run one instance of Paxos, and a tap switches one off or on. */
export class HomeCluster {
  readonly element: HTMLElement;
  #stage = new Stage({ node: (name) => this.#toggle(name) });
  #player = new Player(this.#stage);
  #playback: Playback;
  #status = h("p", { class: "status", role: "status" });
  #button = button("Pause", () => this.#press());

  constructor() {
    const run = begin([]);
    // With reduced motion, the page opens on the result, and nothing changes until the visitor asks.
    if (matchMedia("(prefers-reduced-motion: reduce)").matches) run.until(() => run.isIdle);
    this.#playback = new Playback(run, this.#player, {}, () => this.#render());
    const control = h("div", { class: "control" }, this.#status, this.#button);
    this.element = h("div", { class: "cluster" }, this.#stage.element, control);
    this.#play();
  }

  leave(): void {
    this.#playback.stop();
  }

  get #isOver(): boolean {
    const { index, run } = this.#playback;
    return index === run.last.index && run.isIdle;
  }

  #play(): void {
    this.#playback.stop();
    this.#playback.index = this.#playback.run.last.index;
    this.#stage.show(this.#playback.moment, {});
    void this.#playback.play();
    this.#render();
  }

  #press(): void {
    const playback = this.#playback;
    if (this.#isOver) playback.run = begin(namesOfDown(playback.moment));
    else if (playback.isPlaying) {
      playback.stop();
      return this.#render();
    }
    this.#play();
  }

  #toggle(name: string): void {
    const { run } = this.#playback;
    if (run.last.nodes.get(name)!.isDown) switchOn(run, name);
    else switchOff(run, name);
    askForTea(run);
    this.#play();
  }

  #render(): void {
    const { moment, isPlaying } = this.#playback;
    const text = `${verdictOf(moment)} ${HINTS[namesOfDown(moment).length]}`;
    if (this.#status.textContent !== text) this.#status.textContent = text;
    this.#button.textContent = this.#isOver ? "Start over" : isPlaying ? "Pause" : "Play";
  }
}

function namesOfDown({ nodes }: Moment): string[] {
  return [...nodes.values()].filter(({ isDown }) => isDown).map(({ name }) => name);
}

/** Returns a new cluster in which these nodes are off. */
function begin(down: readonly string[]): Run {
  const run = new Run(DEFAULT_START);
  for (const name of down) switchOff(run, name);
  askForTea(run);
  return run;
}

/** Submits tea, unless it is chosen or a running node works on it. A crash can lose the request. */
function askForTea(run: Run): void {
  const up = [...run.last.nodes.values()].filter(({ isDown }) => !isDown);
  const isKnown = run.last.decided.length > 0 || up.some(({ drink, tally }) => drink !== null || tally !== null);
  if (!isKnown && up.length > 0) submit(run, up[0]!.name, "tea");
}
