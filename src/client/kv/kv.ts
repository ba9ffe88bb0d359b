import { BRIEF_STATUS, type ClientResponse } from "../../protocol/requests.ts";
import type { KeyLeaseOptions, Step } from "../../store/steps.ts";
import type { OutageMonitor } from "../calls/outages.ts";
import { read } from "../calls/reads.ts";
import { proposeSteps } from "../calls/writes.ts";
import type { Turn } from "../routing/call_order.ts";
import type { Router } from "../routing/router.ts";
import { nodeTimeoutMs, refusedRead, type Verdict } from "../transport/answers.ts";
import {
  type CallOptions,
  COMPLETES,
  DEFAULT_TIMEOUT_MS,
  refusePrefix,
  refuseRevision,
  refuseUnknown,
  withTimeLeft,
} from "../api/options.ts";
import type { GetOutcome, ReadFailure } from "../api/outcomes.ts";
import { BUSY_PAUSE_MS, writeTimeoutMs } from "../transport/timing.ts";
import { pause } from "../transport/call_timers.ts";
import type { ChangeSource } from "./change_cursor.ts";
import { encodeValue } from "./encoding.ts";
import { LeaseLists } from "./lease_lists.ts";
import { type Ask, entriesOf, Lists } from "./lists.ts";
import { deleteInBatches, withoutStep } from "./prefix_deletion.ts";
import { KvWatch } from "./watch.ts";
import type * as Kv from "./types.ts";

/** How long to wait for the other nodes before asking a busy one again. */
const FIRST_GRACE_MS = 250;

const CONDITIONS = ["ifRevision", "ifValue", "ifExists", "ifLease"];
const PUT_OPTIONS = ["ttlMs", "lease", "keepLease", "flags", ...CONDITIONS];
const DELETE_OPTIONS = ["prefix", "atomic", ...CONDITIONS];
const LEASE_SETTINGS = ["ttlMs", "behavior", "lockDelayMs", "endsWhenEmpty", "name", "note"];

/**
 * The methods of `client.kv`.
 *
 * A write throws a `TypeError` for an option that it does not know. An `undefined` option counts as absent, but is
 * `not_chosen` if it is a condition or the `ttlMs` of a grant. A lease that never expires takes `grant({})`.
 *
 * In the examples, `client` is an open {@link PaxosClient}, and its cluster is empty.
 */
