// A story with every kind of event, for the tests of the diagram.
import type { Story, StoryEvent } from "../../../src/learn/exercises/story.ts";

const events: StoryEvent[] = [];

function mark(
  kind: Exclude<StoryEvent["kind"], "message">,
  atMs: number,
  node: string,
  label: string,
  effect = "",
): number {
  return events.push({ kind, atMs, node, label, effect, isCause: false }) - 1;
}

function message(sentBy: number, atMs: number, node: string, label: string, effect: string | null): number {
  const { node: from, atMs: sentMs } = events[sentBy]!;
  const isLost = effect === null;
  const isCause = isLost && node === "B";
  return events.push({
    kind: "message",
    from,
    sentBy,
    sentMs,
    isLost,
    atMs,
    node,
    label,
    effect: effect ?? "",
    isCause,
  }) - 1;
}

mark("crash", 0, "C", "crashes");
const request = mark("request", 1, "A", "client asks for tea", "prepares 1.A");
const promised = message(request, 6, "B", "prepare 1.A", "promises 1.A");
message(request, 7, "C", "prepare 1.A", null);
const proposed = message(promised, 11, "A", "promise 1.A", "accepts tea under 1.A");
message(proposed, 15, "B", "accept 1.A tea", null);
mark("restart", 1500, "C", "restarts");
const rival = mark("request", 1510, "C", "client asks for coffee", "prepares 1.C");
const answered = message(rival, 1514, "B", "prepare 1.C", "promises 1.C");
message(proposed, 1516, "C", "accept 1.A tea", "refuses it");
message(answered, 1519, "C", "promise 1.C", "");
mark("timer", 4000, "A", "timer retry");
mark("note", 30_000, "A", "still waits");

export const STORY: Story = {
  title: "Exercise 2, resolution: finishes",
  verdict: ["A’s request for tea was still open after 30 s.", "Its accept to B was lost, and A never sent it again."],
  nodes: ["A", "B", "C"],
  events,
};
