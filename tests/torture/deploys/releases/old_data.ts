// Release 0.9 recorded no build, and let a deploy leave misfits and unknown fields behind.
import assert from "node:assert/strict";
import { join } from "../../../../src/system/platform/paths.ts";
import { checkOut } from "../../../support/releases.ts";
import { HostProcesses } from "./host_process.ts";
import { BUG_FIX, type Build, FIRST } from "./releases.ts";
import type { Site } from "./site.ts";

/** More than a node counts of one kind. */
const MISFITS = 150;

/** Its bookings have a field that the first build does not know, and it adds items that the first build rejects. */
const LAX: Build = {
  name: "lax",
  edits: [
    ["value: Booking", "value: z.any()"],
    ["{ guest: order.guest,", "{ floor: 3, guest: order.guest,"],
    ["{ guest: old.guest,", "{ ...old, guest: old.guest,"],
    [
      "const letter =",
      `if (order.id === "b0") for (let at = 0; at < ${MISFITS}; at++) state.bookings.set("x" + at, { guest: at });
      const letter =`,
    ],
  ],
};

/** The data must open and serve, take a hotfix, and keep what does not fit. */
export async function upgradeOldData(site: Site): Promise<void> {
  const { hosts, hosts: { cluster, processes }, ledger } = site;
  const directory = join(cluster.directory, "0.9");
  await Deno.mkdir(directory);
  await using oldProcesses = new HostProcesses(await checkOut("0.9", directory));
  hosts.processes = oldProcesses;
  await site.open(LAX);
  await site.stop(cluster.names);
  const oldIds = ledger.ids;

  hosts.processes = processes;
  await site.open(FIRST);
  await site.audit(cluster.names);
  assert.equal(await site.deploy(cluster.names.map((name) => [name]), BUG_FIX), null);

  const listing = await cluster.client.kv.list("_machine/bookings/");
  assert(listing.outcome === "value", "the bookings could not be listed");
  const items = listing.entries.map(({ text }) => JSON.parse(text!));
  assert.equal(items.filter(({ guest }) => typeof guest === "number").length, MISFITS, "misfits were lost");
  assert.equal(items.filter(({ floor }) => floor === 3).length, oldIds.length, "unknown fields were lost");
}
