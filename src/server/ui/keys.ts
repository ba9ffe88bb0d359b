// The key browser: one page of a folder, and the selected key.
import { type Child, h } from "./dom.ts";
import { type Api, encodeQuery, POLL_TIMEOUT_MS, type Query, type Reply } from "./api.ts";
import { link, note, ownCopyWarning, Panel, visible } from "./panel.ts";
import { fragmentWith, type Place } from "./places.ts";
import { SelectedKey } from "./versions.ts";

const PAGE_KEYS = 100;
const HINT = "Select a key to see its value and history.";

/** The key begins with the prefix. */
type KeyPlace = Place<"keys"> & { readonly prefix: string };

export class KeyBrowser {
  readonly #input: HTMLInputElement = h("input", {
    ...{ type: "search", placeholder: "Keys that begin with…", "aria-label": "Prefix" },
    ...{ autocapitalize: "off", spellcheck: "false" },
    oninput: () => {
      // A half-typed prefix outside the token's rights would be logged as a refusal.
      if (this.#mayRead(this.#input.value)) location.replace(fragmentWith({ prefix: this.#input.value }));
    },
    onkeydown: ({ key }: KeyboardEvent) => {
      if (key === "Enter") location.hash = fragmentWith({ prefix: this.#input.value });
    },
  });
  readonly panel: Panel;
  #shownKey: string | null = null;

  /** `roots` are the prefixes that the token may read. */
  constructor(readonly roots: readonly string[], readonly lacksQuorum: () => boolean) {
    const links = roots.map((prefix) => link(prefix === "" ? "All keys" : visible(prefix), { prefix }));
    this.panel = new Panel("keys", h("div", { class: "row" }, h("h2", {}, "Keys"), ...links, this.#input));
  }

  /** Links to a key in its folder, as far as the token may list that. */
  readonly linkTo = (key: string): HTMLElement => {
    const folder = key.slice(0, key.lastIndexOf("/") + 1);
    return link(visible(key), { prefix: this.#mayRead(folder) ? folder : key, key });
  };

  follow(api: Api, place: KeyPlace): void {
    const { prefix, cursor, key } = place;
    if (this.#input.value !== prefix) this.#input.value = prefix;
    const selected = key === null ? null : new SelectedKey(api, key);
    this.panel.repeat(api.signal, 1000, async () => {
      const local = this.lacksQuorum() ? "" : null;
      const query = { prefix, cursor, local, keys: "", separator: "/", limit: PAGE_KEYS };
      const list = await api.get<string[]>("values", query);
      await selected?.readValue(local);
      const show = () =>
        this.panel.show(
          ownCopyWarning(local),
          h(
            "div",
            { class: "browser" },
            this.#listView(place, list),
            selected?.view("versions", visible(selected.key)) ?? note(HINT),
          ),
        );
      show();
      // Scroll to a newly selected key's value, which may be far from the link, as on a phone or in the list of jobs.
      if (key !== this.#shownKey) document.querySelector("#versions h3 + *")?.scrollIntoView({ block: "nearest" });
      this.#shownKey = key;
      if (local !== null) return;
      await selected?.readHistory().then(show);
      if (selected?.lacksHistory) return;
      // Wait for the first change only, so a busy store costs one list per pause. Ignore errors here, because the next
      // list reports them.
      const after = list.headers.get("resume-revision");
      await api.get("changes", { prefix, after }, POLL_TIMEOUT_MS).catch(() => {});
    });
  }

  #mayRead(prefix: string): boolean {
    return this.roots.some((root) => prefix.startsWith(root));
  }

  #listView(place: KeyPlace, { body: names, next }: Reply<string[]>): Child {
    const folders = [...place.prefix.matchAll(/[^/]*\//g)].map(({ 0: name, index }) => {
      const prefix = place.prefix.slice(0, index + name.length);
      return this.#mayRead(prefix) ? link(visible(name), { prefix }) : visible(name);
    });
    const items = names.map((name) => {
      const label = visible(name.slice(place.prefix.lastIndexOf("/") + 1) || name);
      return name.endsWith("/") && name !== place.prefix
        ? h("li", { class: "folder" }, link(label, { prefix: name }))
        : h("li", {}, link(label, { ...place, key: name }, name === place.key));
    });
    return h(
      "nav",
      { class: "stack", "data-page": encodeQuery({ prefix: place.prefix, cursor: place.cursor }) },
      folders.length > 0 && h("p", {}, ...folders),
      items.length > 0 ? h("ul", {}, ...items) : note("There are no keys here."),
      pager(place, "cursor", next),
    );
  }
}

export function pager(place: Query, cursor: string, next: string | null): Child {
  const first = place[cursor] !== null && link("First page", { ...place, [cursor]: null });
  return h("p", { class: "row" }, first, next !== null && link("Next page", { ...place, [cursor]: next }));
}
