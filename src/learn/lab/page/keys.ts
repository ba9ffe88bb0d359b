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
    if (isInField(event) || event.ctrlKey || event.altKey || event.metaKey || event.shiftKey) return;
    if (event.key === "ArrowRight") onward();
    else if (event.key === "ArrowLeft") back();
    else if (/^[1-9]$/.test(event.key)) choose(Number(event.key));
  };
  document.addEventListener("keydown", pressed);
  return () => document.removeEventListener("keydown", pressed);
}

/**
 * Ignores the second click of a double click, and the repeats of a held key. By then the caption has new buttons in the
 * same place, which the student has not seen. A button such as Undo or Step can still be clicked in quick succession.
 */
export function ignoreRepeats(): void {
  let lastLabel: string | undefined;
  const ignore = (event: Event) => {
    event.preventDefault();
    event.stopPropagation();
  };
  document.addEventListener("click", (event) => {
    const control = (event.target as Element).closest("button, a");
    const isSame = control?.textContent === lastLabel && !control?.matches(".caption .main");
    if (event.detail < 2) lastLabel = control?.textContent;
    else if (control !== null && !isSame) ignore(event);
  }, { capture: true });
  document.addEventListener("keydown", (event) => {
    const presses = /^([1-9]|Enter|ArrowRight)$/.test(event.key) && !isInField(event);
    if (event.repeat && presses) ignore(event);
  }, { capture: true });
}

function isInField({ target }: Event): boolean {
  return target instanceof Element && target.closest("input, select") !== null;
}

/**
 * Moves the focus to the most similar control whenever a view removes the focused one. Otherwise it would fall back to
 * the body.
 */
export function keepFocus(): void {
  let last: Element | null = null;
  document.addEventListener("focusin", ({ target }) => void (last = target as Element));
  new MutationObserver(() => {
    if (last === null || last.isConnected || document.activeElement !== document.body) return;
    const { textContent, classList } = last;
    const all = (selector: string) => [...document.querySelectorAll<HTMLElement>(selector)];
    const [next] = [
      ...all("main button, main a").filter((element) => element.textContent === textContent),
      ...all(classList.contains("letter") ? "button.letter" : ".caption .buttons button"),
      ...["button.letter", ".caption button", "h1"].flatMap(all),
    ];
    next?.focus({ preventScroll: true });
  }).observe(document.body, { childList: true, subtree: true });
}
