// One page of the timers or actions in one state, with the commands that change them.
import type { ListedTimer } from "../../client/calls/connection.ts";
import { quoted } from "../../system/platform/shell.ts";
import type { Api } from "./api.ts";
import { type Child, h } from "./dom.ts";
import { commandToCopy, duration, link, note, ownCopyWarning, Panel, shortened, table, visible } from "./panel.ts";
import type { Place } from "./places.ts";

const PAGE_ROWS = 25;
const STATES: readonly string[] = ["pending", "waiting", "running", "failed", "failing", "held"];

type TimerPlace = Place<"timers">;

export class TimerList {
  readonly panel: Panel = new Panel("timers");
  #shown = "";

  constructor(private readonly lacksQuorum: () => boolean) {}

  follow(api: Api, place: TimerPlace): void {
    const { name, state, from } = place;
    const kind = place.kind === "timer" ? "timer" : "action";
    // The fragment may come from anybody's link, and becomes part of a command.
    const isValid = STATES.includes(state!) && /^[a-z][\w-]*$/i.test(name ?? "none");
    this.panel.element.hidden = !isValid;
    if (!isValid) return void (this.#shown = "");
    const argument = JSON.stringify({
      kind,
      state,
      name: name ?? undefined,
      after: from ?? undefined,
      limit: PAGE_ROWS,
    });
    if (argument !== this.#shown) this.panel.show(note("Loading…"));
    const reveal = (): void => {
      if (argument !== this.#shown) this.panel.element.scrollIntoView({ block: "start" });
      this.#shown = argument;
    };
    this.panel.repeat(api.signal, 3000, async () => {
      const local = this.lacksQuorum() ? "" : null;
      const { body } = await api.get<{ timers: ListedTimer[]; after?: string }>("queries/.timers", { argument, local })
        .catch((error) => (reveal(), Promise.reject(error)));
      const title = `${state![0]!.toUpperCase()}${state!.slice(1)} ${kind}s${name === null ? "" : `: ${name}`}`;
      this.panel.show(
        h("div", { class: "row" }, h("h2", {}, title), link("Close", { state: null })),
        ownCopyWarning(local),
        ...commandsFor(body.timers, place),
        timerTable(body.timers, place) || note(body.after === undefined ? "There are none." : "None on this page."),
        h(
          "p",
          { class: "row" },
          from !== null && link("First page", { ...place, from: null }),
          body.after !== undefined && link("Next page", { ...place, from: body.after }),
        ),
      );
      reveal();
    });
  }
}

function commandsFor(timers: readonly ListedTimer[], { state }: TimerPlace): Child[] {
  if (state === "waiting" || state === "running") return [];
  const names = new Set(timers.filter(({ error }) => error || state !== "pending").map(({ call: [name] }) => name));
  return [...names].filter((name) => typeof name === "string" && !/^-|^$|\p{C}/u.test(name)).flatMap((name) => {
    const which = `${quoted(name as string)}${state === "held" ? " --state held" : ""}`;
    // Cancelling the pending ones would include those that have never failed.
    const cancel = state === "pending" ? [] : [`cancel ${which}${state === "failing" ? " --state failing" : ""}`];
    return [`retry ${which}`, ...cancel].map((command) => commandToCopy(`paxos machine ${command}`));
  });
}

function timerTable(timers: readonly ListedTimer[], { kind }: TimerPlace): Child {
  const nowMs = Date.now();
  const when = (at: number): string => at > nowMs ? `in ${duration(at - nowMs)}` : `${duration(nowMs - at)} ago`;
  const rows = timers.map(({ id, call: [name, argument = null], state, at, failed_at, error, attempt, attempts }) => [
    visible(String(name)),
    ...kind === "timer" ? [] : [`${attempt} of ${attempts}`],
    state === "running" ? "running" : `${state === "failed" ? "failed" : "due"} ${when(failed_at ?? at)}`,
    error === undefined ? "-" : visible(shortened(String(error), 1000)),
    h("details", { "data-id": id }, h("summary", {}, h("code", {}, visible(id))), argumentView(argument)),
  ]);
  return table(["Name", ...kind === "timer" ? [] : ["Attempts"], "State", "Last error", "ID, argument"], rows);
}

function argumentView(argument: unknown): Child {
  return h("pre", {}, shortened(JSON.stringify(argument, null, 2), 5000));
}
