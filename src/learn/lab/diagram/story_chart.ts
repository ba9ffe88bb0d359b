import type { Story, StoryEvent } from "../../exercises/story.ts";
import type { Chart, ChartEvent, LaneState } from "./chart.ts";

/** Turns the story of a failed exercise into a chart. The ID of an event is its index in the story. */
export function chartOfStory({ nodes, events }: Story): Chart {
  const charted = events.map(chartEventOf);
  // A story may begin while a node is down or paused.
  const firstState = (name: string): LaneState => {
    const at = charted.findIndex(({ node, state }) => node === name && state !== undefined);
    return { kind: charted[at]?.kind !== "restart" ? "idle" : events[at]!.kind === "restart" ? "down" : "paused" };
  };
  return { lanes: nodes.map((node) => ({ node, state: firstState(node) })), events: charted };
}

/** Says what happens, such as "B receives “prepare 1.A” from A". */
export function headlineOf(event: StoryEvent): string {
  const { node, label } = event;
  if (event.kind !== "message") return `${node}: ${label}`;
  return event.isLost
    ? `“${label}” from ${event.from} to ${node} is lost`
    : `${node} receives “${label}” from ${event.from}`;
}

function chartEventOf(event: StoryEvent, id: number): ChartEvent {
  const { atMs, node, label, effect, isCause } = event;
  const description = [headlineOf(event), effect, isCause && "The verdict points here"].filter(Boolean).join(". ");
  const common = { id, atMs, node, isCause, description };
  if (event.kind === "message") {
    const { from, sentBy, isLost } = event;
    const fate = isLost ? "lost" : "arrived";
    const message = { from, sentBy, fate, label: label || "message", value: null } as const;
    return { ...common, kind: "message", message, note: isLost ? "" : effect };
  }
  const { kind } = event;
  return {
    ...common,
    kind: kind === "note" ? "step" : kind,
    note: [label, effect].filter(Boolean).join("; "),
    ...(kind === "crash" && { state: { kind: "down" } }),
    ...(kind === "restart" && { state: { kind: "idle" } }),
    ...(kind === "note" && label === "paused" && { state: { kind: "paused" } }),
    ...(kind === "note" && label === "resumed" && { kind: "restart", state: { kind: "idle" } }),
  };
}
