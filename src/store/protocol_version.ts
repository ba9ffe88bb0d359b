/**
 * The protocol between nodes. Raise it with each release that changes a message or the effect of an entry. Nodes with
 * different numbers do not cooperate.
 */
export const PROTOCOL_VERSION: number = 9;
