import {
  action,
  collection,
  type Collections,
  type Commands,
  type Queries,
  type ReadonlyCollections,
  type TimersWith,
} from "@paxos/paxos/machine";

export const collections = { members: collection<string, { since: number }>() };
export const actions = { greet: action<{ email: string }>() };

export type ClubCommands = Commands<Collections<typeof collections>, [TimersWith<typeof actions>]>;
export type ClubQueries = Queries<ReadonlyCollections<typeof collections>>;
