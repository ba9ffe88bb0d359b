// The headline, and the findings from which it follows.
import type { Query } from "./api.ts";
import { type Child, h } from "./dom.ts";
import { link } from "./panel.ts";

export type Finding = Readonly<{ code: string; level: keyof typeof STYLES; text: string; next: string }>;

const STYLES = { problem: "bad", warning: "warning", notice: "notice" } as const;

/** The page is healthy on the same terms as `doctor` and the alerts: if there is no finding other than notices. */
export function headline(findings: readonly Finding[]): Child {
  const say = (text: string, style: string) => h("span", { class: style }, text);
  if (findings.some(({ code }) => code === "no_quorum")) return say("No quorum", STYLES.problem);
  if (findings.some(({ level }) => level === "problem")) return say("Degraded", STYLES.problem);
  if (findings.some(({ level }) => level === "warning")) return say("Needs attention", STYLES.warning);
  return say("Healthy", "good");
}

/** `listsTimers` says whether the token may open the lists of timers and actions. */
export function findingView(finding: Finding, listsTimers: boolean): Child {
  const { level, text, next } = finding;
  const place = listsTimers ? listOf(finding) : undefined;
  const parts = (level === "problem" ? text : `${text}; ${next}`).split("`");
  return h(
    "p",
    { class: STYLES[level] },
    ...parts.map((part, index) => index % 2 === 1 ? h("code", {}, part) : part),
    " ",
    place && link("Show them", place),
  );
}

function listOf({ code, level }: Finding): Query | undefined {
  switch (code) {
    case "failed_timers":
      // It is a warning only if actions are among them.
      return { kind: level === "warning" ? "action" : "timer", state: "failed" };
    case "waiting_timers":
      return { kind: "timer", state: "waiting" };
    case "failing_actions":
      return { kind: "action", state: "failing" };
    case "waiting_actions":
      return { kind: "action", state: "waiting" };
    case "held_actions":
      return { kind: "action", state: "held" };
  }
}
