import { each, machine } from "@paxos/paxos/machine";
import type { OldOrder } from "../data.ts";
import Archive from "./archive.ts";

const { name, collections, commands, queries } = Archive.definition;
const toCents = ({ euros, ...rest }: OldOrder) => ({ ...rest, cents: Math.round(euros * 100) });
// The previous release, which runs this file too, does not know "same".
const calls = Object.fromEntries(Object.keys({ ...commands, ...queries }).map((call) => [call, { as: call }] as const));

export default machine({
  name,
  versions: { 2: { data: each("orders", toCents), calls } },
  collections,
  commands,
  queries: queries!,
});
