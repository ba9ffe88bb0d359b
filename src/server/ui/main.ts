// The page at /ui: signs in, and keeps the panels current while the tab is visible.
import { button, type Child, fill, h } from "./dom.ts";
import { Api, type ApiError } from "./api.ts";
import { CollectionBrowser } from "./collections.ts";
import { JobList } from "./jobs.ts";
import { KeyBrowser } from "./keys.ts";
import { followLeases } from "./leases.ts";
import { Overview } from "./overview.ts";
import { note, Panel, state, visible } from "./panel.ts";
import { type Part, type Place, placeOf } from "./places.ts";
import { ALL_TIMERS } from "../../machine/timers/timer_rows.ts";
import { TimerList } from "./timers.ts";

type Rights = Readonly<{ name: string | null; read: string[]; write: string[] }>;

/** One proxy may serve several clusters under different paths. */
const STORAGE_KEY = `paxos-token ${location.pathname}`;

let screen = new AbortController();

/** Replaces the page, and ends the requests of the previous one. */
function showScreen(account: Child[], ...content: Child[]): void {
  screen.abort();
  screen = new AbortController();
  const heading = h("h1", {}, h("img", { src: "icon.svg", alt: "" }), "Paxos");
  fill(document.body, h("main", { class: "stack" }, h("div", { class: "row" }, heading, ...account), ...content));
}

/** Where the browser blocks storage, a token lasts until the page is reloaded. */
function storageIfAllowed(): Storage | null {
  try {
    return globalThis.sessionStorage;
  } catch {
    return null;
  }
}

function askForToken(wasRefused: boolean): void {
  storageIfAllowed()?.removeItem(STORAGE_KEY);
  const input = h("input", { type: "password", required: true, pattern: "[ -~]+", "aria-label": "Token" });
  const onsubmit = (event: Event) => {
    event.preventDefault();
    signIn(input.value.trim());
  };
  const advice = note("Paste a token from paxos token add. This tab keeps it until you sign out or close it.");
  const refusal = wasRefused && state("The node does not accept that token. It may have been removed.", false);
  const fields = [h("h2", {}, "This node needs a token"), advice, refusal, input];
  showScreen([], h("form", { class: "stack", onsubmit }, ...fields, h("button", { class: "main" }, "Sign in")));
  input.focus();
}

function signOut(): void {
  history.replaceState(null, "", location.pathname);
  askForToken(false);
}

/** Returns the token's rights, or a message that says why it has none. */
function readRights(api: Api): Promise<Rights | string> {
  // A node that refuses its values to this host may still show its health.
  const explain = (error: ApiError) => error.status === 403 ? error.message : Promise.reject(error);
  return api.get<Rights>("token").then(({ body }) => body, explain);
}

function signIn(token: string | null): void {
  const panel = new Panel("connecting");
  showScreen([], panel.element);
  whileVisible(token, (api) => panel.repeat(api.signal, 2000, async () => showCluster(token, await readRights(api))));
}

function showCluster(token: string | null, rights: Rights | string): void {
  if (token !== null) storageIfAllowed()?.setItem(STORAGE_KEY, token);
  const { name, read, write }: Rights = typeof rights === "string" ? { name: null, read: [], write: [] } : rights;
  const roots = [...new Set([...write, ...read])];
  const overview = new Overview(roots.some((root) => ALL_TIMERS.startsWith(root)));
  const keys = new KeyBrowser(roots, () => overview.lacksQuorum);
  const jobs = new JobList(keys.linkTo);
  const leases = new Panel("leases", h("h2", {}, "Leases"));
  const timers = new TimerList(() => overview.lacksQuorum);
  const collections = new CollectionBrowser(roots, () => overview.lacksQuorum);
  const toCollections = jumpTo("Collections", collections.panel);
  timers.panel.element.hidden = collections.panel.element.hidden = toCollections.hidden = true;
  const jumps = [toCollections, jumpTo("Keys", keys.panel), jumpTo("Jobs", jobs.panel), jumpTo("Leases", leases)];
  const store = [
    timers.panel.element,
    collections.panel.element,
    keys.panel.element,
    jobs.panel.element,
    leases.element,
  ];
  const account = [note("Read-only view", name && ` for ${name}`), token !== null && button("Sign out", signOut)];
  const nav = roots.length > 0 && h("nav", { class: "row tabs", "aria-label": "Sections" }, ...jumps);
  showScreen(account, nav, scopeNote(rights, roots), overview.element, ...roots.length > 0 ? store : []);
  whileVisible(token, (api) => {
    overview.follow(api);
    if (token !== null && typeof rights !== "string") followRights(api, rights);
  });
  if (roots.length === 0) return;
  followPlace(token, "keys", (api, place) => {
    const prefix = place.prefix ?? place.key ?? roots[0]!;
    keys.follow(api, { ...place, prefix });
    jobs.follow(api, prefix);
  });
  followPlace(token, "leases", (api, place) => followLeases(leases, api, place, keys.linkTo));
  overview.onMachine = (hasMachine) => {
    if (!hasMachine || !collections.panel.element.hidden) return;
    collections.panel.element.hidden = toCollections.hidden = false;
    followPlace(token, "timers", (api, place) => timers.follow(api, place));
    followPlace(token, "collections", (api, place) => collections.follow(api, place));
  };
}

function jumpTo(label: string, { element }: Panel): HTMLElement {
  return button(label, () => element.scrollIntoView({ block: "start" }), { class: "quiet" });
}

function scopeNote(rights: Rights | string, roots: readonly string[]): Child {
  if (roots.includes("")) return null;
  if (typeof rights === "string") return note(`No keys are shown: ${rights}`);
  const scope = roots.length === 0 ? "no keys" : `only ${roots.map(visible).join(", ")}`;
  return note(`Partial view: this token may read ${scope}. Other data and names are left out.`);
}

/** Builds the page again when the rights change, because they decide what its panels ask for. */
function followRights(api: Api, shown: Rights): void {
  // The overview already reports a node that does not answer, so this panel is not on the page.
  new Panel("rights").repeat(api.signal, 2000, async () => {
    const rights = await readRights(api);
    if (JSON.stringify(rights) !== JSON.stringify(shown)) showCluster(api.token, rights);
  });
}

/** Like `whileVisible`, but also begins again when this part of the fragment changes. */
function followPlace<Name extends Part>(
  token: string | null,
  part: Name,
  follow: (api: Api, place: Place<Name>) => void,
): void {
  let followed = "";
  const restart = whileVisible(token, (api) => {
    followed = JSON.stringify(placeOf(part));
    follow(api, placeOf(part));
  });
  const onChange = () => JSON.stringify(placeOf(part)) !== followed && restart();
  addEventListener("hashchange", onChange, { signal: screen.signal });
}

/** Calls `follow` whenever the tab becomes visible, and ends its requests when it is hidden. Returns how to restart. */
function whileVisible(token: string | null, follow: (api: Api) => void): () => void {
  const { signal } = screen;
  let run = new AbortController();
  const restart = () => {
    run.abort();
    run = new AbortController();
    if (!document.hidden) {
      follow(new Api(token, AbortSignal.any([signal, run.signal]), () => askForToken(token !== null)));
    }
  };
  addEventListener("visibilitychange", restart, { signal });
  restart();
  return restart;
}

signIn(storageIfAllowed()?.getItem(STORAGE_KEY) ?? null);
