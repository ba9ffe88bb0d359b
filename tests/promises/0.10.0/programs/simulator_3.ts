import { findBug, record, Search, shrink, tellStory } from "@paxos/paxos/simulator";

const { rule, subject, control } = findBug("promise-ignored")!;
const search = new Search(subject);
let seed = 0;
let result = search.run(seed);
while (result.violation === null) result = search.run(++seed);

const { schedule } = record(result.genes, subject);
const shrunk = shrink(schedule, subject)!;
const title = `Seed ${seed} makes two nodes disagree.`;
const plot = { title, command: `seed ${seed}`, shrunk, subject, off: { rule, control } };
for (const line of tellStory(plot)) console.log(line);
