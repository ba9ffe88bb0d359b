import { each, machine } from "@paxos/paxos/machine";
import type { OldOrder } from "../data.ts";
import Archive from "./archive.ts";

const { name, collections, commands, queries } = Archive.definition;
const toCents = ({ euros, ...rest }: OldOrder) => ({ ...rest, cents: Math.round(euros * 100) });
const calls = Object.fromEntries(Object.keys({ ...commands, ...queries }).map((call) => [call, "same"] as const));

export default machine({
  name,
  versions: { 2: { data: each("orders", toCents), calls } },
  collections,
  commands,
  queries: queries!,
});