export interface KvClient {
  /**
   * Writes a key. Without `ttlMs`, `lease` or `keepLease`, it no longer expires.
   *
   * ```ts
   * const claim = (user: string) => client.kv.put("seat/1", user, { ifExists: false, ttlMs: 60_000 });
   * console.log((await claim("ann")).outcome); // chosen
   * console.log((await claim("bob")).outcome); // not_chosen
   * ```
   *
   * @throws {TypeError} If `ttlMs` is combined with `lease` or `keepLease`.
   */
  put(key: string, value: string | Uint8Array, options?: Kv.KvPutOptions): Promise<Kv.KvWriteOutcome>;
  /**
   * Reads a key. `entry` is `null` if it does not exist.
   *
   * ```ts
   * await client.kv.put("color", "red");
   * const found = await client.kv.get("color");
   * if (found.outcome !== "value") throw new Error(found.reason);
   * console.log(found.entry?.text); // red
   * ```
   */
  get(
    key: string,
    options?: Kv.KvReadOptions,
  ): Promise<Kv.KvReadOutcome<Kv.KvListing & { readonly entry: Kv.KvEntry | null }>>;
  /**
   * Reads the keys that begin with the prefix, as they are at one moment during the call. A long list is read in pages,
   * together with the changes between them. The default timeout counts for each request.
   *
   * ```ts
   * for (const key of ["app/b", "app/a", "other"]) await client.kv.put(key, "1");
   * const found = await client.kv.list("app/");
   * if (found.outcome === "value") console.log(found.entries.map(({ key }) => key)); // [ "app/a", "app/b" ]
   * ```
   */
  list(prefix?: string, options?: Kv.KvListOptions): Promise<Kv.KvReadOutcome<Kv.KvPage>>;
  /**
   * Reads the keys that begin with the prefix in pages of about 500 kB, each a linearizable read with its own timeout.
   * A key that exists throughout appears exactly once, but two pages may show different sides of a transaction. A
   * failure is yielded last.
   *
   * ```ts
   * for (const key of ["app/b", "app/a", "other"]) await client.kv.put(key, "1");
   * for await (const page of client.kv.pages("app/", { keysOnly: true })) {
   *   if (page.outcome !== "value") throw new Error(page.reason);
   *   console.log(page.entries.length, page.more); // 2 false
   * }
   * ```
   */
  pages(prefix?: string, options?: Kv.KvListOptions): AsyncGenerator<Kv.KvReadOutcome<Kv.KvPage>, void, void>;
  /**
   * Deletes a key or a prefix. It also succeeds if there is nothing to delete, unless `ifExists` is set.
   *
   * ```ts
   * await client.kv.put("cache/a", "1");
   * console.log((await client.kv.delete("cache/", { prefix: true })).outcome); // chosen
   * console.log((await client.kv.delete("cache/a", { ifExists: true })).outcome); // not_chosen
   * ```
   *
   * @throws {TypeError} If the prefix is empty. Only a step of `txn` can delete every key.
   */
  delete(key: string, options?: Kv.KvDeleteOptions): Promise<Kv.KvWriteOutcome>;
  /**
   * Runs the steps in order: all of them or none, at most once.
   *
   * ```ts
   * await client.kv.put("todo/1", "sweep");
   * const moved = await client.kv.txn([
   *   { op: "delete", key: "todo/1", ifValue: "sweep" },
   *   { op: "set", key: "done/1", value: "sweep" },
   * ]);
   * console.log(moved.outcome); // chosen
   * ```
   */
  txn(steps: readonly Kv.KvStep[], options?: CallOptions): Promise<Kv.KvWriteOutcome>;
  /**
   * Yields every transaction above the revision `from`, in order; for 0, first the keys that exist. To resume, pass the
   * last `revision`.
   *
   * ```ts
   * const listed = await client.kv.list("app/");
   * if (listed.outcome !== "value") throw new Error(listed.reason);
   * await client.kv.put("app/color", "red");
   * for await (const { written } of client.kv.watch("app/", { prefix: true, from: listed.resumeRevision })) {
   *   console.log(written[0]?.key); // app/color
   *   break;
   * }
   * ```
   *
   * @throws {WatchGapError} If the history does not reach back to `from`.
   * @throws {RangeError} If `from` is not a whole number from 0.
   */
  watch(key: string, options: Kv.KvWatchOptions & { readonly from: number }): AsyncGenerator<Kv.KvUpdate, void, void>;
  /**
   * Yields the current state, and then the state after each transaction. After a gap, or if the loop falls a second
   * behind, it skips to the latest state.
   *
   * ```ts
   * await client.kv.put("app/color", "red");
   * for await (const { entries } of client.kv.watch("app/", { prefix: true })) {
   *   console.log(entries.map(({ key, text }) => `${key}=${text}`)); // [ "app/color=red" ]
   *   break;
   * }
   * ```
   *
   * @throws {WatchRefusedError} If no node allows the watch, or after `maxOutageMs` without a quorum.
   */
  watch(key: string, options?: Kv.KvWatchOptions): AsyncGenerator<Kv.KvChange, void, void>;
  /**
   * Creates a lease for keys to share. The outcome has its ID as `lease`.
   *
   * ```ts
   * const granted = await client.kv.grant({ ttlMs: 60_000 });
   * if (granted.outcome !== "chosen") throw new Error(granted.reason);
   * console.log((await client.kv.put("workers/1", "idle", { lease: granted.lease! })).outcome); // chosen
   * ```
   *
   * The client does not renew it: call {@link KvClient.renew} in time.
   */
  grant(settings: KeyLeaseOptions, options?: CallOptions): Promise<Kv.KvWriteOutcome>;
  /**
   * Restarts a lease's lifetime, which counts from before this call. `failure` is `no_lease` if it has ended.
   *
   * ```ts
   * const written = await client.kv.put("workers/1", "idle", { ttlMs: 60_000 });
   * if (written.outcome !== "chosen") throw new Error(written.reason);
   * console.log((await client.kv.renew(written.lease!)).outcome); // chosen
   * ```
   */
  renew(lease: string, options?: CallOptions): Promise<Kv.KvWriteOutcome>;
  /**
   * Ends a lease, which deletes its keys.
   *
   * ```ts
   * const written = await client.kv.put("workers/1", "idle", { ttlMs: 60_000 });
   * if (written.outcome !== "chosen") throw new Error(written.reason);
   * await client.kv.revoke(written.lease!);
   * const found = await client.kv.get("workers/1");
   * if (found.outcome === "value") console.log(found.entry); // null
   * ```
   */
  revoke(lease: string, options?: CallOptions): Promise<Kv.KvWriteOutcome>;
  /**
   * Reads all leases, or only the given one. Above 2 MB they are read in pages, or refused with `atomic`.
   *
   * ```ts
   * await client.kv.put("workers/1", "idle", { ttlMs: 60_000 });
   * const found = await client.kv.leases({ details: true });
   * if (found.outcome === "value") console.log(found.leases[0]?.keys); // [ "workers/1" ]
   * ```
   */
  leases(
    options?: Kv.KvLeaseOptions & { readonly lease?: string; readonly atomic?: boolean },
  ): Promise<Kv.KvReadOutcome<Kv.KvLeases>>;
  /**
   * Reads the leases by ID, as {@link KvClient.pages} reads keys.
   *
   * ```ts
   * await client.kv.grant({ ttlMs: 60_000 });
   * for await (const page of client.kv.leasePages()) {
   *   if (page.outcome !== "value") throw new Error(page.reason);
   *   console.log(page.leases.map(({ ttlMs }) => ttlMs)); // [ 60000 ]
   * }
   * ```
   */
  leasePages(
    options?: Kv.KvLeasePageOptions,
  ): AsyncGenerator<Kv.KvReadOutcome<Kv.KvLeases & { readonly more: boolean }>, void, void>;
}

