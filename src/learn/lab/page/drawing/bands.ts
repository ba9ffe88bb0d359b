// Draws each majority as a band that joins its nodes.
import type { Majority } from "../../model/moment.ts";
import { inInstance, type Visibility } from "../../model/visibility.ts";
import { colourOfValue } from "./colours.ts";
import { h, put, s, set } from "../../../../server/ui/dom.ts";
import { type Box, placeBandLabel, type Point } from "./geometry.ts";

interface Band {
  readonly lines: readonly SVGElement[];
  readonly label: HTMLElement;
}

/** Draws one band for each chosen value. */
export class Bands {
  readonly lines: SVGElement = s("g");
  readonly labels: HTMLElement = h("div");
  #bands = new Map<string, Band>();

  /** Reuses existing bands, so that only new ones are animated. `fit` finds room for a label. */
  draw(
    majorities: readonly Majority[],
    visibility: Visibility,
    places: ReadonlyMap<string, Point>,
    width: number,
    fit: (wanted: Box) => Box | null,
  ): void {
    // Draw one band per value, because the same value may be chosen again under another proposal ID.
    const shown = new Map(majorities.map((majority) => [majority.drink, majority]));
    const bands = new Map<string, Band>();
    for (const majority of shown.values()) {
      const key = `${majority.instanceNumber} ${majority.drink} ${majority.members.join()}`;
      const { lines, label } = this.#bands.get(key) ?? this.#create(majority, visibility);
      bands.set(key, { lines, label });
      const proposer = majority.id.split(".")[1]!;
      const ends = majority.members.toSorted((a, b) => Number(b === proposer) - Number(a === proposer))
        .map((name) => places.get(name)!);
      lines.forEach((line, index) => {
        const from = ends[index]!;
        const to = ends[index + 1]!;
        set(line, { x1: from.x, y1: from.y, x2: to.x, y2: to.y, "stroke-width": width });
      });
      label.classList.toggle("flat", Math.abs(ends[0]!.y - ends.at(-1)!.y) < 1);
      const size = { width: label.offsetWidth, height: label.offsetHeight };
      put(label, fit({ ...size, ...placeBandLabel([ends[0]!, ends.at(-1)!], [...places.values()], width, size) }));
    }
    for (const [key, { lines, label }] of this.#bands) {
      if (!bands.has(key)) { for (const element of [...lines, label]) element.remove(); }
    }
    this.#bands = bands;
  }

  #create({ drink, members, instanceNumber }: Majority, visibility: Visibility): Band {
    const colour = colourOfValue(drink);
    // The label has no count of votes: the band joins only the first quorum, so a count would contradict later votes.
    const words = ["majority for ", h("br"), inInstance(drink, instanceNumber, visibility)];
    const lines = members.slice(1).map(() => s("line", { class: "road", "data-colour": colour, pathLength: 1 }));
    this.lines.append(...lines);
    return { lines, label: this.labels.appendChild(h("div", { class: "majority", "data-colour": colour }, ...words)) };
  }
}
