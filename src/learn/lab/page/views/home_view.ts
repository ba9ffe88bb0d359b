import { COURSE, LESSONS } from "../../lessons/index.ts";
import { h } from "../../../../server/ui/dom.ts";
import { HomeCluster } from "./home_cluster.ts";
import { attachment } from "./live_view.ts";
import { lessonHash, pathList, puzzleHash } from "../places.ts";
import { finished, recall, unfinishedLesson } from "../progress.ts";
import type { View } from "./view.ts";

export class HomeView implements View {
  readonly element: HTMLElement;
  readonly title = "Paxos lab";
  #cluster = new HomeCluster();

  constructor() {
    const entries = h(
      "nav",
      { class: "entries", "aria-label": "Start" },
      mainEntry(),
      entry(puzzleHash(1), "Break Paxos", "One rule is off. Make nodes disagree."),
      entry("#play", "Free play", "Crash, cut and rewind your own cluster."),
    );
    void attachment().then(({ attached }) =>
      attached.length > 0 && entries.append(entry("#live", "Watch the live cluster", "See your real nodes talk."))
    );
    const course = Object.entries(COURSE).flatMap(([title, lessons]) => [
      h("h2", {}, title),
      h("ol", {}, ...lessons.map((lesson) => lessonLink(LESSONS.indexOf(lesson) + 1))),
    ]);
    this.element = h(
      "main",
      { class: "home" },
      h(
        "section",
        { class: "hello" },
        h("h1", {}, "Three nodes. ", h("br"), "One answer."),
        h("p", {}, "Paxos lets computers agree on one answer, even when some crash and messages get lost."),
        entries,
      ),
      this.#cluster.element,
      h("nav", { class: "lessons", "aria-label": "Lessons" }, ...course),
      h("section", { class: "lessons" }, h("h2", {}, "After the lab"), pathList()),
    );
  }

  leave(): void {
    this.#cluster.leave();
  }
}

/** Returns the link to the lesson that the student has left, or else to the next one that is not finished. */
function mainEntry(): HTMLElement {
  const last = Number(recall("lesson"));
  if (!LESSONS[last - 1]) return entry(lessonHash(1), "Start the lessons", "No background needed.", "main");
  const open = LESSONS.map((_, index) => index + 1).filter((number) => !finished("lesson").has(number));
  const next = unfinishedLesson() ?? open.find((number) => number >= last) ?? open[0];
  if (next === undefined) return entry("#hold", "Continue: the final quiz", "You have finished all lessons.", "main");
  return entry(lessonHash(next), `Continue: lesson ${next}`, LESSONS[next - 1]!.title, "main");
}

function entry(href: string, title: string, text: string, style: string | null = null): HTMLElement {
  return h("a", { href, class: style }, h("b", {}, title), " ", h("span", {}, text));
}

function lessonLink(number: number): HTMLElement {
  const tick = finished("lesson").has(number) && h("i", {}, " ✓", h("span", { class: "unseen" }, "finished"));
  return h("li", {}, h("a", { href: lessonHash(number) }, h("b", {}, `${number}`, tick), LESSONS[number - 1]!.title));
}
