import { disagreement } from "../../model/actions.ts";
import type { Flight, Moment } from "../../model/moment.ts";
import { colourOf, isSeen, keyOf, labelOf, seenFlights, type Visibility } from "../../model/visibility.ts";
import { majoritiesSinceElection } from "../../model/votes.ts";
import { Card } from "./card.ts";
import { colourOfValue } from "./colours.ts";
import { fill, h, put, s } from "../../../../server/ui/dom.ts";
import {
  type Box,
  type Layout,
  middleOf,
  nearestFree,
  overlap,
  placeMessages,
  placeNodes,
  type Point,
  type Size,
  type Wire,
} from "./geometry.ts";
import { Bands } from "./bands.ts";
import { Wires } from "./wires.ts";

/** Click handlers. Elements without a handler are not rendered as buttons. */
export interface ClickHandlers {
  readonly node?: (name: string) => void;
  readonly flight?: (flight: Flight) => void;
  readonly wire?: (a: string, b: string) => void;
}

interface Emphasis {
  /** The things to highlight. */
  readonly ring?: readonly string[];
  /** The nodes whose state is hidden. */
  readonly covers?: readonly string[];
  /** Whether to hide the messages, because they no longer matter. */
  readonly isOver?: boolean;
}

/** The nodes, links and messages of one moment. */
export class Stage {
  readonly element: HTMLElement;
  selected?: string | null;
  /** Whether to show a disagreement immediately, and not only when the caption mentions it. */
  marksDisagreement = true;
  #svg = s("svg", { "aria-hidden": "true" });
  #wires: Wires;
  #bands = new Bands();
  #unequal = h("div", { class: "unequal", role: "img", "aria-label": "They disagree" }, "≠");
  #cards = new Map<string, Card>();
  #messages = new Map<number, HTMLElement>();
  #places = new Map<string, Point>();
  #moment: Moment | null = null;
  #visibility: Visibility | null = null;
  #emphasis: Emphasis = {};
  /** The earlier moment that is shown instead of the present one. */
  #past: Moment | null = null;
  #watchers: (() => void)[] = [];

