/**
 * The page. Every lesson, puzzle and run has its own address.
 *
 * @module
 */
import { CHALLENGES } from "../lessons/challenges.ts";
import { LESSONS } from "../lessons/index.ts";
import { h } from "../../../server/ui/dom.ts";
import { HomeView } from "./views/home_view.ts";
import { ignoreRepeats, keepFocus } from "./keys.ts";
import { LessonView } from "./views/lesson_view.ts";
import { LiveView } from "./views/live_view.ts";
import { PlayView } from "./views/play_view.ts";
import { PUZZLE_NAMES } from "../puzzles/names.ts";
import { decodeRun, decodeRunOrStory, playMoves } from "../link.ts";
import { PUZZLES } from "../puzzles/puzzles.ts";
import { QuizView } from "./views/quiz_view.ts";
import { PuzzleView } from "./views/puzzle_view.ts";
import { StoryView } from "./views/story_view.ts";
import type { View } from "./views/view.ts";
import { WatchView } from "./views/watch_view.ts";

async function viewFor(hash: string): Promise<View> {
  if (hash === "#live") return new LiveView();
  if (hash === "#play") return new PlayView();
  if (hash === "#hold") return new QuizView();
  const [, kind, text = ""] = /^#(play|run|moves)=(.*)$/.exec(hash) ?? [];
  if (kind !== undefined) return await viewForSharedLink(kind, text);
  const [, place, name] = /^#(lesson|puzzle)-([\w-]+)$/.exec(hash) ?? [];
  const names = place === "lesson" ? LESSONS.map(({ id }) => id) : PUZZLE_NAMES;
  const number = names.indexOf(name!) + 1 || Number(name);
  const lesson = LESSONS[number - 1];
  const challenge = CHALLENGES[number - PUZZLES.length - 1];
  if (place === "lesson" && lesson) return new LessonView(lesson, "lesson", number);
  if (place === "puzzle" && challenge) return new LessonView(challenge, "puzzle", number);
  if (place === "puzzle" && PUZZLES[number - 1]) return new PuzzleView(number);
  return new HomeView();
}

async function viewForSharedLink(kind: string, text: string): Promise<View> {
  try {
    if (kind === "play") return new PlayView(await decodeRun(text));
    if (kind === "run") {
      const shared = await decodeRunOrStory(text);
      return "verdict" in shared ? new StoryView(shared) : new WatchView(shared);
    }
    return new WatchView(playMoves(text));
  } catch {
    return new PlayView(undefined, "This link cannot be shown: it is damaged, or from another version of the lab.");
  }
}

let view: View | null = null;

async function show(): Promise<void> {
  const { hash } = location;
  const next = await viewFor(hash);
  if (hash !== location.hash) return next.leave();
  const isFirst = view === null;
  view?.leave();
  view = next;
  document.title = view.title;
  const isHome = view instanceof HomeView;
  const home = h("header", {}, h("a", { href: "#" }, "Paxos lab"));
  document.body.replaceChildren(...(isHome ? [] : [home]), view.element);
  scrollTo(0, 0);
  // Keyboard and screen reader users continue from the new title.
  const heading = view.element.querySelector("h1")!;
  heading.tabIndex = -1;
  if (!isFirst) heading.focus({ preventScroll: true });
}

keepFocus();
ignoreRepeats();
addEventListener("hashchange", () => void show());
void show();