export function createKvClient(router: Router, outages: OutageMonitor, changes: ChangeSource["changes"]): KvClient {
  let hasSeenCluster = false;
  const isBootstrapped = () => hasSeenCluster || router.tracker.id !== undefined;
  const source: ChangeSource = {
    changes,
    get clusterId() {
      return router.tracker.epoch;
    },
  };
  const ask: Ask = (request, options, judge) => {
    const send = (timed: CallOptions) =>
      read(router, request(nodeTimeoutMs(timed.timeoutMs ?? DEFAULT_TIMEOUT_MS)), judge, timed, options.signal);
    return isBootstrapped() ? send(options) : onceBootstrapped(options, send);
  };
  const lists = new Lists(ask, source);
  const leases = new LeaseLists(lists);

  /**
   * Runs `call` once a node is known to have joined a cluster. One that has not may refuse a transaction, whose outcome
   * would then be unknown if another node is down.
   */
  async function onceBootstrapped<T>(
    options: Kv.KvReadOptions & { readonly signal?: AbortSignal },
    call: (options: { readonly timeoutMs: number }) => Promise<T>,
  ): Promise<T | ReadFailure> {
    const { timeoutMs = DEFAULT_TIMEOUT_MS } = options;
    const untilMs = performance.now() + timeoutMs;
    let leftMs = timeoutMs;
    // A node that is busy now may be ready long before a silent one answers. The wait doubles, so that distant nodes
    // get their turn.
    for (let graceMs = FIRST_GRACE_MS; !isBootstrapped(); graceMs = Math.min(2 * graceMs, leftMs / 2)) {
      const judge = (response: ClientResponse) => {
        const verdict = judgeJoined(response);
        const isBusy = verdict.value?.outcome === "refused" && verdict.value.cause === "busy";
        return isBusy && !options.local ? { ...verdict, graceMs } : verdict;
      };
      const failure = await read(router, BRIEF_STATUS, judge, withTimeLeft(options, timeoutMs, leftMs), options.signal);
      if (failure === null) hasSeenCluster = true;
      else if (failure.outcome === "unknown" || failure.cause !== "busy" || options.local) return failure;
      // The client's own node is stopping.
      else if (failure.code === "unavailable") return failure;
      else if (untilMs - performance.now() < 2 * BUSY_PAUSE_MS) return failure;
      else await pause(BUSY_PAUSE_MS);
      leftMs = Math.max(Math.ceil(untilMs - performance.now()), 1);
    }
    return await call(withTimeLeft({ ...options, [COMPLETES]: true }, timeoutMs, leftMs));
  }

  async function propose(steps: readonly Step[], options: CallOptions): Promise<Kv.KvWriteOutcome> {
    const turn = router.order.takeForSteps(steps);
    try {
      const outcome = isBootstrapped()
        ? proposeSteps(router, steps, options, turn)
        : proposeFirst(steps, options, turn);
      return await outcome as Kv.KvWriteOutcome;
    } finally {
      turn?.end();
    }
  }

  async function proposeFirst(steps: readonly Step[], options: CallOptions, turn: Turn | null): Promise<object> {
    const outcome = await router.compoundWrite(
      { ...options, timeoutMs: options.timeoutMs ?? writeTimeoutMs(steps) },
      (timed) => onceBootstrapped(timed, (timed) => proposeSteps(router, steps, timed, turn)),
    );
    return outcome.outcome === "refused"
      ? { ...outcome, outcome: "not_chosen", node: null }
      : { node: null, ...outcome };
  }

  /** Runs a transaction whose steps the caller has not written, so a failure does not name one. */
  async function write(method: string, steps: Kv.KvStep[], options: CallOptions = {}): Promise<Kv.KvWriteOutcome> {
    refuseUnknown(method, options);
    return withoutStep(await propose(steps.map(encodeStep), options));
  }

  async function withNewLease(settings: KeyLeaseOptions, steps: (lease: string) => Kv.KvStep[], options?: CallOptions) {
    const lease = crypto.randomUUID();
    const outcome = await write("kv.grant", [{ ...settings, op: "grant", lease }, ...steps(lease)], options);
    return outcome.outcome === "chosen" ? { ...outcome, lease } : outcome;
  }

  function watch(key: string, options: Kv.KvWatchOptions & { readonly from?: number } = {}) {
    refuseRevision("kv.watch", options);
    const { from } = options;
    if (from !== undefined && !(Number.isSafeInteger(from) && from >= 0)) {
      throw new RangeError(`from is ${from}: use a revision, or 0 to begin with the existing keys`);
    }
    return outages.limitWatch(options, (options) => {
      const watch = new KvWatch(router, source, lists, key, options);
      return from === undefined ? watch.states() : watch.updates(from);
    });
  }

  const kv: KvClient = {
    async txn(steps, options = {}) {
      refuseUnknown("kv.txn", options);
      // The steps may be sent later, or again, so they must not be objects that the caller can change.
      return await propose(steps.map((step) => encodeStep({ ...step })), options);
    },
    async put(key, value, options = {}) {
      refuseUnknown("kv.put", options, PUT_OPTIONS);
      const { node: _node, timeoutMs: _timeoutMs, ttlMs, ...fields } = options;
      const step = { ...fields, op: "set", key, value } as const;
      if (ttlMs === undefined) return withoutStep(await propose([encodeStep(step)], options));
      if (fields.lease !== undefined || fields.keepLease) {
        throw new TypeError("use only one of ttlMs, lease and keepLease");
      }
      return await withNewLease({ ttlMs, endsWhenEmpty: true }, (lease) => [{ ...step, lease }], split(options)[0]);
    },
    async get(key, options = {}) {
      refusePrefix("kv.get", options);
      refuseRevision("kv.get", options);
      const found = await lists.rows({ key, prefix: false }, options);
      if (found.outcome !== "value") return found;
      const { outcome, rows, revision, nodeInstanceNumber, node } = found;
      const decoded = entriesOf(rows, options);
      const entries = Array.isArray(decoded) ? decoded : await decoded;
      return { outcome, entries, revision, nodeInstanceNumber, node, entry: entries[0] ?? null };
    },
    list: (prefix = "", options = {}) => lists.list(prefix, options),
    pages: (prefix = "", options = {}) => lists.pages(prefix, options),
    async delete(key, options = {}) {
      refuseUnknown("kv.delete", options, DELETE_OPTIONS);
      if (options.prefix && !key) {
        throw new TypeError(
          "the prefix is empty, which would delete every key: if you mean that, use a step of kv.txn",
        );
      }
      const [call, { atomic = true, ...fields }] = split(options);
      // Delete in batches only for a plain prefix deletion. Any further option goes into the step, where validation
      // refuses it.
      if (!atomic && fields.prefix === true && Object.keys(fields).length === 1) {
        return await deleteInBatches(kv, key, call);
      }
      return await write("kv.delete", [{ ...fields, op: "delete", key }], call);
    },
    watch: watch as KvClient["watch"],
    async grant(settings, options) {
      refuseUnknown("kv.grant", settings ?? {}, LEASE_SETTINGS);
      return await withNewLease(settings, () => [], options);
    },
    renew: (lease, options) => write("kv.renew", [{ op: "renew", lease }], options),
    revoke: (lease, options) => write("kv.revoke", [{ op: "revoke", lease }], options),
    leases: (options = {}) => leases.list(options),
    leasePages: (options = {}) => leases.pages(options),
  };
  return kv;
}

