// The mutants that meet every goal, under the reason why they are safe. An unsafe one needs a new scenario instead.
import type { PartName } from "../../../src/learn/exercises/parts.ts";

export const SURVIVORS: Readonly<Record<PartName, Readonly<Record<string, readonly string[]>>>> = {
  acceptor: {},
  resolution: {
    "It changes only when a node retries, which safety never depends on, and stays within the goals' limits.": [
      "RESEND_MS: `200` to `100`",
      "RESEND_MS: `200` to `400`",
      "BACKOFF_MS: `50` to `25`",
      "BACKOFF_MS: `50` to `100`",
      "TAKEOVER_MS: `2000` to `0`",
      "TAKEOVER_MS: `2000` to `1000`",
      "TAKEOVER_MS: `2000` to `4000`",
      "#watch: `this.paxos.proposer.proposalId === null` to `true`",
      "#watch: `TAKEOVER_MS` to `0`",
      "acceptLeaves: `!this.#isRefused` to `true`",
      "proposalRefused: `this.#isRefused` to `false`",
      "proposalRefused: `+` to `-`",
      "proposalRefused: `*` to `/`",
      "proposalRefused: `1` to `0`",
      "proposalRefused: `1` to `0.5`",
      "proposalRefused: `1` to `2`",
      "proposalRefused: `Math.min` to `Math.max`",
      "proposalRefused: `2` to `4`",
      "proposalRefused: `5000` to `2500`",
      "proposalRefused: `5000` to `10000`",
    ],
    "The first prepare or decision overwrites it.": [
      "#isRefused: `false` to `true`",
    ],
    "The chain's offer has set the same value.": [
      "#prepare: no `this.paxos.proposeValue(this.nextEntry());`",
    ],
    "The parts below do nothing in this hook.": [
      "decisionWanted: no `super.decisionWanted();`",
      "acceptLeaves: no `super.acceptLeaves(accept);`",
      "proposalRefused: no `super.proposalRefused();`",
      "peerDrives: no `super.peerDrives(isNew);`",
    ],
    "An extra timer only resends a message unchanged, or prepares under a new ID.": [
      'timerFired: no `name !== "retry" ||`',
      'advance: no `this.out.cancelTimer("retry");`',
    ],
    "An accept is an object, so both operators agree.": [
      "timerFired: `??` to `||`",
    ],
    "The retry timer sends the prepare 200 ms later.": [
      "#prepare: no `this.broadcast(prepare);`",
    ],
  },
  synchronization: {
    "It changes only the length of the pause between two requests or snapshots.": [
      "PAUSE_MS: `100` to `50`",
      "PAUSE_MS: `100` to `200`",
      "#isDue: `<` to `<=`",
      "#isDue: `??` to `||`",
    ],
    "A node's own position equals its instance, so it ignores the message.": [
      "start: `this.peers` to `this.voters`",
      "syncIntervalElapsed: `this.peers` to `this.voters`",
    ],
    "The parts below do nothing in this hook.": [
      "syncIntervalElapsed: no `super.syncIntervalElapsed();`",
      "peerIsBehind: no `super.peerIsBehind(name);`",
      "peerIsAhead: no `super.peerIsAhead(name);`",
    ],
    "The limit on the other side of the exchange still bounds the snapshots.": [
      "peerIsBehind: `this.#isDue(`snapshot ${name}`)` to `true`",
      "peerIsAhead: `this.#isDue(`sync ${name}`)` to `true`",
    ],
  },
  skipping: {
    "It carries fewer promises than a quorum. They are real, and the accept still waits for a quorum.": [
      "advance: `||` to `&&`",
      "advance: no `|| !leading`",
    ],
    "A proposer without an ID is not leading.": [
      "advance: no `proposalId === null ||`",
    ],
    "Acceptors refuse a beaten ID, so keeping one costs only a nack.": [
      '#isBeaten: `compareProposalIds` to `ignoring("node", compareProposalIds)`',
    ],
    "More accepts name the previous decision, which is true either way.": [
      "promisedEarlier: `&&` to `||`",
      "promisedEarlier: no `this.#carriedId !== null &&`",
      "promisedEarlier: no `&& this.#carriedId === this.paxos.proposer.proposalId`",
    ],
  },
  lease: {
    "The master stops earlier, or the others wait longer.": [
      "MAX_DRIFT: `0.025` to `0.05`",
      "MASTER_MS: `2` to `4`",
      "#waitOneLease: `LEASE_MS` to `1.01 * LEASE_MS`",
      "nextEntry: `>=` to `>`",
      "learn: `MASTER_MS` to `0.99 * MASTER_MS`",
      "catchUp: `>` to `>=`",
      "catchUp: `&&` to `||`",
      "catchUp: no `snapshot.instanceNumber > this.instanceNumber &&`",
      "catchUp: no `&& !this.isMaster`",
    ],
    "It moves the renewal, but not the end of the lease.": [
      "RENEW_MS: `3` to `1.5`",
      "RENEW_MS: `3` to `6`",
      "learn: `entry.proposedAtMs` to `this.env.now()` (2)",
    ],
    "start overwrites it.": [
      "#masterUntilMs: no `-`",
      "#proposeFromMs: no `-`",
    ],
    "The margin has 6 ms to spare: 4750 / 0.975 against 5000 / 1.025.": [
      "isMaster: `<` to `<=`",
    ],
    "A timer only makes the chain ask. nextEntry reads the clock itself.": [
      "#proposeFrom: `1` to `0`",
      "#proposeFrom: `1` to `0.5`",
      "#proposeFrom: `1` to `2`",
      "#proposeFrom: `50` to `0`",
      "#proposeFrom: `50` to `25`",
      "#proposeFrom: `50` to `100`",
      "#proposeFrom: `this.env.random()` to `0.5`",
      'timerFired: `name === "lease"` to `true`',
    ],
    "This node's own lease has ended before another can be chosen.": [
      "#waitOneLease: no `this.#masterUntilMs = -Infinity;`",
    ],
  },
  counting: {
    "A node gets promises only for its own IDs.": [
      'receivePromise: `sameProposalId` to `ignoring("node", sameProposalId)`',
    ],
    "A set is an object, so both operators agree.": [
      "receiveAccepted: `??` to `||`",
    ],
  },
};
