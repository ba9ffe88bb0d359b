// Large simplifications of a run. The shrinker keeps those that still show the violation.
import type { Act, Letter, Schedule } from "./schedule.ts";
import { callOnArrival, clientForEachCall, retriesAsCalls, withoutClients } from "./simplify_clients.ts";
import { type Shortcut, shortcutFor } from "../world/world_options.ts";
import { getOrInsert } from "../world/get_or_insert.ts";

/** Returns a simpler schedule; `null` if nothing changes. */
export type Variant = (schedule: Schedule) => Schedule | null;

const SHORTCUTS: readonly Shortcut[] = ["saves", "joins", "clients"];

/** Counterexamples are easiest to follow in the familiar three-node cluster. */
const MIN_NODES = 3;

/** Simplifications that remove many events at once. */
export const REDUCTIONS: readonly ((schedule: Schedule) => readonly Variant[])[] = [
  // If the liveness phase alone shows the violation, nothing else is needed.
  () => [(schedule) => ({ ...schedule, events: [] })],
  () => [(schedule) => takeShortcuts(schedule, SHORTCUTS), ...SHORTCUTS.map(takeShortcut)],
  () => [skipBootstrapAndJoins, skipBootstrap],
  // With a limit of one session, two clients are enough to cause an eviction.
  () => [(schedule) => schedule.maxSessions === 1 ? null : { ...schedule, maxSessions: 1 }],
  () => [clientForEachCall, ...(["last", "first", "each", "apart"] as const).map(callOnArrival)],
  retriesAsCalls,
  withoutClients,
  (schedule) => clustersWithin(schedule).map((names) => (current) => onlyNodes(current, names)),
  (schedule) =>
    distinct(schedule.events.map(({ act }) => labelOf(act))).map((label) => (current) =>
      withoutEvents(current, (act) => labelOf(act) === label)
    ),
  (schedule) =>
    schedule.hosts.map(({ name }) => (current) => withoutEvents(current, (act) => namesOf(act).includes(name))),
  () => [withoutDuplicates],
];

/** Changes that make a short schedule easier to read. */
export const NORMALIZATIONS: readonly ((schedule: Schedule) => readonly Variant[])[] = [
  () => [withoutDrift, (schedule) => ({ ...schedule, calmFromMs: 0 })],
  () => [(schedule) => spaceEvenly(schedule, 100), (schedule) => spaceEvenly(schedule, 1)],
  () => [withoutConditions],
  () => [shortValues],
  () => [renumberClients, renameNodes],
  () => [renumberEvents],
];

function takeShortcut(shortcut: Shortcut): Variant {
  return (schedule) => takeShortcuts(schedule, [shortcut]);
}

/** Enables shortcuts and removes the events that they replace. */
function takeShortcuts(schedule: Schedule, wanted: readonly Shortcut[]): Schedule | null {
  const taken = wanted.filter((shortcut) => !schedule.shortcuts.includes(shortcut));
  if (taken.length === 0) return null;
  const rest = withoutEvents(schedule, (act) => taken.includes(shortcutOf(act)!));
  return { ...(rest ?? schedule), shortcuts: [...schedule.shortcuts, ...taken] };
}

function shortcutOf(act: Act): Shortcut | null {
  if (act.kind === "saved") return "saves";
  if (act.kind === "retry") return "clients";
  return act.kind === "deliver" ? shortcutFor(act.letter.type) : null;
}

function skipBootstrap(schedule: Schedule): Schedule | null {
  return schedule.founded ? null : { ...schedule, founded: true };
}

function skipBootstrapAndJoins(schedule: Schedule): Schedule | null {
  const { hosts } = schedule;
  if (schedule.founded && !hosts.some(({ joins }) => joins)) return null;
  return { ...schedule, founded: true, hosts: hosts.map((host) => ({ ...host, joins: false })) };
}

/** Returns all smaller sets of nodes, the smallest first. */
function clustersWithin({ hosts }: Schedule): string[][] {
  let all: string[][] = [[]];
  for (const { name } of hosts) all = [...all, ...all.map((names) => [...names, name])];
  const smaller = all.filter(({ length }) => length >= MIN_NODES && length < hosts.length);
  return smaller.sort((a, b) => a.length - b.length);
}

function onlyNodes(schedule: Schedule, names: readonly string[]): Schedule | null {
  const { hosts } = schedule;
  if (names.length >= hosts.length || !names.every((name) => hosts.some((host) => host.name === name))) return null;
  const gone = hosts.map(({ name }) => name).filter((name) => !names.includes(name));
  const rest = withoutEvents(schedule, (act) => namesOf(act).some((name) => gone.includes(name)));
  return { ...(rest ?? schedule), hosts: hosts.filter(({ name }) => names.includes(name)) };
}

function withoutDuplicates(schedule: Schedule): Schedule | null {
  if (!schedule.events.some(({ act }) => act.kind === "deliver" && act.again)) return null;
  return mapActs(schedule, (act) => act.kind === "deliver" ? { ...act, again: false } : act);
}

