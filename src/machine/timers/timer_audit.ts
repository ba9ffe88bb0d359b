import type { FindingCode, FindingReport } from "../../protocol/diagnostic.ts";
import { listOf, shortName } from "../run/call_names.ts";
import type { MachineNode } from "../run/runtime_node.ts";
import { ALL_TIMERS } from "./timer_rows.ts";
import { MACHINE_PREFIX, TIMER_PREFIX } from "../machine_keys.ts";
import { commandOf } from "./timer_queue.ts";
import { isRecurrenceKey } from "./recurrences.ts";
import { stepsAhead } from "../deploys/layout.ts";
import type { DataVersion } from "../deploys/data_version.ts";
import { ACTION_PREFIX, parseAction } from "../actions/rows.ts";
import { timerOf } from "./timer_calls.ts";
import { firstKnownRevision, mayPredate } from "./timer_versions.ts";

/** How many characters of timers one step reads. That takes about 20 ms. */
const STEP_LENGTH = 2_000_000;
/**
 * The pause after a pass that has found nothing. It grows with each such pass, and is reset when a deploy or a restore
 * may have brought new timers.
 */
const PAUSE_MS = 30_000;

/**
 * Finds the scheduled timers that this node's build cannot run, so that they are reported during the deploy, and not
 * only once they are due. Also finds the timers without a stored version that may be older than a conversion. The scan
 * is repeated, because peers with another build keep scheduling timers.
 *
 * @internal
 */
export class TimerAudit {
  /** Those of the names found that belong to actions. */
  readonly #actions = new Set<string>();
  #cursor = TIMER_PREFIX;
  #nextPassAtMs = -Infinity;
  #pauseMs = PAUSE_MS;
  #isFirstPass = true;
  #wasMixed = false;
  #data: DataVersion | null = null;
  /** The commands that the current pass and the last one have found. */
  #found = new Set<string>();
  #foundLast = new Set<string>();
  /** Likewise, the commands that have timers of unknown version, and a conversion that those might need. */
  #doubted = new Set<string>();
  #doubtedLast = new Set<string>();

  constructor(private readonly node: MachineNode) {}

  /** `isReported` says whether the status already lists a command, because its timers are due. */
  findings(isReported: (command: string) => boolean): FindingReport<FindingCode>[] {
    const names = [...this.#found.union(this.#foundLast)];
    const commands = names.filter((name) => !this.#actions.has(name) && !isReported(name));
    const actions = names.filter((name) => this.#actions.has(name));
    const stranded = (what: string, next: string): FindingReport<FindingCode> => (
      { code: "missing_command", text: `the build of node ${this.node.name} cannot run the waiting ${what}`, next }
    );
    const findings: FindingReport<FindingCode>[] = [];
    if (commands.length > 0) {
      const next = "keep the command, give it a conversion in calls, or run `paxos machine cancel COMMAND --state all`";
      findings.push(stranded(`timers of ${listOf(commands)}`, next));
    }
    if (actions.length > 0) {
      const next = "keep the name in actions, with a conversion if its argument has changed, cancel them, " +
        `or rename them: paxos machine retry ${shortName(actions[0]!)} --as NEW`;
      findings.push(stranded(`actions ${listOf(actions)}`, next));
    }
    return findings;
  }

  get notices(): FindingReport<FindingCode>[] {
    const commands = [...this.#doubted.union(this.#doubtedLast)];
    if (commands.length === 0) return [];
    const text = `timers of ${listOf(commands)} have no stored version, so node ${this.node.name} runs them ` +
      "unconverted, although they may be older than their entry in calls";
    const next = 'list them with `paxos machine timers`, and give .timers.retry their "id" or "name", ' +
      'and the "version" that scheduled them';
    return [{ code: "unversioned_timers", text, next }];
  }

  /** Call this periodically. */
  advance(isMixed: boolean): void {
    const { env, state: { store, program, dataVersion: data } } = this.node;
    if (isMixed !== this.#wasMixed || data !== this.#data) [this.#nextPassAtMs, this.#pauseMs] = [-Infinity, PAUSE_MS];
    [this.#wasMixed, this.#data] = [isMixed, data];
    if (data.isRestoring || env.now() < this.#nextPassAtMs) return;
    const { actions, model, calls } = program;
    const steps = stepsAhead(data.layout, data.version, model);
    const deploy = { ...data.layout.deploy, timerVersion: data.layout.deploy?.timerVersion ?? data.version };
    const header = store.rows.get(MACHINE_PREFIX);
    const firstKnown = header ? firstKnownRevision(header, data.layout.deploy) : 0;
    let length = 0;
    // A build that is older than the data will never run a timer again, so its timers need no check.
    for (const row of data.blocker?.kind === "older" ? [] : store.rows.from(this.#cursor)) {
      const [key, value] = row;
      if (!key.startsWith(ALL_TIMERS)) break;
      this.#cursor = key;
      if (length >= STEP_LENGTH) return;
      length += key.length + value.length;
      const [command, , stated] = mayPredate(row, firstKnown) ? timerOf(row, 0).call : [];
      if (typeof command === "string" && !stated && calls.changesOlderTimers(command, deploy.timerVersion)) {
        this.#doubted.add(command);
      }
      const isAction = key.startsWith(ACTION_PREFIX);
      if (!isAction && !key.startsWith(TIMER_PREFIX)) continue;
      const call = isAction ? parseAction("", value)?.call : undefined;
      const canRun = isAction ? call && actions.canRun(call, deploy, steps) : calls.canRunTimer(value, deploy, steps);
      if (canRun !== false || isRecurrenceKey(key)) continue;
      const name = call?.[0] ?? commandOf(value);
      // While the members' builds differ, a name that first appears in a later pass is not reported. It may be a new
      // command in a peer's build, which is about to replace this node's.
      const isStranded = !isMixed || this.#isFirstPass || this.#foundLast.has(name) || data.blocker?.kind === "newer";
      if (isStranded) this.#found.add(name);
      if (isStranded && isAction) this.#actions.add(name);
    }
    this.#isFirstPass = false;
    if (this.#found.size + this.#doubted.size === 0 && data.blocker?.kind !== "newer") {
      this.#nextPassAtMs = env.now() + this.#pauseMs;
      this.#pauseMs *= 10;
    }
    [this.#foundLast, this.#found, this.#cursor] = [this.#found, new Set(), TIMER_PREFIX];
    [this.#doubtedLast, this.#doubted] = [this.#doubted, new Set()];
  }
}
