import { action, collection, type CommandsOf, type QueriesOf } from "@paxos/paxos/machine";

export const collections = { members: collection<string, { since: number }>() };
export const actions = { greet: action<{ email: string }>() };

export type ClubCommands = CommandsOf<typeof collections, typeof actions>;
export type ClubQueries = QueriesOf<typeof collections>;
