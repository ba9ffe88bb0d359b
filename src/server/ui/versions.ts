// The value of a key and its history.
import { button, type Child, download, h } from "./dom.ts";
import { formatBytes } from "../../common/byte_sizes.ts";
import type { Api } from "./api.ts";
import { note } from "./panel.ts";

const MAX_VERSIONS = 10;
/** Laying out a megabyte of text would freeze the page. */
const SHOWN_UNITS = 10_000;
const SHOWN_BYTES = 256;

type Version = Readonly<
  { key: string; revision: number; value?: string | null; base64?: string; lease?: string | null; deleted?: true }
>;
type History = Readonly<{ since: number; more: boolean; versions: readonly Version[] }>;

export class SelectedKey {
  #value: { readonly tag: string | null; readonly entry?: Version | undefined } = { tag: null };
  /**
   * `tag` is the ETag that the value had when the history was read. `reach` tells the viewer how far back the history
   * goes.
   */
  #history: { tag: string | null; versions: readonly Version[]; reach: string } = {
    tag: null,
    versions: [],
    reach: "",
  };
  #historyDueMs = 0;

  constructor(readonly api: Api, readonly key: string) {}

  get lacksHistory(): boolean {
    return this.#history.tag !== this.#value.tag;
  }

  /** Fetches the value only if it has changed. */
  async readValue(local: "" | null): Promise<void> {
    const query = { prefix: this.key, limit: 1, local };
    const tag = (await this.api.get("values", { ...query, keys: "" })).headers.get("etag");
    if (tag === this.#value.tag) return;
    const { body } = await this.api.get<Version[]>("values", query);
    this.#value = { tag, entry: body.find(({ key }) => key === this.key) };
  }

  /**
   * The node scans its history for each request, so requests for a busy key are spaced to take at most a twentieth
   * of its time.
   */
  async readHistory(): Promise<void> {
    const startMs = performance.now();
    if (!this.lacksHistory || startMs < this.#historyDueMs) return;
    try {
      const { body } = await this.api.get<History>("history", { key: this.key, limit: MAX_VERSIONS });
      const reach = body.more
        ? "For older versions, use paxos kv history."
        : body.since > 0
        ? `The history reaches back to revision ${body.since}.`
        : "There are no older versions.";
      this.#history = { tag: this.#value.tag, versions: body.versions, reach };
    } catch (error) {
      this.api.signal.throwIfAborted();
      this.#history.reach = `Cannot read the history: ${(error as Error).message}`;
    }
    this.#historyDueMs = startMs + 20 * (performance.now() - startMs);
  }

  view(id: string, title: Child): Child {
    const { entry } = this.#value;
    const { versions, reach } = this.#history;
    return h(
      "div",
      { id, class: "stack versions", "data-key": this.key },
      h("h3", {}, title),
      entry === undefined ? note("This key does not exist.") : versionView(entry),
      h("h2", {}, "History", this.lacksHistory && h("span", { class: "note" }, " not up to date yet")),
      ...versions.filter(({ revision }) => revision < (entry?.revision ?? Infinity)).map(versionView),
      note(reach),
    );
  }
}

function versionView({ revision, value, base64, lease, deleted }: Version): Child {
  if (deleted) return note(`Revision ${revision} · deleted`);
  const binary = atob(base64 ?? "");
  const bytes = (end?: number) => Uint8Array.from(binary.slice(0, end), (character) => character.charCodeAt(0));
  const shown = value?.slice(0, SHOWN_UNITS) ??
    Array.from(bytes(SHOWN_BYTES), (byte) => byte.toString(16).padStart(2, "0")).join(" ");
  const facts = [
    `Revision ${revision}`,
    value === null ? `${formatBytes(binary.length)}, binary` : formatBytes(new TextEncoder().encode(value).length),
    lease && `lease ${lease}`,
    (binary.length > SHOWN_BYTES || (value ?? "").length > SHOWN_UNITS) && "only the start is shown",
  ];
  const save = () => download(`revision-${revision}.${value === null ? "bin" : "txt"}`, value ?? bytes());
  return h(
    "div",
    { "data-revision": revision },
    h("div", { class: "row" }, note(facts.filter(Boolean).join(" · ")), button("Download", save, { class: "quiet" })),
    h("pre", {}, shown),
  );
}
