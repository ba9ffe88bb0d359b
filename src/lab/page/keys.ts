/// <reference lib="dom" />

/** What the keys do. `choose` gets the number of the choice, from 1. */
export interface Keys {
  /** Arrow to the right. */
  readonly onward: () => void;
  /** Arrow to the left. */
  readonly back: () => void;
  /** The digits 1 to 9. */
  readonly choose: (number: number) => void;
}

/** Handles shortcuts until the returned function is called. Ignores form fields and keys with modifiers. */
export function listen({ onward, back, choose }: Keys): () => void {
  const pressed = (event: KeyboardEvent) => {
    const isTaken = event.target instanceof Element && event.target.closest("input, select, summary") !== null;
    if (isTaken || event.ctrlKey || event.altKey || event.metaKey || event.shiftKey) return;
    if (event.key === "ArrowRight") onward();
    else if (event.key === "ArrowLeft") back();
    else if (/^[1-9]$/.test(event.key)) choose(Number(event.key));
  };
  document.addEventListener("keydown", pressed);
  return () => document.removeEventListener("keydown", pressed);
}
