import { action, claimActions, collection, collectionsOf, enforceLimits, machine } from "@paxos/paxos/machine";

const Office = machine({
  name: "office",
  collections: { printed: collection<string, true>() },
  actions: { print: action<string>() },
  commands: {
    submit: (_, file: string, { now, timers }) => timers.schedule(now, "print", file),
    record: ({ printed }, file: string) => printed.set(file, true),
  },
});
const office = enforceLimits(new Office());
office.do("submit", "report.pdf");
for (const job of claimActions(office, "print")) job.finish(["record", job.argument]);
console.log(collectionsOf(office).printed.count()); // 1
