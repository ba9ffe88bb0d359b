/// <reference lib="dom" />
// Actions and explanations for the selected node, link or message in free play.
import { cut, mend, retryNow, switchOff, switchOn, wires } from "../../model/actions.ts";
import type { Flight, Moment, RunAct } from "../../model/moment.ts";
import type { Run } from "../../model/run.ts";
import { explainFlight, explainNode } from "../../model/explanations.ts";

/** A node, a link, or a message. */
export type Selection =
  | { readonly kind: "node"; readonly name: string }
  | { readonly kind: "wire"; readonly a: string; readonly b: string }
  | { readonly kind: "flight"; readonly flight: Flight };

export interface Action {
  readonly label: string;
  readonly act: (run: Run) => void;
}

export function explain(selection: Selection, moment: Moment): string {
  if (selection.kind === "node") return explainNode(moment.nodes.get(selection.name)!, moment);
  if (selection.kind === "flight") return explainFlight(selection.flight, moment);
  const { a, b } = selection;
  const cuts = [[a, b], [b, a]].filter(([from, to]) => moment.cuts.has(`${from}>${to}`));
  const lost = cuts.map(([from, to]) => `from ${from} to ${to}`);
  return lost.length === 0 ? `Messages pass between ${a} and ${b}.` : `Messages ${lost.join(" and ")} are lost.`;
}

export function actionsFor(selection: Selection, moment: Moment): Action[] {
  if (selection.kind === "node") return nodeActions(selection.name, moment);
  if (selection.kind === "wire") return wireActions(selection.a, selection.b, moment);
  const { flight: letter } = selection;
  if (!moment.flights.some(({ id }) => id === letter.id)) return [];
  const action = (label: string, act: RunAct): Action => ({ label, act: (run) => void run.act(act) });
  const isHeld = moment.held.has(letter.id);
  return [
    action("Deliver it now", { kind: "deliver", letter, again: false }),
    action("Deliver a copy", { kind: "deliver", letter, again: true }),
    action("Lose it", { kind: "lose", letter }),
    isHeld ? action("Let it go", { kind: "release", letter }) : action("Hold it back", { kind: "hold", letter }),
  ];
}

function nodeActions(name: string, { nodes, cuts }: Moment): Action[] {
  const { isDown, trouble, retry, tally, drink } = nodes.get(name)!;
  const isCut = [...nodes.keys()].some((other) => cuts.has(`${name}>${other}`));
  // Offer to wipe a disk only if the other voters are a majority, because no rule protects a cluster whose majority
  // loses its disks.
  const mayWipe = 2 * [...nodes.values()].filter((node) => node.hasVote && node.name !== name).length > nodes.size;
  const isPaused = trouble === "paused";
  // Offer a retry only for a client's value. The retry timer also runs during each lease renewal, when the button would
  // flicker.
  const isProposing = tally !== null &&
    (retry === "backoff" || tally.asksFor === "promises" || drink?.chosenBy == null);
  return [
    isDown
      ? { label: `Switch ${name} on`, act: (run) => switchOn(run, name) }
      : { label: `Switch ${name} off`, act: (run) => switchOff(run, name) },
    ...isDown ? [] : [{
      label: isPaused ? `Let ${name} go on` : `Pause ${name}`,
      act: (run: Run) => void run.act({ kind: isPaused ? "resume" : "pause", node: name }),
    }],
    {
      label: isCut ? `Repair ${name}’s wires` : `Cut ${name}’s wires`,
      act: (run) => wires(run, name, isCut ? mend : cut),
    },
    ...mayWipe ? [{ label: `Lose ${name}’s disk`, act: (run: Run) => run.act({ kind: "wipe", node: name }) }] : [],
    ...retry === null || isPaused || !isProposing
      ? []
      : [{ label: `Let ${name} ask again`, act: (run: Run) => void retryNow(run, name) }],
  ];
}

function wireActions(a: string, b: string, { cuts }: Moment): Action[] {
  if (cuts.has(`${a}>${b}`) || cuts.has(`${b}>${a}`)) {
    return [{ label: "Repair the wire", act: (run) => mend(run, a, b) }];
  }
  const cutOneWay = (from: string, to: string): Action => ({
    label: `Cut only ${from} to ${to}`,
    act: (run) => void run.act({ kind: "cut", from, to }),
  });
  return [{ label: "Cut the wire", act: (run) => cut(run, a, b) }, cutOneWay(a, b), cutOneWay(b, a)];
}
