// Release 0.9 recorded no build, and let a deploy leave misfits and unknown fields behind.
import assert from "node:assert/strict";
import { join } from "../../../../src/system/platform/paths.ts";
import { checkOut } from "../../../support/releases.ts";
import { HostProcesses } from "./host_process.ts";
import { BUG_FIX, type Build, FIRST } from "./releases.ts";
import type { Site } from "./site.ts";

/** The number of items of each kind that the traffic never rewrites. More than 0.9 counted. */
const ITEMS = 150;

/** Its bookings have a field that the first build does not know, and it adds items that the first build rejects. */
const LAX: Build = {
  name: "lax",
  edits: [
    ["action({ argument: Letter })", "action()"],
    ["value: Booking", "value: z.any()"],
    ["{ guest: order.guest,", "{ floor: 3, guest: order.guest,"],
    ["{ guest: old.guest,", "{ ...old, guest: old.guest,"],
    [
      "const letter =",
      `for (let at = 0; order.id === "b0" && at < ${ITEMS}; at++) {
        state.bookings.set("misfit" + at, { guest: at });
        state.bookings.set("extended" + at, { guest: "Ann", seats: 1, floor: 7 });
      }
      const letter =`,
    ],
  ],
};

/** The data must open and serve, take a hotfix, and keep what does not fit. */
export async function upgradeOldData(site: Site): Promise<void> {
  const { hosts, hosts: { cluster, processes } } = site;
  const directory = join(cluster.directory, "0.9");
  await Deno.mkdir(directory);
  await using oldProcesses = new HostProcesses(await checkOut("0.9", directory));
  hosts.processes = oldProcesses;
  await site.open(LAX);
  await site.stop(cluster.names);

  hosts.processes = processes;
  await site.open(FIRST);
  await site.audit(cluster.names);
  assert.equal(await site.deploy(cluster.names.map((name) => [name]), BUG_FIX), null);

  const listing = await cluster.client.kv.list("_machine/bookings/");
  assert(listing.outcome === "value", "the bookings could not be listed");
  const items = listing.entries.map(({ text }) => JSON.parse(text!));
  assert.equal(items.filter(({ guest }) => typeof guest === "number").length, ITEMS, "misfits were lost");
  assert.equal(items.filter(({ floor }) => floor === 7).length, ITEMS, "unknown fields were lost");
}