  constructor(readonly taps: ClickHandlers = {}, readonly layout: Layout = "ring") {
    this.#wires = new Wires(layout, taps.wire);
    this.#svg.append(this.#bands.lines, this.#wires.lines);
    this.element = h("div", { class: `stage${layout === "ring" ? "" : ` ${layout}`}` }, this.#svg);
    new ResizeObserver(() => this.#draw()).observe(this.element);
  }

  get moment(): Moment | null {
    return this.#moment;
  }

  /** The moment that the user sees. */
  get visible(): Moment | null {
    return this.#past ?? this.#moment;
  }

  get visibility(): Visibility | null {
    return this.#visibility;
  }

  get covers(): readonly string[] {
    return this.#emphasis.covers ?? [];
  }

  /** Calls `changed` whenever the stage shows something else. */
  watch(changed: () => void): void {
    this.#watchers.push(changed);
  }

  show(moment: Moment, visibility: Visibility, emphasis: Emphasis = {}): void {
    if (moment.history !== this.#past?.history || moment.index <= (this.#past?.index ?? 0)) this.#past = null;
    this.#moment = moment;
    this.#visibility = visibility;
    this.#emphasis = emphasis;
    this.#draw();
    for (const changed of this.#watchers) changed();
  }

  /** Shows an earlier moment of the same run, in which nothing can be tapped. `null` returns to the present. */
  rewind(past: Moment | null): void {
    if (past === this.#past) return;
    this.#past = past;
    this.show(this.#moment!, this.#visibility!, this.#emphasis);
  }

  /** Shows another moment. Covers stay and highlights are cleared. */
  update(moment: Moment, visibility: Visibility): void {
    const { covers = [], ring, isOver } = this.#emphasis;
    const isShown = moment === this.#moment && visibility === this.#visibility && !ring && !isOver;
    if (!isShown) this.show(moment, visibility, { covers });
  }

  /** Animates a message to its receiver, or half the way if it gets lost. Resolves at the end. */
  async fly(moment: Moment, ms: number, signal: AbortSignal): Promise<void> {
    const { flight, isLost } = moment;
    const message = flight && this.#elementOf(flight);
    if (!flight || !message || this.#past !== null) return;
    const from = this.#places.get(flight.from)!;
    const to = this.#places.get(flight.to)!;
    const [x, y] = ["--x", "--y"].map((name) => parseFloat(message.style.getPropertyValue(name)));
    // It ends at the edge of the receiver's card, or well before it.
    const end = { x: to.x + (from.x - to.x) * 0.15, y: to.y + (from.y - to.y) * 0.15 };
    const part = isLost ? 0.5 : 1;
    const move = `translate(${(end.x - x!) * part}px,${(end.y - y!) * part}px)`;
    message.classList.add("flying");
    const arrival = { transform: move, opacity: isLost ? 0.7 : 1, offset: 0.85 };
    const frames = [{ transform: "none" }, arrival, { transform: move, opacity: 0 }];
    const animation = message.animate(frames, { duration: ms, easing: "ease-in-out", fill: "forwards" });
    signal.addEventListener("abort", () => animation.finish());
    if (signal.aborted) animation.finish();
    await animation.finished;
  }

  /** Returns the element of a message. Messages that say the same share one. */
  #elementOf(flight: Flight): HTMLElement | undefined {
    const found = this.#messages.get(flight.id);
    if (found !== undefined || this.#visibility === null) return found;
    const key = keyOf(flight, this.#visibility);
    return [...this.#messages.values()].find((message) => message.dataset.key === key);
  }

  #draw(): void {
    const moment = this.visible;
    const visibility = this.#visibility;
    if (moment === null || visibility === null || this.element.clientWidth === 0) return;
    const names = [...moment.nodes.keys()];
    if (names.join() !== [...this.#cards.keys()].join()) this.#setUp(names);
    const { covers } = this;
    const isOver = this.#past === null && this.#emphasis.isOver;
    const { classList } = this.element;
    classList.toggle("past", this.#past !== null);
    classList.toggle("plain", !visibility.promises);
    classList.toggle("disks", visibility.disks === true);
    classList.toggle("has-chain", visibility.chain === true);
    classList.toggle("two", names.length === 2);
    classList.toggle("many", names.length > 3);
    const { clientWidth: width, clientHeight: height } = this.element;
    const style = getComputedStyle(this.element);
    const rem = parseFloat(getComputedStyle(document.documentElement).fontSize);
    const size = (name: string) => parseFloat(style.getPropertyValue(name)) * rem;
    const cardSize = { width: size("--card-width"), height: size("--card-height") };
    const places = placeNodes(names.length, { width, height }, cardSize, this.layout);
    this.#places = new Map(names.map((name, index) => [name, places[index]!]));
    for (const [name, card] of this.#cards) {
      card.render(moment.nodes.get(name)!, visibility, moment, covers.includes(name));
      put(card.element, this.#places.get(name)!);
    }
    const cards = places.map((place) => ({ ...place, ...cardSize }));
    const flights = (isOver ? [] : seenFlights(moment, visibility))
      .filter(({ from, to }) => !covers.includes(from) && !covers.includes(to));
    const messages = this.#drawMessages(flights, moment, cards, { width, height });
    const majorities = majoritiesSinceElection(moment)
      .filter(({ members }) => !members.some((name) => covers.includes(name)));
    this.#bands.draw(majorities, visibility, this.#places, size("--road"), (wanted) => {
      const box = nearestFree(wanted, cards, { width, height });
      if (box !== null) cards.push(box);
      // Hide a label that overlaps a message, because moving it aside would make it jump around.
      return box && messages.some((message) => overlap(message, box)) ? null : box;
    });
    this.#wires.draw(moment, this.#places);
    this.#drawDisagreement(moment);
    this.#drawRings();
  }

  #setUp(names: readonly string[]): void {
    this.#cards = new Map(names.map((name) => [name, new Card(name, this.taps.node)]));
    this.#messages.clear();
    const cards = [...this.#cards.values()].map(({ element }) => element);
    fill(
      this.element,
      this.#svg,
      this.#bands.labels,
      ...cards,
      ...this.#wires.createButtons(names),
      this.#unequal,
      this.#wires.cuts,
    );
  }

  /** Returns the space that the messages take. */
  #drawMessages(flights: readonly Flight[], { held }: Moment, cards: readonly Box[], stage: Size): Box[] {
    const messages = new Map<number, HTMLElement>();
    for (const flight of flights) {
      const old = this.#messages.get(flight.id);
      // Reuse an element only if its text is the same. Another run uses the same IDs, and a lesson may reveal more of a
      // message.
      const isCurrent = old?.dataset.key === keyOf(flight, this.#visibility!);
      const message = isCurrent ? old! : this.element.appendChild(this.#createMessage(flight));
      messages.set(flight.id, message);
      message.classList.toggle("held", held.has(flight.id));
      if (message instanceof HTMLButtonElement) message.disabled = this.#past !== null;
    }
    for (const [id, message] of this.#messages) if (messages.get(id) !== message) message.remove();
    this.#messages = messages;
    const names = [...this.#places.keys()];
    const wishes = flights.map(({ id, from, to }) => {
      const { offsetWidth: width, offsetHeight: height } = messages.get(id)!;
      const wire: Wire = [cards[names.indexOf(from)]!, cards[names.indexOf(to)]!];
      return { wire, size: { width, height } };
    });
    const boxes = placeMessages(wishes, cards, stage);
    flights.forEach(({ id }, at) => {
      // A message without room stays invisible on its wire until it flies.
      put(messages.get(id)!, middleOf(wishes[at]!.wire));
      put(messages.get(id)!, boxes[at]!);
    });
    return boxes.filter((box) => box !== null);
  }

  #createMessage(flight: Flight): HTMLElement {
    const { from, to } = flight;
    const [kind, about] = labelOf(flight, this.#visibility!);
    const colour = colourOf(flight);
    const props = {
      class: "letter",
      "data-colour": colour === null ? null : colourOfValue(colour),
      "data-key": keyOf(flight, this.#visibility!),
      "data-ring": `${from}>${to}`,
    };
    const text = [
      h("span", { class: "unseen" }, `from ${from} to ${to}: `),
      h("b", {}, kind),
      " ",
      about !== "" && h("span", {}, about),
      " ",
      h("i", { "aria-hidden": "true" }, `${from}\u2060→\u2060${to}`),
    ];
    const { flight: tap } = this.taps;
    if (tap === undefined) return h("div", props, ...text);
    return h("button", { ...props, type: "button", onclick: () => tap(flight) }, ...text);
  }

  #drawDisagreement(moment: Moment): void {
    const pair = this.marksDisagreement || this.#emphasis.ring?.includes("≠") ? disagreement(moment) : null;
    this.#unequal.hidden = pair === null;
    if (pair === null) return;
    put(this.#unequal, middleOf(pair.map((name) => this.#places.get(name)!)));
  }

  #drawRings(): void {
    const ring = this.#past === null ? this.#emphasis.ring ?? [] : [];
    for (const [name, { element }] of this.#cards) {
      if (this.selected !== undefined) element.ariaPressed = String(name === this.selected);
      element.classList.toggle("ring", ring.includes(name));
      for (const part of ["yes", "disk", "promised"]) {
        element.classList.toggle(`ring-${part}`, ring.includes(`${part} ${name}`));
      }
    }
    for (const message of this.#messages.values()) {
      message.classList.toggle("ring", ring.includes(message.dataset.ring!));
    }
  }
}

/** Returns whether anything changes visibly at this moment. The playback does not pause for other moments. */
export function isVisible(moment: Moment, before: Moment, visibility: Visibility): boolean {
  if (moment.flight !== null) return isSeen(moment.flight, before, visibility);
  return !["timer", "saved", "drop", "hold", "release"].includes(moment.event?.act.kind ?? "timer");
}
