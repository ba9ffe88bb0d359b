// The page at /ui: signs in, and keeps the panels current while the tab is visible.
import { button, type Child, fill, h } from "./dom.ts";
import { Api, type ApiError } from "./api.ts";
import { CollectionBrowser } from "./collections.ts";
import { JobList } from "./jobs.ts";
import { KeyBrowser } from "./keys.ts";
import { followLeases } from "./leases.ts";
import { Overview } from "./overview.ts";
import { note, Panel, state } from "./panel.ts";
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

function signIn(token: string | null): void {
  const panel = new Panel("connecting");
  showScreen([], panel.element);
  whileVisible(token, [], (api) =>
    panel.repeat(api.signal, 2000, async () => {
      // A node that refuses its values to this host may still show its health.
      const explain = (error: ApiError) => error.status === 403 ? error.message : Promise.reject(error);
      showCluster(token, await api.get<Rights>("token").then(({ body }) => body, explain));
    }));
}

/** `rights` is the token's rights, or a message that says why it has none. */
function showCluster(token: string | null, rights: Rights | string): void {
  if (token !== null) storageIfAllowed()?.setItem(STORAGE_KEY, token);
  const { name, read, write }: Rights = typeof rights === "string" ? { name: null, read: [], write: [] } : rights;
  const roots = [...new Set([...write, ...read])];
  const overview = new Overview("overview");
  const keys = new KeyBrowser(roots, () => overview.lacksQuorum);
  const jobs = new JobList(keys.linkTo);
  const leases = new Panel("leases", h("h2", {}, "Leases"));
  const timers = new TimerList(() => overview.lacksQuorum);
  const collections = new CollectionBrowser(roots, () => overview.lacksQuorum);
  timers.panel.element.hidden = collections.panel.element.hidden = true;
  const store = roots.length > 0
    ? [timers.panel.element, collections.panel.element, keys.panel.element, jobs.panel.element, leases.element]
    : [note(`No keys are shown: ${typeof rights === "string" ? rights : "this token may read none"}`)];
  const account = [note("Read-only view", name && ` for ${name}`), token !== null && button("Sign out", signOut)];
  showScreen(account, overview.element, ...store);
  whileVisible(token, [], (api) => overview.follow(api));
  if (roots.length === 0) return;
  whileVisible(token, ["hashchange"], (api) => {
    const given = placeOf("prefix", "key", "cursor", "leases");
    const prefix = given.prefix ?? given.key ?? roots[0]!;
    const place = { ...given, prefix };
    keys.follow(api, place);
    jobs.follow(api, prefix);
    followLeases(leases, api, place, keys.linkTo);
  });
  overview.onMachine = (hasMachine) => {
    if (!hasMachine || !collections.panel.element.hidden) return;
    collections.panel.element.hidden = false;
    whileVisible(token, ["hashchange"], (api) => {
      timers.follow(api, placeOf("kind", "name", "state", "from"));
      collections.follow(api, placeOf("collection", "search", "after"));
    });
  };
}

function placeOf<Name extends string>(...names: Name[]): Record<Name, string | null> {
  const given = new URLSearchParams(location.hash.slice(1));
  return Object.fromEntries(names.map((name) => [name, given.get(name)])) as Record<Name, string | null>;
}

/** Calls `follow` now and after each of the events. Its requests end at the next one, and while the tab is hidden. */
function whileVisible(token: string | null, events: readonly string[], follow: (api: Api) => void): void {
  const { signal } = screen;
  let run = new AbortController();
  const restart = () => {
    run.abort();
    run = new AbortController();
    if (!document.hidden) {
      follow(new Api(token, AbortSignal.any([signal, run.signal]), () => askForToken(token !== null)));
    }
  };
  for (const name of ["visibilitychange", ...events]) addEventListener(name, restart, { signal });
  restart();
}

signIn(storageIfAllowed()?.getItem(STORAGE_KEY) ?? null);
