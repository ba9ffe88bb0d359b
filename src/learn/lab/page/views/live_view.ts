import { LiveCluster } from "../../model/live.ts";
import type { Decided, Moment } from "../../model/moment.ts";
import { Replays } from "../../model/replays.ts";
import { PAXOS_VISIBILITY } from "../../model/visibility.ts";
import { button, fill, h } from "../../../../server/ui/dom.ts";
import { chainTable } from "../drawing/chain_table.ts";
import { StageView } from "./view.ts";

const VISIBILITY = { ...PAXOS_VISIBILITY, late: true, chain: true };
/** With a longer backlog, messages are not animated, so that the page keeps up. */
const MAX_BACKLOG = 12;

/** How fast a decision is played again; 1 is the speed of the lessons. */
const REPLAY_PACE = 0.8;

/** Returns the commands that start nodes to watch. `program` is how the visitor starts paxos. */
function commands(program: string): string {
  const nodes = ["A", "B", "C"].map((name, index) => `${program} serve ${name} --http ${9001 + index}`);
  const addresses = [9001, 9002, 9003].map((port) => `http://127.0.0.1:${port}`);
  return [
    `${program} demo --lab`,
    "",
    "# or, with nodes of your own:",
    ...nodes,
    `${program} lab --attach ${addresses}`,
  ].join("\n");
}

/** Asks the server for its attached nodes. A folder of static files has none. */
export async function attachment(): Promise<{ readonly attached: readonly string[]; readonly program?: string }> {
  return await fetch("live").then((response) => response.json()).catch(() => ({ attached: [] }));
}

/** Shows real nodes, without controls. */
export class LiveView extends StageView {
  #cluster = new LiveCluster();
  #replays = new Replays();
  /** The instance being replayed; `null` while the view is live. */
  #replayed: number | null = null;
  #side = h("div");
  #chain = h("ol", { class: "chain" });
  #lines = h("ul", { class: "lines" });
  #sources: EventSource[] = [];
  #names = new Map<number, string>();
  #waiting: string[] = [];
  #isBusy = false;

  constructor() {
    super("", "A live cluster", "Node status");
    // The stage appears only if there are nodes.
    this.stage.element.replaceWith(this.#side);
    void this.#begin();
  }

  override leave(): void {
    super.leave();
    for (const source of this.#sources) source.close();
  }

  /**
   * Connects to the attached nodes. Only `paxos lab --attach` has any; other pages show the command that starts them.
   */
  async #begin(): Promise<void> {
    const { attached, program = "paxos" } = await attachment();
    if (this.hasLeft) return;
    if (attached.length === 0) {
      this.caption.say([
        h("p", {}, "Here you can watch real nodes."),
        h("p", { class: "question" }, "Type this in a terminal. It starts three nodes, and opens this page again:"),
      ], []);
      return this.#side.append(h("pre", { tabindex: 0 }, commands(program)));
    }
    this.element.classList.add("live");
    this.caption.say([h("p", {}, "Waiting for the nodes to answer …")], []);
    const chain = h("section", {}, h("h2", {}, "Chain"), this.#chain);
    const latest = h("section", {}, h("h2", {}, "Latest"), this.#lines);
    const panels = h("div", { class: "panels" }, chain, latest);
    this.#side.append(this.stage.element, chainTable(this.stage));
    this.caption.element.after(panels);
    attached.forEach((_, index) => {
      const source = new EventSource(`live/${index}`);
      source.addEventListener("message", ({ data }) => this.#take(index, data));
      // The lab's own server has stopped. It would come back on another port, so retrying is useless.
      source.addEventListener("error", () => {
        source.close();
        this.#take(index, '{"event":"gone"}');
      });
      this.#sources.push(source);
    });
  }

  #take(index: number, data: string): void {
    const parsed = JSON.parse(data);
    // Add the node's name if it is missing. The lab's server reports that a node is gone, but knows only its address.
    if (parsed.node === undefined) parsed.node = this.#names.get(index);
    if (parsed.node === undefined) return;
    this.#names.set(index, parsed.node);
    this.#waiting.push(JSON.stringify(parsed));
    if (!this.#isBusy) void this.#work();
  }

  /** Shows events one by one, so that the effect follows the message. */
  async #work(): Promise<void> {
    this.#isBusy = true;
    while (!this.hasLeft && (this.#waiting.length > 0 || this.#replayed !== null)) {
      if (this.#replayed !== null) {
        await this.#replay(this.#replayed);
        continue;
      }
      const text = this.#waiting.shift()!;
      const flight = this.#cluster.take(text);
      const moment = this.#cluster.moment(flight, flight !== null);
      if (flight !== null) this.#replays.add(flight, moment);
      else if (JSON.parse(text).event === "state") this.#replays.changed(moment.nodes.get(JSON.parse(text).node)!);
      this.player.pace = 2 + this.#waiting.length / 2;
      if (flight !== null && this.#waiting.length < MAX_BACKLOG) {
        await this.player.play([moment, this.#cluster.moment(flight)], VISIBILITY);
      } else if (flight === null) this.#render(moment);
    }
    this.#isBusy = false;
  }

  /** Replays an instance slowly. Live events queue up meanwhile. */
  async #replay(instanceNumber: number): Promise<void> {
    this.player.pace = REPLAY_PACE;
    this.#say(`This is how instance @${instanceNumber} was decided.`);
    for (const pair of this.#replays.momentsOf(instanceNumber)) {
      if (this.#replayed !== instanceNumber || this.hasLeft) return;
      await this.player.play(pair, VISIBILITY);
    }
    if (this.#replayed === instanceNumber) this.#replayed = null;
    this.#render(this.#cluster.moment());
  }

  #choose(instanceNumber: number): void {
    this.#replayed = instanceNumber;
    this.player.skip();
    if (!this.#isBusy) void this.#work();
  }

  #say(text: string): void {
    const hint = this.#chain.childElementCount > 0 && "Choose a decision to see it again, slowly.";
    const isSaid = this.element.dataset.captionKey === text + hint;
    if (!isSaid) this.caption.say([h("p", {}, text), hint && h("p", { class: "question" }, hint)], []);
    this.element.dataset.captionKey = text + hint;
  }

  #render(moment: Moment): void {
    if (moment.nodes.size < 2) return;
    this.stage.show(moment, VISIBILITY);
    const silent = [...moment.nodes.values()].filter(({ isDown }) => isDown).map(({ name }) => name);
    const stalled = silent.length * 2 >= moment.nodes.size ? " Without a majority, nothing new can be chosen." : "";
    const news = silent.length === 0 ? "All nodes answer." : `No news from ${silent.join(" and ")}.${stalled}`;
    const hasStopped = this.#sources.some(({ readyState }) => readyState === EventSource.CLOSED);
    this.#say(hasStopped ? "The program that served this page has stopped." : news);
    // Rebuilding unchanged buttons would lose the keyboard focus.
    const key = moment.decided.map(({ instanceNumber }) => instanceNumber).join();
    if (this.#chain.dataset.key !== key) {
      this.#chain.dataset.key = key;
      fill(this.#chain, ...moment.decided.map((decision) => this.#link(decision)));
    }
    fill(this.#lines, ...this.#cluster.lines.slice(0, 8).map((line) => h("li", {}, line)));
  }

  #link({ instanceNumber, text }: Decided): HTMLElement {
    const label = text || "nothing";
    const isKnown = this.#replays.has(instanceNumber);
    const props = { class: "quiet", title: "See how this was decided" };
    const content = isKnown ? button(label, () => this.#choose(instanceNumber), props) : label;
    return h("li", { value: instanceNumber }, content);
  }
}
