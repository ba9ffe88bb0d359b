// The collections of a state machine, and one page of the selected one's items.
import { keyText, prefixesFor } from "../../machine/define/key_search.ts";
import { tryParse } from "../../common/json.ts";
import { MACHINE_PREFIX } from "../../machine/machine_keys.ts";
import { type Api, encodeQuery } from "./api.ts";
import { type Child, h } from "./dom.ts";
import { count, link, note, Panel, shortened, table, visible } from "./panel.ts";

const PAGE_ITEMS = 25;
/** Further fields appear when an item is selected. */
const MAX_COLUMNS = 12;
const CELL_LENGTH = 60;

type Collection = Readonly<{ name: string; count: number }>;
type Entry = Readonly<{ key: string; value: string | null }>;
type ItemPlace = Readonly<Record<"collection" | "search" | "after", string | null>>;

export class CollectionBrowser {
  #selected: string | null = null;
  #shown: ItemPlace | undefined;
  readonly #input: HTMLInputElement = h("input", {
    ...{ type: "search", placeholder: "Keys that begin with…", "aria-label": "Key of an item" },
    ...{ autocapitalize: "off", spellcheck: "false" },
    oninput: () => location.replace(`#${encodeQuery({ collection: this.#selected, search: this.#input.value })}`),
  });
  readonly panel: Panel = new Panel("collections", h("div", { class: "row" }, h("h2", {}, "Collections"), this.#input));

  /** `roots` are the prefixes that the token may read. */
  constructor(
    private readonly roots: readonly string[],
    private readonly lacksQuorum: () => boolean,
  ) {}

  follow(api: Api, place: ItemPlace): void {
    if (this.#input.value !== (place.search ?? "")) this.#input.value = place.search ?? "";
    this.panel.repeat(api.signal, 3000, async () => {
      const local = this.lacksQuorum() ? "" : null;
      const all = await this.#collections(api, local);
      const name = this.#selected = place.collection ?? (all.find(({ count }) => count > 0) ?? all[0])?.name ?? null;
      if (name === null) return this.panel.show(note("There is no collection that you may read."));
      const current = { ...place, collection: name };
      const page = await readPage(api, current, local);
      const tabs = all.map((one) =>
        link(
          `${visible(one.name)} ${count(one.count)}`,
          { collection: one.name, search: place.search },
          one.name === name,
        )
      );
      const first = place.after !== null && link("First page", { ...current, after: null });
      const next = page.more && link("Next page", { ...current, after: page.entries.at(-1)!.key });
      this.panel.show(
        h("nav", { class: "row tabs" }, ...tabs),
        itemTable(page.entries, current) ||
          note(place.search ? "No key begins with that." : "There are no items here."),
        h("p", { class: "row" }, first, next),
      );
      // Another collection or page begins at the top, also if the link was far below it.
      const { after, collection, search } = this.#shown ?? place;
      const isOther = place.after !== after || name !== (collection ?? name);
      if (isOther && place.collection !== null && place.search === search) {
        this.panel.element.scrollIntoView({ block: "start" });
      }
      this.#shown = current;
    });
  }

  /** Asks only for what the token may read, because a refusal would be logged. */
  async #collections(api: Api, local: "" | null): Promise<Collection[]> {
    const names = this.roots.flatMap((root) =>
      /^_machine\/(?!commands\/|queries\/)([a-z][\w-]*)\/?$/i.exec(root)?.[1] ?? []
    );
    const selections = this.roots.some((root) => MACHINE_PREFIX.startsWith(root))
      ? [{}]
      : [...new Set(names)].filter((name) => name !== "commands" && name !== "queries").map((name) => ({ name }));
    const answers = await Promise.all(
      selections.map((selection) =>
        api.get<{ collections: Collection[] }>("queries/.collections", { argument: JSON.stringify(selection), local })
      ),
    );
    return answers.flatMap(({ body }) => body.collections);
  }
}

async function readPage(
  api: Api,
  { collection, search, after: cursor }: ItemPlace,
  local: "" | null,
): Promise<{ entries: Entry[]; more: boolean }> {
  const entries: Entry[] = [];
  const prefixes = prefixesFor(search ?? "").map((start) => `${MACHINE_PREFIX}${collection}/${start}`);
  const resumed = prefixes.findIndex((prefix) => cursor?.startsWith(prefix));
  for (const prefix of prefixes.slice(Math.max(resumed, 0))) {
    // One more item shows whether there is another page. Large values may end a page before its limit.
    const query = { prefix, cursor: prefix === prefixes[resumed] ? cursor : null, local };
    const { body, next } = await api.get<Entry[]>("values", { ...query, limit: PAGE_ITEMS + 1 - entries.length });
    entries.push(...body);
    if (next !== null || entries.length > PAGE_ITEMS) return { entries: entries.slice(0, PAGE_ITEMS), more: true };
  }
  return { entries, more: false };
}

/** Objects get a column for each field. A key links to the whole item and its history. */
function itemTable(entries: readonly Entry[], place: ItemPlace): Child {
  const start = `${MACHINE_PREFIX}${place.collection}/`;
  const values = entries.map(({ value }) => tryParse(value ?? ""));
  const hasFields = values.every((value) => value instanceof Object && !Array.isArray(value));
  const fields = hasFields ? [...new Set(values.flatMap((value) => Object.keys(value!)))].slice(0, MAX_COLUMNS) : [];
  const cellOf = (value: unknown): string =>
    visible(shortened(typeof value === "string" ? value : JSON.stringify(value), CELL_LENGTH));
  const rows = entries.map(({ key }, index) => {
    const value = values[index] as Readonly<Record<string, unknown>>;
    const cells = fields.map((field) => Object.hasOwn(value, field) ? cellOf(value[field]) : "");
    const label = shortened(keyText(key.slice(start.length)), 2 * CELL_LENGTH).replace(/\p{C}/gu, "\ufffd");
    return [link(label, { ...place, prefix: key, key }), ...fields.length > 0 ? cells : [cellOf(value)]];
  });
  const names = [
    "Key",
    ...fields.length > 0 ? fields.map((field) => visible(shortened(field, CELL_LENGTH))) : ["Value"],
  ];
  return rows.length > 0 && h("div", { class: "wide", "data-collection": place.collection }, table(names, rows));
}
