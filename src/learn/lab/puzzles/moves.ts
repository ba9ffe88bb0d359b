// The moves of a puzzle. The nodes stand in a line, A - B - C, so every message goes to B or comes from it.

/** The messages that can be delivered, in the order of an attempt. */
export const MESSAGE_TYPES = ["prepare", "promise", "accept", "accepted", "nack"] as const;

type MessageType = typeof MESSAGE_TYPES[number];

/** A move in a puzzle. `side` says which of the two outer nodes, A or C, it concerns. */
export type Move =
  /** A client submits tea to A, or coffee to C. */
  | { readonly kind: "tell"; readonly side: Side }
  /** The message between this node and B arrives. */
  | { readonly kind: "deliver"; readonly side: Side; readonly letter: MessageType }
  /** The node's retry timer fires. */
  | { readonly kind: "again"; readonly side: Side }
  | { readonly kind: "restart" }
  /** B loses its disk, and starts with a copy of A's. */
  | { readonly kind: "copy" };

/** A node at an end of the line. */
export type Side = "A" | "C";

/** The values that clients want. */
export const DRINKS: Readonly<Record<Side, string>> = { A: "tea", C: "coffee" };

const CODES: Readonly<Record<MessageType, string>> = {
  prepare: "2",
  promise: "3",
  accept: "4",
  accepted: "5",
  nack: "!",
};

/**
 * Returns the short name of a move: "A1" to tell A, "A2" to "A5" for its messages, "A!" for a nack, "A+" to ask again.
 */
export function codeOf(move: Move): string {
  if (move.kind === "restart") return "B×";
  if (move.kind === "copy") return "B∅";
  return move.side + (move.kind === "tell" ? "1" : move.kind === "again" ? "+" : CODES[move.letter]);
}

/** Returns the move with this short name. Throws a `RangeError` if there is none. */
export function moveOf(code: string): Move {
  if (code === "B×") return { kind: "restart" };
  if (code === "B∅") return { kind: "copy" };
  const side = code[0] === "A" ? "A" : "C";
  if (code === `${side}1`) return { kind: "tell", side };
  if (code === `${side}+`) return { kind: "again", side };
  const letter = MESSAGE_TYPES.find((letter) => code === side + CODES[letter]);
  if (letter === undefined) throw new RangeError(`there is no move ${JSON.stringify(code)}`);
  return { kind: "deliver", side, letter };
}

export function receiverOf({ side, letter }: Extract<Move, { kind: "deliver" }>): Side | "B" {
  return letter === "prepare" || letter === "accept" ? "B" : side;
}
