import { withRule } from "../../model/free_play.ts";
import { openTrace } from "../../model/recordings.ts";
import type { Run } from "../../model/run.ts";
import type { Start } from "../../model/start.ts";
import type { Playback } from "../playback.ts";
import { button, h } from "../../../../server/ui/dom.ts";
import { encodeRun } from "../../link.ts";
import { ruleOf, TAUGHT_RULES } from "../../rules.ts";
import { copy } from "../clipboard.ts";

/** The part of `PlayView` that the panel controls. */
interface FreePlay {
  readonly playback: Playback;
  change(start: Start): void;
  open(run: Run, index: number): void;
  showAll(isOn: boolean): void;
}

/** The rarer functions of free play. */
export class MorePanel {
  readonly element: HTMLDetailsElement;
  #rule = h("select", { onchange: () => this.view.change(withRule(this.#start, this.#rule.value || null)) });
  #nodes = h(
    "select",
    { onchange: () => this.#resize() },
    ...[2, 3, 4, 5, 6, 7].map((count) => h("option", {}, String(count))),
  );
  #status = h("p", { role: "status" });

  constructor(readonly view: FreePlay) {
    const file = h("input", { type: "file", accept: ".jsonl", onchange: () => void this.#open(file) });
    const all = h("input", { type: "checkbox", onchange: () => view.showAll(all.checked) });
    this.element = h(
      "details",
      { class: "more", ontoggle: () => this.render() },
      h("summary", {}, "More"),
      h(
        "section",
        {},
        h("label", {}, "Switch a rule off", this.#rule),
        h("label", {}, "How many nodes", this.#nodes),
        h("label", {}, all, "Show every message"),
        button("Copy a link to this run", () => void this.#share()),
        h("label", {}, "Open a trace of paxos sim or paxos check", file),
        this.#status,
      ),
    );
  }

  get #start(): Start {
    return this.view.playback.run.start;
  }

  render(): void {
    if (!this.element.open) return;
    const { rule, nodes } = this.#start;
    // Offer the run's own missing rule too, because a link or a trace may switch off a rule that no lesson teaches.
    const rules = new Set([null, ...TAUGHT_RULES.keys(), rule]);
    const offered = new Set([...this.#rule.options].map(({ value }) => value || null));
    this.#rule.append(...[...rules.difference(offered)].map(ruleOption));
    this.#rule.value = rule ?? "";
    this.#nodes.value = String(nodes);
  }

  #resize(): void {
    const { model: _, ...start } = this.#start;
    this.view.change({ ...start, byHand: false, nodes: Number(this.#nodes.value) });
  }

  /** Answers in the panel, because the caption is usually scrolled out of the window. */
  #report(text: string): void {
    this.#status.textContent = text;
    this.#status.scrollIntoView({ block: "nearest" });
  }

  async #share(): Promise<void> {
    const { run, index } = this.view.playback;
    history.replaceState(null, "", `#play=${await encodeRun(run, index)}`);
    this.#report(await copy(location.href));
  }

  async #open(file: HTMLInputElement): Promise<void> {
    const [chosen] = file.files ?? [];
    if (chosen === undefined) return;
    try {
      this.view.open(openTrace(await chosen.text()), 0);
      this.#status.textContent = "";
      scrollTo(0, 0);
    } catch (error) {
      this.#report(`${chosen.name} cannot be shown: ${error instanceof Error ? error.message : error}.`);
    }
  }
}

function ruleOption(bug: string | null): HTMLElement {
  return h("option", { value: bug ?? "" }, bug === null ? "All rules are on" : `Off: ${ruleOf(bug)}`);
}
