// What a recovered cluster says about the clusters that it replaces.

/** A replaced cluster, and its first instance that the recovery lacked. */
export type Predecessor = readonly [clusterId: string, instanceNumber: number];

/** A node of a recovered cluster, as it describes itself in a reply to another cluster. */
export interface Successor {
  readonly predecessors: readonly Predecessor[];
  readonly address: string;
  /** The number of members; 0 if it hears no majority of them. */
  readonly members: number;
}
