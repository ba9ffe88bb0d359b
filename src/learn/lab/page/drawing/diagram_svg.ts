// Draws a laid out space-time diagram. Every element of an event has the event's position in `data-row`.
import { isMinor, isRewindPoint } from "../../diagram/chart.ts";
import type { Label } from "../../diagram/labels.ts";
import type { Lane, Layout, Row } from "../../diagram/layout.ts";
import { colourOfValue } from "./colours.ts";
import { type Props, s } from "../../../../server/ui/dom.ts";

/** The height of an event's row for clicks and highlights. */
const STRIP = 30;

const SYMBOLS = {
  request: "M0,-7 L7,0 L0,7 L-7,0z",
  timer: "M0,-6.5 a6.5,6.5 0 1 0 0.01,0z M0,-3.5 V0 H3",
  crash: "M-6,-6 h12 v12 h-12z",
  restart: "M-7,-5 H7 L0,7z",
};

/** Returns the layers from the bottom to the top, so that no line covers a label. */
export function drawLayout({ lanes, rows }: Layout, width: number, height: number): SVGElement[] {
  const layer = (draw: (row: Row) => (SVGElement | false)[]) =>
    rows.flatMap((row, at) => {
      const parts = draw(row).filter((part) => part !== false);
      return parts.length === 0
        ? []
        : [s("g", { "data-row": at, class: row.event.isCause ? "cause" : null }, ...parts)];
    });
  const picture = s(
    "g",
    { "aria-hidden": "true" },
    ...lanes.flatMap((lane) => [...drawLeases(lane, height), ...drawLane(lane, height)]),
    ...layer((row) => [row.event.chosen !== undefined && drawRule(row, width)]),
    ...layer((row) => [row.arrow !== null && drawArrow(row)]),
    ...layer((row) => [drawSymbol(row), ...row.labels.map((label) => drawLabel(label, row))]),
    ...layer(({ event, y }) => [event.isCause === true && s("rect", { class: "tint", ...strip(y, width) })]),
  );
  return [...drawStops(rows, width), picture];
}

/** Shades everything below the row `last` and above the row `first`, and marks the `selected` one. */
export function drawFocus(
  first: Row | null,
  selected: Row | null,
  last: Pick<Row, "y"> | null,
  width: number,
): SVGElement[] {
  return [
    first && s("rect", { class: "veil", width, height: Math.max(first.y - STRIP / 2, 0) }),
    last && s("rect", { class: "veil", y: last.y + STRIP / 2, width, height: "100%" }),
    selected && s("rect", { class: "marker", ...strip(selected.y, 4) }),
  ].filter((part) => part !== null);
}

function strip(y: number, width: number): Props {
  return { y: y - STRIP / 2, width, height: STRIP };
}

/** Returns a strip across the diagram for each event to which the user can rewind. */
function drawStops(rows: readonly Row[], width: number): SVGElement[] {
  return rows.flatMap(({ event, y }, at) => {
    if (!isRewindPoint(event)) return [];
    const props = { id: `event-${at}`, "data-row": at, role: "option", class: "stop" };
    return [s("rect", { ...props, ...strip(y, width) }, s("title", {}, event.description))];
  });
}

/**
 * Draws a line at the time at which a value is chosen. If its label had to move down, a second line connects the two.
 */
function drawRule({ event, y, labels }: Row, width: number): SVGElement {
  const label = labels.find(({ role }) => role === "chosen");
  const tie = label === undefined ? "" : ` M${label.x},${y} V${label.y}`;
  return s("path", { class: "rule", d: `M0,${y} H${width}${tie}`, ...colour(event.chosen) });
}

function drawLane({ x, states }: Lane, height: number): SVGElement[] {
  return states.map(({ kind, value, y }, at) =>
    s("path", { class: `lane ${kind}`, d: `M${x},${y} V${states[at + 1]?.y ?? height}`, ...colour(value) })
  );
}

/** Draws the leases on a lane. One that has not ended reaches beyond the bottom, so that it shows no end. */
function drawLeases({ node, x, leases }: Lane, bottom: number): SVGElement[] {
  return leases.flatMap(({ holder, y }, at) => {
    if (holder === null) return [];
    const box = { x: x - 9, y, width: 18, height: (leases[at + 1]?.y ?? bottom + STRIP) - y, rx: 4 };
    return [s("rect", { class: holder === node ? "lease own" : "lease", ...box })];
  });
}

function drawArrow({ event: { message }, arrow }: Row): SVGElement {
  const [from, to] = arrow!;
  const { fate, label, value } = message!;
  // A message to the sender itself swings out of the lane.
  const bend = { x: (from.x + to.x) / 2 + (from.x === to.x ? 40 : 0), y: (from.y + to.y) / 2 };
  const degrees = Math.atan2(to.y - bend.y, to.x - bend.x) * 180 / Math.PI;
  const place = `translate(${to.x},${to.y})`;
  const turn = `rotate(${degrees})`;
  const tip = {
    arrived: { d: label === "" ? "M-4,0 l-8,-3 v6z" : "M-5,0 l-10,-4 v8z", transform: `${place} ${turn}` },
    lost: { d: label === "" ? "M-3,-3 l6,6 m0,-6 l-6,6" : "M-5,-5 l10,10 m0,-10 l-10,10", transform: place },
    "in flight": { d: "M-7,-4.5 L0,0 L-7,4.5", transform: `${place} ${turn}` },
  }[fate];
  const shaft = s("path", { class: "shaft", d: `M${from.x},${from.y} Q${bend.x},${bend.y} ${to.x},${to.y}` });
  const props = { class: label === "" ? "arrow faint" : "arrow", "data-fate": fate, ...colour(value) };
  return s("g", props, shaft, s("path", { class: "tip", ...tip }));
}

function drawSymbol({ event, x, y }: Row): SVGElement | false {
  const { kind, message, state } = event;
  if (kind === "wait") return false;
  if (message !== undefined && (message.fate !== "arrived" || isMinor(event))) return false;
  if (kind !== "message" && kind !== "step") {
    return s("path", { class: `symbol ${kind}`, d: SYMBOLS[kind], transform: `translate(${x},${y})` });
  }
  const props = { class: `symbol ${state?.kind ?? ""}`, ...colour(state?.value) };
  return s("circle", { ...props, cx: x, cy: y, r: state?.value === undefined ? 3.5 : 6 });
}

function drawLabel({ role, lines, x, y, width, height, angle }: Label, { event }: Row): SVGElement {
  const value = { message: event.message?.value, note: event.state?.value, chosen: event.chosen, gap: null }[role];
  const pitch = height / lines.length;
  return s(
    "g",
    { class: `label ${role}`, transform: `translate(${x},${y}) rotate(${angle * 180 / Math.PI})`, ...colour(value) },
    angle === 0 && s("rect", { x: -width / 2, y: -height / 2, width, height, rx: role === "chosen" ? height / 2 : 3 }),
    ...lines.map((line, at) => s("text", { y: (at + 0.5) * pitch - height / 2 }, line)),
  );
}

function colour(value: string | null | undefined): Props {
  return { "data-colour": value == null ? null : colourOfValue(value) };
}
