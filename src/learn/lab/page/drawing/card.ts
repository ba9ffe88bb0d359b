import { compareProposalIds } from "../../../../paxos/instance/proposal_id.ts";
import type { Moment, NodeView } from "../../model/moment.ts";
import type { Visibility } from "../../model/visibility.ts";
import { colourOfValue } from "./colours.ts";
import { fill, h, set } from "../../../../server/ui/dom.ts";

/** A node on the page, with its name, value, promise, disk and votes. */
export class Card {
  readonly element: HTMLElement;
  #lease = h("span", { class: "crown" });
  #was = h("s", { class: "was" });
  #value = h("span", { class: "value" });
  #promised = h("span", { class: "promised" });
  #disk = h("span", { class: "disk" });
  #yes = h("span", { class: "yes" });
  #key: readonly unknown[] = [];

  /** `select` is called when the node is tapped. */
  constructor(readonly name: string, select?: (name: string) => void) {
    const parts = [
      h("span", { class: "name" }, name, this.#lease),
      h("span", { class: "drink" }, this.#was, this.#value),
      this.#promised,
      this.#disk,
      this.#yes,
    ];
    this.element = select === undefined
      ? h("div", { class: "card", role: "group", "aria-label": `Node ${name}` }, ...parts)
      : h("button", { class: "card", type: "button", onclick: () => select(name) }, ...parts);
  }

  /** Shows the node at that moment. `isCovered` hides everything but its name. */
  render(node: NodeView, visibility: Visibility, moment: Moment, isCovered: boolean): void {
    const key = [node, visibility, isCovered, moment.majorities];
    if (key.every((part, index) => part === this.#key[index])) return;
    this.#key = key;
    const { drink, was, trouble, isDown, disk, tally, lease } = node;
    set(this.element, {
      "data-down": isDown && !isCovered,
      "data-paused": trouble === "paused",
      "data-covered": isCovered,
    });
    if (isCovered) return this.#cover();
    const isLearned = drink !== null && drink.chosenBy !== null;
    set(this.#value, {
      "data-colour": drink === null ? null : colourOfValue(drink.value),
      "data-state": drink === null ? "none" : isLearned ? "learned" : "accepted",
    });
    const how = drink === null ? "" : isLearned ? ", has learned it" : ", has accepted it";
    const numbers = [
      visibility.numbers && drink?.id,
      visibility.chain && drink && `@${drink.chosenBy ?? node.instanceNumber}`,
    ].filter(Boolean).map((text) => h("span", {}, ` ${text}`));
    fill(
      this.#value,
      h("span", {}, isDown ? trouble! : drink?.value ?? "nothing yet"),
      numbers.length > 0 && h("small", {}, ...numbers),
      how !== "" && h("span", { class: "unseen" }, how),
    );
    fill(this.#was, was, was !== null && h("span", { class: "unseen" }, " before, now "));
    fill(this.#lease, lease && "master", lease && h("i"));
    if (lease !== null) this.#lease.style.setProperty("--left", lease.left.toFixed(3));
    // In a chain, a node that shows a learned value may already have promised in the next instance.
    const isNextPromise = visibility.chain === true && isLearned && hasNewPromise(node, moment);
    fill(this.#promised, statusOf(node, visibility, isNextPromise));
    if (!visibility.disks) fill(this.#disk);
    else if (disk.writing !== null) fill(this.#disk, `writing ${disk.writing} …`);
    else fill(this.#disk, `disk: ${disk.text}`);
    // Hide a tally that is out of date. After a takeover, the band of the majority shows the votes for the newer
    // proposal.
    const counted = moment.majorities.findLast((majority) => majority.drink === drink?.value)?.id;
    const isStale = isLearned && tally?.asksFor === "votes" && (tally.id !== counted || isNextPromise);
    this.#renderYes(isStale ? null : tally, moment.nodes.size, visibility);
  }

  #cover(): void {
    set(this.#value, { "data-colour": null, "data-state": "covered" });
    fill(this.#value, "?", h("span", { class: "unseen" }, "nobody can see it"));
    for (const part of [this.#was, this.#lease, this.#promised, this.#disk, this.#yes]) fill(part);
  }

  #renderYes(tally: NodeView["tally"], count: number, { promises }: Visibility): void {
    // Show no tally without any yes. That happens when a proposer has accepted a newer proposal and given up its own.
    if (tally === null || tally.yes.length === 0) return fill(this.#yes);
    const slots = Array.from(
      { length: count },
      (_, index) => h("i", { "aria-hidden": "true" }, tally.yes[index] ?? ""),
    );
    const noun = !promises ? "yes" : tally.asksFor === "votes" ? "accepts" : "promises";
    const voters = h("span", { class: "unseen" }, `${tally.yes.length} of ${count}: `);
    fill(this.#yes, ...slots, voters, " ", h("small", {}, noun));
  }
}

/** Returns whether the node has promised an ID that is newer than the one that chose its value. */
function hasNewPromise({ state, drink }: NodeView, { majorities }: Moment): boolean {
  const chosen = majorities.findLast(({ instanceNumber }) => instanceNumber === drink?.chosenBy);
  if (state === null || chosen === undefined) return false;
  const [number, node] = chosen.id.split(".");
  return compareProposalIds(state.acceptor.promisedId, { number: Number(number), node: node! }) > 0;
}

function statusOf(node: NodeView, visibility: Visibility, isNextPromise: boolean): string {
  const { trouble, isDown, hasVote, retry, promised, drink } = node;
  // After a decision, the promise matters only where the lesson is about later instances.
  const isOpen = visibility.lasting || isNextPromise || drink === null || drink.chosenBy === null;
  if (trouble === "paused") return "paused";
  if (!isDown && !hasVote) return "no vote yet";
  if (!visibility.promises) return "";
  return retry === "backoff" ? "waiting" : isOpen && promised !== null ? `promised ${promised}` : "";
}