function encodeStep(given: Kv.KvStep): Step {
  const step = withoutUndefined(given);
  return (step.op === "set" && typeof step.value !== "string" ? { ...step, ...encodeValue(step.value) } : step) as Step;
}

/** Separates the options of the call from the fields of the step. */
function split<Options extends CallOptions>(
  { node, timeoutMs, ...fields }: Options,
): [CallOptions, Omit<Options, keyof CallOptions>] {
  return [
    { ...(timeoutMs !== undefined && { timeoutMs }), ...(node !== undefined && { node }) },
    withoutUndefined(fields),
  ];
}

/**
 * An undefined condition stays, and is refused: `ifRevision: entry?.revision` must not become an unconditional write.
 * So does the TTL of a grant, or a missing setting would create a lease that never expires.
 */
function withoutUndefined<Fields extends object>(fields: Fields): Fields {
  if (!Object.values(fields).includes(undefined)) return fields;
  const isGrant = "op" in fields && fields.op === "grant";
  const stays = (name: string) => name.startsWith("if") || (isGrant && name === "ttlMs");
  const given = Object.entries(fields).filter(([name, value]) => value !== undefined || stays(name));
  return Object.fromEntries(given) as Fields;
}

/** Returns `null` if the node has joined a cluster, and otherwise the cause `busy`. */
function judgeJoined(response: ClientResponse): Verdict<ReadFailure | null> {
  if (response.result !== "status") return refusedRead(response);
  const { node, clusterId, transfer } = response;
  if (clusterId !== undefined) return { kind: "final", value: null };
  const reason = transfer === undefined
    ? `node ${node} belongs to no cluster yet: see paxos status`
    : `node ${node} is still receiving the store: try again later, or ask another node`;
  return { kind: "refusal", value: { outcome: "refused", reason, cause: "busy" } };
}

/** Converts the store's answer for one key to that of `get`. */
export function asGetOutcome(found: Awaited<ReturnType<KvClient["get"]>>, local = false): GetOutcome {
  if (found.outcome !== "value") return found;
  const { outcome, entry, nodeInstanceNumber, node } = found;
  if (entry?.text === null) {
    const reason = "the value is binary: read it with kv.get";
    return { outcome: "refused", cause: "refused", code: "binary_value", reason };
  }
  const { text: value = null, instanceNumber = null } = entry ?? {};
  return { outcome, value, instanceNumber, nodeInstanceNumber, node, read: local ? "local" : "linearizable" };
}
