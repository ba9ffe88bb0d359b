// One node may have applied a vote under release 0.9, while the others apply it after their upgrade.
import { machine } from "../../src/machine/machine.ts";
import { MachineState } from "../../src/machine/run/machine_state.ts";
import { convertVote } from "../../src/node/old_vote.ts";
import { entry as entryShape } from "../../src/protocol/wire/entry_shapes.ts";
import { Members } from "../../src/store/members.ts";
import { assertEquals } from "../assert.ts";
import { systemTest } from "../permissions.ts";
import { FIRST_INSTANCE, hashOf, MACHINE_NAME, RandomVotes } from "./random_votes.ts";
import { read } from "./recordings.ts";

const Machine = machine({ name: MACHINE_NAME, collections: {}, commands: {} });

systemTest("a converted vote of 0.9 can be sent to a peer, and gives the state that 0.9 has recorded", () => {
  for (const [seed, hashes] of read<string[]>("0.9.0", "votes.json").entries()) {
    const votes = new RandomVotes(seed);
    const state = new MachineState(new Members([]), votes.hasMachine ? new Machine() : undefined);
    state.restore(votes.first);
    for (const [at, hash] of hashes.split(" ").entries()) {
      const instanceNumber = FIRST_INSTANCE + at;
      const place = `seed ${seed}, instance ${instanceNumber}`;
      const converted = convertVote(votes.next(state.save(), instanceNumber), state, instanceNumber);
      const sent = JSON.parse(JSON.stringify(converted));
      assertEquals(entryShape(sent) || null, null, place);
      state.apply(sent, instanceNumber);
      assertEquals(hashOf(state.save()), hash, place);
    }
  }
});
