// The collections of a state machine, and one page of the selected one's items.
import { keyText, prefixesFor, withLongerNumbers } from "../../machine/define/key_search.ts";
import { tryParse } from "../../common/json.ts";
import { MACHINE_PREFIX } from "../../machine/machine_keys.ts";
import type { Api } from "./api.ts";
import { type Child, h } from "./dom.ts";
import { count, link, note, ownCopyWarning, Panel, shortened, table, visible } from "./panel.ts";
import { fragmentWith, type Place } from "./places.ts";
import { SelectedKey } from "./versions.ts";

const PAGE_ITEMS = 25;
/** Further fields appear when an item is selected. */
const MAX_COLUMNS = 12;
const CELL_LENGTH = 60;

type Collection = Readonly<{ name: string; count: number }>;
type Page = Readonly<{ entries: readonly Entry[]; more: boolean }>;
type Entry = Readonly<{ key: string; value: string | null }>;
/** `pages` lists the last key of each earlier page, as JSON, because a list cannot be read backwards. */
type ItemPlace = Place<"collections">;

export class CollectionBrowser {
  #selected: string | null = null;
  #shown: ItemPlace | undefined;
  readonly #input: HTMLInputElement = h("input", {
    ...{ type: "search", placeholder: "Keys that begin with…", "aria-label": "Key of an item" },
    ...{ autocapitalize: "off", spellcheck: "false" },
    oninput: () => location.replace(fragmentWith({ collection: this.#selected, search: this.#input.value })),
  });
  readonly panel: Panel = new Panel("collections", h("div", { class: "row" }, h("h2", {}, "Collections"), this.#input));

  /** `roots` are the prefixes that the token may read. */
  constructor(
    private readonly roots: readonly string[],
    private readonly lacksQuorum: () => boolean,
  ) {}

  follow(api: Api, place: ItemPlace): void {
    if (this.#input.value !== (place.search ?? "")) this.#input.value = place.search ?? "";
    const selected = place.item === null ? null : new SelectedKey(api, storeKeyOf(place, place.item));
    this.panel.repeat(api.signal, 3000, async () => {
      const local = this.lacksQuorum() ? "" : null;
      const all = await this.#collections(api, local);
      const name = this.#selected = place.collection ?? (all.find(({ count }) => count > 0) ?? all[0])?.name ?? null;
      if (name === null) return this.panel.show(note("There is no collection that you may read."));
      const current = { ...place, collection: name };
      const page = await readPage(api, current, local);
      await selected?.readValue(local);
      if (local === null) await selected?.readHistory();
      const tabs = all.map((one) =>
        link(
          `${visible(one.name)} ${count(one.count)}`,
          { collection: one.name, search: place.search },
          one.name === name,
        )
      );
      const total = place.search ? 0 : all.find((one) => one.name === name)?.count ?? 0;
      this.panel.show(
        ownCopyWarning(local),
        h("nav", { class: "row tabs" }, ...tabs),
        selected?.view("item", itemTitle(current)),
        itemTable(page.entries, current) ||
          note(place.search ? "No key begins with that." : "There are no items here."),
        pager(current, page, total),
      );
      // Another collection, page or item begins at the top, also if the link was far below it.
      const { pages, collection, search, item } = this.#shown ?? place;
      const isOther = place.pages !== pages || name !== (collection ?? name) || place.item !== item;
      if (isOther && place.collection !== null && place.search === search) {
        this.panel.element.scrollIntoView({ block: "start" });
      }
      this.#shown = current;
    });
  }

  /** Asks only for what the token may read, because a refusal would be logged. */
  async #collections(api: Api, local: "" | null): Promise<Collection[]> {
    const prefixes = this.roots.some((root) => MACHINE_PREFIX.startsWith(root))
      ? [MACHINE_PREFIX]
      : this.roots.filter((root) => /^_machine\/(?!commands\/|queries\/)[a-z][\w-]*\/?$/i.test(root));
    const answers = await Promise.all(
      prefixes.map((prefix) =>
        api.get<{ collections: Collection[] }>("queries/.collections", { argument: JSON.stringify({ prefix }), local })
      ),
    );
    // The prefixes may overlap.
    return [...new Map(answers.flatMap(({ body }) => body.collections).map((one) => [one.name, one])).values()];
  }
}

function storeKeyOf({ collection }: ItemPlace, encoded: string): string {
  return `${MACHINE_PREFIX}${collection}/${encoded}`;
}

function labelOf(encoded: string): string {
  return shortened(keyText(encoded), 2 * CELL_LENGTH).replace(/\p{C}/gu, "\ufffd");
}

function itemTitle(place: ItemPlace): Child {
  const title = `${visible(place.collection!)}: ${labelOf(place.item!)}`;
  return h("span", { class: "row" }, title, link("Close", { ...place, item: null }));
}

function earlierPages({ pages }: ItemPlace): string[] {
  const keys = tryParse(pages ?? "[]");
  return Array.isArray(keys) ? keys.map(String) : [];
}

/** `total` is the number of items on all pages, or 0 if that is unknown. */
function pager(place: ItemPlace, { entries, more }: Page, total: number): Child {
  const earlier = earlierPages(place);
  const to = (text: string, keys: readonly string[]): Child =>
    link(text, { ...place, item: null, pages: keys.length > 0 ? JSON.stringify(keys) : null });
  const number = earlier.length + 1;
  const last = more ? Math.max(Math.ceil(total / PAGE_ITEMS), number + 1) : number;
  return (number > 1 || more) && h(
    "p",
    { class: "row" },
    `Page ${count(number)}${more && total === 0 ? "" : ` of ${count(last)}`}`,
    number > 2 && to("First page", []),
    number > 1 && to("Previous page", earlier.slice(0, -1)),
    more && to("Next page", [...earlier, entries.at(-1)!.key.slice(storeKeyOf(place, "").length)]),
  );
}

async function readPage(api: Api, place: ItemPlace, local: "" | null): Promise<Page> {
  const entries: Entry[] = [];
  const after = earlierPages(place).at(-1);
  const cursor = after === undefined ? null : storeKeyOf(place, after);
  const prefixes = withLongerNumbers(prefixesFor(place.search ?? "")).map((start) => storeKeyOf(place, start));
  const resumed = prefixes.findIndex((prefix) => cursor?.startsWith(prefix));
  for (const prefix of prefixes.slice(Math.max(resumed, 0))) {
    // One more item shows whether there is another page. Large values may end a page before its limit.
    const query = { prefix, cursor: prefix === prefixes[resumed] ? JSON.stringify(cursor) : null, local };
    const { body, next } = await api.get<Entry[]>("values", { ...query, limit: PAGE_ITEMS + 1 - entries.length });
    entries.push(...body);
    if (next !== null || entries.length > PAGE_ITEMS) return { entries: entries.slice(0, PAGE_ITEMS), more: true };
  }
  return { entries, more: false };
}

/** Objects get a column for each field. A key links to the whole item and its history. */
function itemTable(entries: readonly Entry[], place: ItemPlace): Child {
  const values = entries.map(({ value }) => tryParse(value ?? ""));
  const hasFields = values.every((value) => value instanceof Object && !Array.isArray(value));
  const fields = hasFields ? [...new Set(values.flatMap((value) => Object.keys(value!)))].slice(0, MAX_COLUMNS) : [];
  const cellOf = (value: unknown): string =>
    visible(shortened(typeof value === "string" ? value : JSON.stringify(value), CELL_LENGTH));
  const rows = entries.map(({ key }, index) => {
    const value = values[index] as Readonly<Record<string, unknown>>;
    const cells = fields.map((field) => Object.hasOwn(value, field) ? cellOf(value[field]) : "");
    const item = key.slice(storeKeyOf(place, "").length);
    return [
      link(labelOf(item), { ...place, item }, item === place.item),
      ...fields.length > 0 ? cells : [cellOf(value)],
    ];
  });
  const names = [
    "Key",
    ...fields.length > 0 ? fields.map((field) => visible(shortened(field, CELL_LENGTH))) : ["Value"],
  ];
  return rows.length > 0 && h("div", { class: "wide", "data-collection": place.collection }, table(names, rows));
}
