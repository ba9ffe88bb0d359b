import { decodeState } from "../../../src/node/node_state.ts";
import { activeMemberLists, isForeign } from "../../../src/sim/faults/losses.ts";
import { Storm } from "../../../src/sim/storms/storm.ts";
import { assert, assertEquals } from "../../assert.ts";

Deno.test("the fault planner sees the members in the journals of the nodes that are down", () => {
  let newerThanCheckpoint = 0;
  for (let seed = 0; newerThanCheckpoint < 3; seed++) {
    assert(seed < 100, "no node has crashed with a change of the members in its journal");
    const subject = { nodes: 3, stormMs: 4000, faults: ["log"], restless: true } as const;
    const storm: Storm = new Storm({ seed, forks: [] }, subject, () => {
      for (const host of storm.world.hosts.values()) {
        if (host.up || host.disk.rotten || host.disk.durable === null) continue;
        const [saved, checkpoint] = [host.copyOfDisk!, host.disk.durable].map((text) =>
          decodeState(text, host.owner).snapshot
        );
        if (isForeign(saved!.clusterId, storm.world)) continue;
        const lists = activeMemberLists(storm.world).map((members) => JSON.stringify(members));
        const [members, older] = [saved!, checkpoint!].map(({ members }) => JSON.stringify(members.members));
        if (members === older) continue;
        newerThanCheckpoint++;
        assert(lists.includes(members!));
        assertEquals(lists.includes(older!), false, `seed ${seed}`);
      }
    });
    assertEquals(storm.run().violation, null);
  }
});
