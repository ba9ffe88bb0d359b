import { PlainNode } from "@paxos/paxos";
import { Learner } from "@paxos/paxos/core";
import { nodeWith, Search, traceStorm } from "@paxos/paxos/simulator";

class MixesIdsLearner extends Learner {
  override acceptedBy(): string[] {
    return [...this.votes.keys()];
  }
}

const subject = { nodeClass: nodeWith({ learner: MixesIdsLearner })(PlainNode), nodes: 3 };
const search = new Search(subject);
let seed = 0;
let result = search.run(seed);
while (result.violation === null) result = search.run(++seed);

// The whole run, one line of JSON per event.
const lines: string[] = [];
traceStorm(result.genes, subject, { seed, bug: null }, (line) => lines.push(line));
console.log(JSON.parse(lines.at(-1)!).verdict !== "ok"); // true
