// One page of the leases that the token may see.
import { type Child, h } from "./dom.ts";
import type { Api } from "./api.ts";
import { pager } from "./keys.ts";
import type { Place } from "./places.ts";
import { duration, note, type Panel, table, visible } from "./panel.ts";

const SHOWN_KEYS = 3;

type Lease = Readonly<
  {
    lease: string;
    name: string | null;
    ttl_ms: number | null;
    remaining_ms: number | null;
    keys: string[];
    token?: string;
  }
>;

export function followLeases(panel: Panel, api: Api, place: Place<"leases">, linkTo: (key: string) => Child): void {
  panel.repeat(api.signal, 3000, async () => {
    const { body, next } = await api.get<Lease[]>("leases", { details: "", limit: 20, cursor: place.leases });
    const rows = body.map(({ lease, name, token, ttl_ms: ttlMs, remaining_ms: remainingMs, keys }) => {
      const more = keys.length > SHOWN_KEYS && `and ${keys.length - SHOWN_KEYS} more`;
      return [
        lease,
        visible(name ?? "-"),
        token ?? "-",
        ttlMs === null ? "no expiry" : `${duration(remainingMs ?? ttlMs)} of ${duration(ttlMs)}`,
        h("span", { class: "row" }, ...keys.slice(0, SHOWN_KEYS).map(linkTo), more),
      ];
    });
    const empty = note(next === null && place.leases === null ? "There are none." : "There are none on this page.");
    panel.show(table(["Lease", "Name", "Token", "Time left", "Keys"], rows) || empty, pager(place, "leases", next));
  });
}
