import { IndexLayer, IndexOverlay } from "../indexes/layers.ts";
import { type Program, PROGRAM_INTERFACE, type UnlistedCall } from "../program.ts";
import { Workspace } from "../run/workspace.ts";
import { isRecurrenceKey, periodsOf } from "../timers/recurrences.ts";
import { tryParse } from "../../common/json.ts";
import { Contents } from "../../store/rows/contents.ts";
import { declaredActions } from "../actions/conversions.ts";
import { ECHOED } from "./echoed_fields.ts";
import { Handlers } from "./calls.ts";
import { unchangedSince } from "../migrations/call_changes.ts";
import { Page } from "../migrations/page.ts";
import { changesOlderTimers, TimerCall } from "../timers/timer_versions.ts";
import { timerChecks } from "../timers/timer_checks.ts";
import { timersOf } from "../timers/timers.ts";
import type { Catalog } from "./catalog.ts";
import { schemaOf } from "./with_schema.ts";
import { outlineOf } from "./schema_outline.ts";
import { repair } from "./repair.ts";

const COMMENTS_AND_LAYOUT = /\/\*[^]*?\*\/|\/\/.*|[\s;,'"{}]/g;

function sourceOf(functions: object = {}): string {
  return Object.entries(functions).sort(([a], [b]) => a < b ? -1 : 1).join("\n").replace(COMMENTS_AND_LAYOUT, "");
}

/** Returns a machine as a node calls it. */
export function createProgram(catalog: Catalog): Program {
  const { definition, model, calls } = catalog;
  const { name, buildId, timeLimitMs, idempotencyTtlMs } = definition;
  const handlers = new Handlers(definition);
  const { names } = handlers;
  const indexes = [...catalog.collections.values()].flatMap(({ indexes }) => indexes);
  return {
    interface: PROGRAM_INTERFACE,
    name,
    timeLimitMs,
    idempotencyTtlMs,
    names,
    model,
    buildId,
    calls: {
      oldest: calls.oldest,
      lastChange: calls.changed.at(-1) ?? 0,
      unchangedSince: (...call) => unchangedSince(calls.changes, ...call),
      changedIn: (table, name) => calls.changedIn(table, name),
      convert: calls.convert,
      suspicion: (version) => catalog.suspicion(version),
      canRunTimer: (value, deploy, steps) => {
        const name = new TimerCall(calls, deploy, tryParse(value)).nameAfter(steps);
        return name !== null && calls.isCurrent("commands", name);
      },
      changesOlderTimers: (name, version) =>
        calls.isCurrent("commands", name) && changesOlderTimers(calls, model, name, version),
    },
    actions: declaredActions(catalog, model),
    code: {
      commands: calls.names.commands.toSorted(),
      queries: calls.names.queries.toSorted(),
      source: [
        definition.commands,
        definition.queries,
        ...Object.values(calls.changes).flatMap(Object.values).map((change) => change ?? {}),
        indexes.map(({ keyOf }) => keyOf),
        model.steps.map(({ run, drops = [] }) => [run, drops]),
        Object.values(definition.sameCalls).map(Object.keys),
      ].map((functions) => sourceOf(functions)).join(),
    },
    migrate: (keys, place) => new Page(catalog, keys, place).run(),
    indexes: catalog.indexes,
    collections: [...catalog.collections.keys()],
    checks: [...catalog.checks, ...timerChecks(catalog)],
    describeSchemas: () =>
      [
        ...[...catalog.collections.values()].flatMap(({ schemas }) => [schemas?.key, schemas?.value]),
        ...calls.schemas.values(),
        ...Object.values(definition.queries ?? {}).map(schemaOf),
      ].map(outlineOf).join(),
    repair: (keys, key, value) => repair(catalog, keys, key, value),
    recurring: periodsOf(definition.commands, definition.recurring),
    hasCommand: (name) => calls.isCurrent("commands", name) || calls.isRenamed(name),
    command(keys, command, place) {
      let unlisted: readonly UnlistedCall[] | undefined;
      if (command.kind === "timer") {
        // The nodes schedule a recurring command themselves, so it counts as a call of the build's own version.
        const deploy = isRecurrenceKey(command.key) ? {} : catalog.deployIn(keys);
        const timer = new TimerCall(calls, deploy, tryParse(command.text));
        const call = timer.in(calls.version, model.steps);
        if (call === null) keys.defer("the timer is from an earlier version, and has no conversion: add one to calls");
        command = { ...command, text: JSON.stringify(call) };
        unlisted = timer.unlisted;
      }
      // A timer must wait for a build that lists it, and not fail.
      const first = unlisted ? catalog.open(keys, unlisted, "unavailable") : catalog.open(keys, keys.unlisted?.[0]);
      const collectionsAt = (position: number): object =>
        position === 0 || keys.unlisted === undefined ? first : catalog.open(keys, keys.unlisted[position]);
      const timers = timersOf(keys, catalog, names.commands, place, command.kind === "timer" ? command.key : null);
      const echoed = catalog.echoedFields;
      const result = handlers.command(collectionsAt, command, place, { timers, ...(echoed && { [ECHOED]: echoed }) });
      echoed?.check(keys);
      return result;
    },
    query: (keys, key, place, options) => handlers.query(catalog.open(keys, keys.unlisted?.[0]), key, place, options),
    inspect(saved) {
      const { rows } = new Contents();
      rows.load(saved);
      const keys = new Workspace(rows, false, Infinity);
      keys.indexes = new IndexOverlay({ open: () => new IndexLayer() }, keys, saved.map(([key]) => key));
      return catalog.open(keys);
    },
  };
}