function withoutDrift(schedule: Schedule): Schedule {
  return { ...schedule, hosts: schedule.hosts.map((host) => ({ ...host, clock: { rate: 1, offsetMs: 0 } })) };
}

/** Spaces the events evenly. A timer still fires no earlier than it is due, so the replay may delay it. */
function spaceEvenly(schedule: Schedule, stepMs: number): Schedule {
  return { ...schedule, events: schedule.events.map((event, index) => ({ ...event, atMs: index * stepMs })) };
}

/** Renames the written values to `x`, `y` and so on. */
function shortValues(schedule: Schedule): Schedule {
  const names = new Map<string, string>();
  const short = (value: string): string =>
    getOrInsert(names, value, () => ["x", "y", "z", "u", "v", "w"][names.size] ?? `v${names.size}`);
  return mapActs(schedule, (act) => {
    if (act.kind !== "call" || act.operation.type === "read") return act;
    const { operation } = act;
    const value = short(operation.value);
    if (operation.type === "write") return { ...act, operation: { ...operation, value } };
    const expected = operation.expected === null ? null : short(operation.expected);
    return { ...act, operation: { ...operation, value, expected } };
  });
}

function withoutConditions(schedule: Schedule): Schedule {
  return mapActs(schedule, (act) => {
    if (act.kind !== "call" || act.operation.type !== "compareAndSet") return act;
    const { expected: _, ...operation } = act.operation;
    return { ...act, operation: { ...operation, type: "write" } };
  });
}

/** Drops unused clients and numbers the rest from 0. */
function renumberClients(schedule: Schedule): Schedule {
  const used = distinct(schedule.events.flatMap(({ act }) => act.kind === "call" ? [act.client] : []));
  const renamed = mapActs(schedule, (act) => "client" in act ? { ...act, client: used.indexOf(act.client) } : act);
  return { ...renamed, clients: used.length };
}

/** Renames the nodes to A, B, C and so on, preserving their order. */
function renameNodes(schedule: Schedule): Schedule {
  // A configuration may name nodes that shrinking has removed.
  const old = distinct([
    ...schedule.hosts.map(({ name }) => name),
    ...schedule.hosts.flatMap(({ file = [] }) => file),
    ...schedule.events.flatMap(({ act }) => act.kind === "configure" ? act.founders : []),
  ]);
  const names = new Map(old.map((name, index) => [name, String.fromCharCode("A".charCodeAt(0) + index)]));
  const rename = (name: string): string => names.get(name) ?? name;
  const hosts = schedule.hosts.map((host) => ({
    ...host,
    name: rename(host.name),
    ...(host.file && { file: host.file.map(rename) }),
  }));
  return mapActs({ ...schedule, hosts }, (act) => {
    if (act.kind === "deliver") {
      return { ...act, letter: { ...act.letter, from: rename(act.letter.from), to: rename(act.letter.to) } };
    }
    if (act.kind === "remove") return { ...act, node: rename(act.node), member: rename(act.member) };
    if (act.kind === "configure") return { ...act, node: rename(act.node), founders: act.founders.map(rename) };
    if ("from" in act) return { ...act, from: rename(act.from), to: rename(act.to) };
    return "node" in act ? { ...act, node: rename(act.node) } : act;
  });
}

function renumberEvents(schedule: Schedule): Schedule {
  const ids = new Map(schedule.events.map(({ id }, index) => [id, index + 1]));
  const letter = (of: Letter): Letter => ({ ...of, sentBy: ids.get(of.sentBy) ?? 0 });
  const events =
    mapActs(schedule, (act) => act.kind === "deliver" ? { ...act, letter: letter(act.letter) } : act).events;
  return { ...schedule, events: events.map((event, index) => ({ ...event, id: index + 1 })) };
}

function labelOf(act: Act): string {
  if (act.kind === "deliver") return `deliver ${act.letter.type}`;
  if (act.kind === "timer") return `timer ${act.name}`;
  return act.kind === "call" ? `call ${act.operation.type}` : act.kind;
}

function namesOf(act: Act): readonly string[] {
  if (act.kind === "deliver") return [act.letter.from, act.letter.to];
  if (act.kind === "remove") return [act.node, act.member];
  if ("from" in act) return [act.from, act.to];
  return "node" in act ? [act.node] : [];
}

function withoutEvents(schedule: Schedule, dropped: (act: Act) => boolean): Schedule | null {
  const events = schedule.events.filter(({ act }) => !dropped(act));
  return events.length === schedule.events.length ? null : { ...schedule, events };
}

function mapActs(schedule: Schedule, change: (act: Act) => Act): Schedule {
  return { ...schedule, events: schedule.events.map((event) => ({ ...event, act: change(event.act) })) };
}

function distinct<T>(list: readonly T[]): T[] {
  return [...new Set(list)];
}
