/** Marks the key of an election: the letters "elect" as a number. It is small enough for any JSON parser. */
export const ELECTION_FLAGS = "435610280820";
