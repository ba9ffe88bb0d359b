import { PlainNode } from "@paxos/paxos";
import { Search } from "@paxos/paxos/simulator";

let learned = 0;
class CountingNode extends PlainNode {
  override learn(...[entry]: Parameters<PlainNode["learn"]>): void {
    learned++;
    super.learn(entry);
  }
}

const search = new Search({ nodeClass: CountingNode, nodes: 3 });
for (let seed = 0; seed < 5; seed++) {
  const { violation } = search.run(seed);
  if (violation !== null) throw new Error(`seed ${seed} breaks a rule: ${violation.message}`);
}
console.log(learned > 100); // true
