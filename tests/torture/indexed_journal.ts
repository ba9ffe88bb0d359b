// The state machine of `upgrade --indexes`: a timed journal that numbers and lists its lines through an index. If the
// index is ever behind, a line is overwritten or left out, which the journal's check reports.
import { defineMachine } from "@paxos/paxos/machine";
import TimedJournal from "./timed_journal.ts";

const { name, collections, commands, queries } = TimedJournal.definition;

export default defineMachine({
  name,
  migrations: {},
  collections: { ...collections, lines: collections.lines.index("byNumber", (_, number) => [number]) },
  commands: {
    ...commands,
    append(all, id: string, moment, timers) {
      const [newest] = all.lines.byNumber.scan({ reverse: true, limit: 1 });
      all.counters.set("lines", newest?.[0] ?? 0);
      return commands.append(all, id, moment, timers);
    },
  },
  queries: {
    ...queries,
    page: ({ lines }, after: number) => lines.byNumber.scan({ after: [after], limit: 200 }),
  },
});
