import { action, collection } from "@paxos/paxos/machine";
import type { Collections, Commands, Queries, ReadonlyCollections, TimersWith } from "@paxos/paxos/machine";

export const collections = { members: collection<string, { since: number }>() };
export const actions = { greet: action<{ email: string }>() };

export type ClubCommands = Commands<Collections<typeof collections>, [TimersWith<typeof actions>]>;
export type ClubQueries = Queries<ReadonlyCollections<typeof collections>>;
