/// <reference lib="dom" />
// Creates elements without a framework.

/** Attributes and listeners, such as `onclick`. */
export type Props = Readonly<Record<string, string | number | boolean | null | ((event: never) => void)>>;

export type Child = Node | string | null | undefined | false;

/** Creates an HTML element. */
export function h<K extends keyof HTMLElementTagNameMap>(
  tag: K,
  props: Props = {},
  ...children: Child[]
): HTMLElementTagNameMap[K] {
  const element = document.createElement(tag);
  set(element, props);
  fill(element, ...children);
  return element;
}

/** Creates an SVG element. */
export function s<K extends keyof SVGElementTagNameMap>(
  tag: K,
  props: Props = {},
  ...children: Child[]
): SVGElementTagNameMap[K] {
  const element = document.createElementNS("http://www.w3.org/2000/svg", tag) as SVGElementTagNameMap[K];
  set(element, props);
  fill(element, ...children);
  return element;
}

/** Sets attributes. `null` and `false` remove one. */
export function set(element: Element, props: Props): void {
  for (const [name, value] of Object.entries(props)) {
    if (typeof value === "function") element.addEventListener(name.slice(2), value as EventListener);
    else if (value === null || value === false) element.removeAttribute(name);
    else if (element.getAttribute(name) !== String(value)) {
      element.setAttribute(name, value === true ? "" : String(value));
    }
  }
}

/** Replaces the content of an element. */
export function fill(element: Element, ...children: Child[]): void {
  element.replaceChildren(...children.filter((child) => child != null && child !== false));
}

/** Positions an element on the stage. One for which there is no room is invisible. */
export function put(element: HTMLElement, place: { readonly x: number; readonly y: number } | null): void {
  element.classList.toggle("crowded", place === null);
  if (place === null) return;
  element.style.setProperty("--x", `${Math.round(place.x)}px`);
  element.style.setProperty("--y", `${Math.round(place.y)}px`);
}

export function download(name: string, content: BlobPart): void {
  const url = URL.createObjectURL(new Blob([content]));
  h("a", { href: url, download: name }).click();
  setTimeout(() => URL.revokeObjectURL(url));
}

export function button(label: string, onclick: () => void, props: Props = {}): HTMLButtonElement {
  return h("button", { type: "button", onclick, ...props }, label);
}
