/// <reference lib="dom" />
// Draws each majority as a band that joins its nodes.
import type { Majority } from "../model/moment.ts";
import { colourOfValue } from "./colours.ts";
import { h, s, set } from "./dom.ts";
import { besideBand, type Point, type Size } from "./geometry.ts";

interface Band {
  readonly lines: readonly SVGElement[];
  readonly label: HTMLElement;
}

/** Draws one band for each chosen value. */
export class Bands {
  readonly lines: SVGElement = s("g");
  readonly labels: HTMLElement = h("div");
  #bands = new Map<string, Band>();

  /** Hides the labels that a message would cover. */
  avoid(messages: readonly Point[], message: Size): void {
    for (const { label } of this.#bands.values()) {
      const [x, y] = ["--x", "--y"].map((name) => parseFloat(label.style.getPropertyValue(name)));
      const isCovered = messages.some((place) =>
        Math.abs(place.x - x!) < (message.width + label.offsetWidth) / 2 &&
        Math.abs(place.y - y!) < (message.height + label.offsetHeight) / 2
      );
      label.style.visibility = isCovered ? "hidden" : "";
    }
  }

  /** Reuses existing bands, so that only new ones are animated. */
  draw(majorities: readonly Majority[], places: ReadonlyMap<string, Point>, width: number, stage: Size): void {
    // The same value may be chosen again under another number.
    const shown = new Map(majorities.map((majority) => [majority.drink, majority]));
    const bands = new Map([...shown.values()].map((majority) => {
      const key = `${majority.instanceNumber} ${majority.drink} ${majority.members.join()}`;
      return [key, this.#bands.get(key) ?? create(majority)] as const;
    }));
    for (const [index, majority] of [...shown.values()].entries()) {
      const { lines, label } = [...bands.values()][index]!;
      const proposer = majority.id.split(".")[1]!;
      const ends = majority.members.toSorted((a, b) => Number(b === proposer) - Number(a === proposer))
        .map((name) => places.get(name)!);
      lines.forEach((line, index) => {
        const [from, to] = [ends[index]!, ends[index + 1]!];
        set(line, { x1: from.x, y1: from.y, x2: to.x, y2: to.y, "stroke-width": width });
      });
      label.classList.toggle("flat", Math.abs(ends[0]!.y - ends.at(-1)!.y) < 1);
      const size = { width: label.offsetWidth || 90, height: label.offsetHeight || 40 };
      const { x, y } = besideBand([ends[0]!, ends.at(-1)!], [...places.values()], width, size, stage);
      label.style.setProperty("--x", `${Math.round(x)}px`);
      label.style.setProperty("--y", `${Math.round(y)}px`);
    }
    for (const [key, { lines, label }] of this.#bands) {
      if (!bands.has(key)) { for (const element of [...lines, label]) element.remove(); }
    }
    for (const [key, { lines, label }] of bands) {
      if (this.#bands.has(key)) continue;
      this.lines.append(...lines);
      this.labels.append(label);
    }
    this.#bands = bands;
  }
}

function create({ drink, members }: Majority): Band {
  const colour = colourOfValue(drink);
  return {
    lines: members.slice(1).map(() => s("line", { class: "road", "data-colour": colour, pathLength: 1 })),
    label: h("div", { class: "majority", "data-colour": colour }, `${members.length} yeses `, h("br"), `for ${drink}`),
  };
}
