import type { Branches } from "../model/branches.ts";
import { openTrace, stormRun, traceOf } from "../model/recordings.ts";
import { Run } from "../model/run.ts";
import type { Visibility } from "../model/visibility.ts";
import { DEFAULT_START, type Start } from "../model/start.ts";
import { testOf } from "../model/test_export.ts";
import { BUGS } from "../../sim/bugs/index.ts";
import type { Playback } from "./playback.ts";
import { button, type Child, download, fill, h } from "./dom.ts";
import type { Player } from "./player.ts";
import { encodeRun } from "../link.ts";
import { ruleOf, TAUGHT_RULES } from "../rules.ts";

/** The part of `PlayView` that the panel controls. */
interface FreePlay {
  visibility: Visibility;
  readonly branches: Branches;
  readonly playback: Playback;
  readonly player: Player;
  render(): void;
  play(): void;
  open(run: Run, title: string, index?: number): void;
  notice(text: string): void;
}

/** The advanced functions of free play. */
export class MorePanel {
  readonly element: HTMLDetailsElement;
  #rule = h("select", { onchange: () => this.#switchRule() });
  #nodes = h("select", {}, ...[2, 3, 4, 5, 6, 7].map((count) => h("option", { selected: count === 3 }, String(count))));
  #master = h("input", { type: "checkbox" });
  #byHand = h("input", { type: "checkbox" });
  #slowDisks = h("input", { type: "checkbox" });
  #seed = h("input", { type: "number", min: 0, value: 1 });
  #storm = h("input", { type: "number", min: 0, value: 0 });
  #chain = h("ol", { class: "chain" });
  #branches = h("div", { class: "buttons" });

  constructor(readonly view: FreePlay) {
    const file = h("input", { type: "file", accept: ".jsonl", onchange: () => void this.#open(file) });
    this.element = h(
      "details",
      { class: "more", ontoggle: () => this.render() },
      h("summary", {}, "More"),
      part("Rules", label("Switch a rule off; your moves are replayed", this.#rule)),
      part(
        "Machines",
        label("How many", this.#nodes),
        label("With a master", this.#master),
        label("I deliver the messages", this.#byHand),
        label("Slow disks", this.#slowDisks),
        label("Seed", this.#seed),
        button("Restart", () => this.#begin()),
      ),
      part(
        "What is shown",
        this.#option("Disks", (isOn) => this.#see({ disks: isOn })),
        this.#option("Housekeeping messages", (isOn) => this.#see({ housekeeping: isOn })),
        this.#option("Faster", (isOn) => void (view.player.pace = isOn ? 5 : 1)),
      ),
      part("Chain", this.#chain),
      part("Branches", this.#branches),
      part(
        "Storm",
        label("Number, as in paxos sim --seed", this.#storm),
        button("Show this storm", () => this.#showStorm()),
      ),
      part(
        "Keep",
        button("Copy a link to this run", () => void this.#share()),
        button("Save as a test", () => download("run_test.ts", testOf(view.playback.run, view.playback.index))),
        button("Save as a trace", () => download("run.jsonl", traceOf(view.playback.run))),
        label("Open a trace of paxos sim or paxos check", file),
      ),
    );
  }

  render(): void {
    if (!this.element.open) return;
    const { branches, playback: { run, moment } } = this.view;
    // A link or a trace may lack a rule that no lesson teaches.
    const rules = new Set([null, ...TAUGHT_RULES.keys(), run.start.rule]);
    const offered = new Set([...this.#rule.options].map(({ value }) => value || null));
    this.#rule.append(...[...rules.difference(offered)].map(ruleOption));
    this.#rule.value = run.start.rule ?? "";
    const decided = moment.decided.map(({ instanceNumber, text, majority }) =>
      h("li", { value: instanceNumber }, h("b", {}, text || "nothing"), ` by ${majority.join(", ")}`)
    );
    fill(this.#chain, ...(decided.length > 0 ? decided : [h("li", { class: "none" }, "Nothing is decided yet.")]));
    const buttons = branches.all.map((branch, number) =>
      button(`${number + 1}. ${branch.title}`, () => this.view.open(branch.run, branch.title), {
        "aria-pressed": branch === branches.current ? "true" : "false",
      })
    );
    fill(this.#branches, ...buttons);
  }

  #option(text: string, change: (isOn: boolean) => void): HTMLElement {
    const box = h("input", { type: "checkbox", onchange: () => change(box.checked) });
    return label(text, box);
  }

  #see(change: Visibility): void {
    this.view.visibility = this.view.playback.visibility = { ...this.view.visibility, ...change };
    this.view.render();
  }

  /** Repeats the actions with other rules. */
  #switchRule(): void {
    const { run, index } = this.view.playback;
    const rule = this.#rule.value || null;
    const bug = BUGS.find(({ name }) => name === rule);
    const master = run.start.master || bug?.control.nodeClass !== undefined;
    const other = new Run({ ...run.start, rule, master }, run.isRecorded ? run.schedule : undefined);
    other.replay(run.events.slice(0, index));
    this.view.open(other, rule === null ? "all rules on" : `without the rule: ${bug!.rule}`);
  }

  #begin(): void {
    const start: Start = {
      ...DEFAULT_START,
      nodes: Number(this.#nodes.value),
      seed: Number(this.#seed.value),
      rule: this.#rule.value || null,
      master: this.#master.checked,
      byHand: this.#byHand.checked,
      slowDisks: this.#slowDisks.checked,
    };
    this.view.open(new Run(start), `${start.nodes} machines`);
    if (!start.byHand) this.view.play();
  }

  #showStorm(): void {
    const [seed, rule] = [Number(this.#storm.value), this.#rule.value || null];
    this.view.open(stormRun(seed, rule, this.#master.checked), `storm ${seed}`, 0);
    this.view.play();
  }

  async #share(): Promise<void> {
    const { run, index } = this.view.playback;
    history.replaceState(null, "", `#play=${await encodeRun(run, index)}`);
    try {
      await navigator.clipboard.writeText(location.href);
      this.view.notice("The link is copied. It opens this moment.");
    } catch {
      this.view.notice("The address of this page shows this moment now: copy it from there.");
    }
  }

  async #open(file: HTMLInputElement): Promise<void> {
    const [chosen] = file.files ?? [];
    if (chosen === undefined) return;
    try {
      this.view.open(openTrace(await chosen.text()), chosen.name, 0);
    } catch (error) {
      this.view.notice(`${chosen.name} cannot be shown: ${error instanceof Error ? error.message : error}.`);
    }
  }
}

function part(title: string, ...children: Child[]): HTMLElement {
  return h("section", {}, h("h2", {}, title), ...children);
}

function label(text: string, input: HTMLElement): HTMLLabelElement {
  const isBox = input instanceof HTMLInputElement && input.type === "checkbox";
  return h("label", {}, isBox ? input : text, isBox ? text : input);
}

function ruleOption(bug: string | null): HTMLElement {
  return h("option", { value: bug ?? "" }, bug === null ? "All rules are on" : `Off: ${ruleOf(bug)}`);
}
