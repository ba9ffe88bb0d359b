// The members of `state.sessions` and `seat` on a running node.
import {
  type Diagnostic,
  FollowingNode,
  type MachineIdentity,
  type Rules,
  type Seat,
  type Sessions,
  type SessionsState,
  type StateMachine,
  type Update,
  type UpdateResult,
  Values,
  type VoterStatus,
} from "@paxos/paxos";
import { check, checkEqual, Cluster, EPOCH_MS } from "../cluster.ts";

const cluster = new Cluster((options) => new FollowingNode(options));
const update: Update = { key: "colour", value: "blue", session: [0, "mine", 1] };
cluster.ask("A", { operation: "propose", requestId: "p", update, timeoutMs: 5000 });
cluster.run(100);
const { A, B } = cluster.nodes;

const sessions: Sessions = A.state.sessions;
const rules: Rules = sessions.rules;
const machine: StateMachine = sessions.machine;
const identity: MachineIdentity = sessions.identity;
check(rules.hasTransactions && sessions.maxSessions === rules.maxSessions && sessions.grows, "the newest rules apply");
check(machine instanceof Values && machine.read("colour") === "blue", "the machine holds the value");
checkEqual([sessions.read("colour"), sessions.read("absent", A.instanceNumber)], ["blue", null], "what is read");
checkEqual(identity, B.state.sessions.identity, "the identity of the machine");
checkEqual(
  [sessions.machineVersion, sessions.runs, sessions.upgradeFailure, sessions.wantsTime, sessions.takeMistakes()],
  [1, {}, null, false, []],
  "the status of the built-in machine",
);
check(sessions.stateBytes > 0 && sessions.fullness > 0 && !sessions.canForget(A.instanceNumber), "there is room");
const result: UpdateResult | null = sessions.resultOf(update, A.instanceNumber);
check(result !== null && result.applied && !result.isNew, "the result is remembered");
checkEqual(sessions.lastUseOf(update), result.instanceNumber, "the last use of the session");

// `save` and `restore` include the state machine, and `apply` removes duplicates.
const saved: SessionsState = sessions.save();
const next: Update = { key: "colour", value: "green", session: [0, "mine", 2] };
const results = sessions.apply([next, next], A.instanceNumber);
checkEqual([results.map(({ isNew }) => isNew), sessions.read("colour")], [[true, false], "green"], "what was applied");
sessions.restore(saved);
checkEqual([sessions.read("colour"), sessions.resultOf(next, A.instanceNumber)], ["blue", null], "what was restored");
checkEqual(sessions.save().machine, A.state.save().machine, "the saved machine");

// `now` and `rules` follow the chain, and can be assigned.
A.state.apply({ now: EPOCH_MS }, A.instanceNumber);
checkEqual([sessions.now, A.state.save().now], [EPOCH_MS, EPOCH_MS], "the cluster time");
sessions.now = EPOCH_MS + 5;
A.state.apply({}, A.instanceNumber + 1);
checkEqual(A.state.save().now, EPOCH_MS + 5, "the assigned cluster time");
sessions.rules = { ...rules, maxSessions: 7 };
checkEqual(sessions.maxSessions, 7, "the size of the table under assigned rules");

const seat: Seat = B.seat;
const status: VoterStatus = seat.status;
const troubles: Diagnostic[] = seat.troubles;
const { memory } = seat;
checkEqual(
  [status, troubles, seat.hasVote, seat.isMember, seat.wasMember, seat.hasLeftFounding, seat.address, seat.leaseWaitMs],
  ["voting", [], true, true, true, false, "host-B", 0],
  "the seat of a member",
);
check(typeof seat.isCleared === "boolean" && B.state.members.seatOf("B") === memory, "the list has the storage ID");
checkEqual(seat.save(), { memory, wasMember: true, leaseWindowMs: seat.leaseWindowMs }, "the saved seat");

// The fields can be assigned, and the other parts see the change.
const state = B.save();
seat.memory = "another";
checkEqual(
  [seat.status, B.save().memory, B.introductions.helloTo("C").memory],
  ["retired", "another", "another"],
  "a member with another storage ID",
);
seat.wasMember = false;
seat.hasLeftFounding = true;
checkEqual([seat.status, B.save().wasMember, B.save().hasLeftFounding], ["joining", false, true], "a former member");
seat.restore(state);
checkEqual([seat.status, seat.memory, seat.hasLeftFounding], ["voting", memory, false], "the restored seat");

seat.renew();
check(seat.memory !== memory && !seat.wasMember && !seat.hasVote, "a renewed seat has no vote");
cluster.restart("A");
cluster.run(10_000);
check(seat.hasVote && cluster.nodes.C.state.members.seatOf("B") === seat.memory, "the new storage ID is admitted");
