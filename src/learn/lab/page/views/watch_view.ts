import { disagreement, masters } from "../../model/actions.ts";
import type { Moment } from "../../model/moment.ts";
import type { Run } from "../../model/run.ts";
import { PAXOS_VISIBILITY, type Visibility } from "../../model/visibility.ts";
import { verdictOf } from "../../model/verdict.ts";
import { encodeRun } from "../../link.ts";
import { momentsFrom } from "../../puzzles/board.ts";
import { ruleOf } from "../../rules.ts";
import type { Choice } from "../drawing/caption.ts";
import { h } from "../../../../server/ui/dom.ts";
import { StageView } from "./view.ts";

/** How many events may pass until two nodes show that they disagree. */
const MAX_EXTRA_EVENTS = 400;

/** Plays the run in a shared link from its first event. */
export class WatchView extends StageView {
  #run: Run;
  #visibility: Visibility;

  constructor(run: Run) {
    super("", "A run to watch", "What happens");
    this.#run = showEnd(run);
    this.#visibility = {
      ...PAXOS_VISIBILITY,
      late: !run.isRecorded,
      disks: run.start.slowDisks,
      chain: hasChain(this.#run),
      leases: true,
    };
    this.addTimeline();
    void this.#play();
  }

  async #play(): Promise<void> {
    const moments = momentsFrom(this.#run, this.#firstVisibleIndex());
    this.stage.show(moments[0]!, this.#visibility);
    this.#say([]);
    this.caption.wait(() => this.player.skip(), true);
    // Long runs are played faster.
    this.player.pace = Math.min(Math.max(moments.length / 80, 1), 4);
    if (!await this.player.play(moments, this.#visibility)) return;
    this.stage.show(this.#run.last, this.#visibility, { isOver: this.#run.last.violation !== null });
    this.#say([
      { label: "Again", act: () => void this.#play(), isMain: true },
      { label: "Change something", act: () => void this.#open() },
    ], verdictOf(this.#run.last, this.#visibility));
    this.caption.reveal();
  }

  /** Skips the events that only set up the network. */
  #firstVisibleIndex(): number {
    const { events } = this.#run;
    const first = events.findIndex(({ act }) => !["cut", "drop"].includes(act.kind));
    return Math.max(first, 0);
  }

  #say(choices: readonly Choice[], verdict: string | null = null): void {
    const { rule } = this.#run.start;
    this.caption.say(
      [
        rule === null
          ? h("p", { class: "reply" }, "All rules are on.")
          : h("p", { class: "reply" }, "This rule is missing:"),
        rule !== null && h("p", { class: verdict === null ? null : "reply" }, ruleOf(rule)),
        verdict !== null && h("p", {}, verdict),
      ],
      choices,
      h("a", { href: "#", class: "quiet" }, "What is this?"),
    );
  }

  async #open(): Promise<void> {
    location.hash = `#play=${await encodeRun(this.#run, this.#run.last.index)}`;
  }
}

/** Returns whether the run has proposals in several instances, or comes from a terminal, which always names them. */
function hasChain({ moments, isRecorded }: Run): boolean {
  const instances = moments.flatMap(({ flights }) =>
    flights.flatMap(({ message }) => message !== null && "proposalId" in message ? [message.instanceNumber] : [])
  );
  return isRecorded || new Set(instances).size > 1;
}

/** Storms stop at the violation. Extends the run until two nodes visibly disagree, if they ever do. */
function showEnd(run: Run): Run {
  const isShown = (moment: Moment) => disagreement(moment) !== null || masters(moment).length > 1;
  const { index, violation } = run.last;
  if (!run.isRecorded || violation === null || isShown(run.last)) return run;
  for (let count = 0; count < MAX_EXTRA_EVENTS && run.next() !== null; count++) if (isShown(run.last)) return run;
  return run.upTo(index);
}
