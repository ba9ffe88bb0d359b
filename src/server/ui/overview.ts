// The members, their health, the load and the quota, as the node sees them.
import { type Child, h } from "./dom.ts";
import { formatBytes } from "../../common/byte_sizes.ts";
import type { Api } from "./api.ts";
import { type Finding, findingView, headline } from "./findings.ts";
import { type MachineStatus, machineView } from "./machine.ts";
import { count, duration, note, ownCopyWarning, Panel, state, table } from "./panel.ts";
import { plots, type Reading, withReading } from "./plots.ts";

type Count = "keys" | "leases" | "limit_leases" | "connections" | "polls";

interface Status extends MachineStatus {
  readonly uid: string;
  readonly master_uid: string | null;
  readonly uptime_ms: number;
  readonly votes: boolean;
  readonly members: readonly { uid: string; address: string | null }[];
  readonly peers: readonly { uid: string; heard_ms: number | null; answers: boolean | null }[];
  readonly findings: readonly Finding[];
  readonly usage: { bytes: number; max_bytes: number; keys: number; leases: number } | null;
  readonly tokens: readonly (
    & { name: string }
    & Record<`${"stored" | "command" | "limit" | "transfer"}_bytes` | Count, number | null>
  )[];
}

export class Overview extends Panel {
  #readings: readonly Reading[] = [];

  /** Called after each refresh. */
  onMachine: (hasMachine: boolean) => void = () => {};

  lacksQuorum = false;

  /** `listsTimers` says whether the token may list timers and actions. */
  constructor(private readonly listsTimers: boolean) {
    super("overview");
  }

  follow(api: Api): void {
    this.repeat(api.signal, 2000, async () => {
      const [{ body: status }, metrics] = await Promise.all([api.get<Status>("status"), api.get<string>("metrics")]);
      this.#readings = withReading(this.#readings, metrics.body, performance.now());
      this.lacksQuorum = status.findings.some(({ code }) => code === "no_quorum");
      this.onMachine(status.activity?.backlogs !== undefined);
      document.title = `Paxos node ${status.uid}`;
      this.show(
        h("h2", {}, headline(status.findings), ` as seen by node ${status.uid}`),
        ...status.findings.map((finding) => findingView(finding, this.listsTimers)),
        h("div", { class: "cards" }, ...status.members.map((member) => memberCard(status, member))),
        h("div", { class: "cards" }, ...plots(this.#readings), quotaCard(status)),
        status.machine && ownCopyWarning(this.lacksQuorum ? "" : null),
        machineView(status, this.listsTimers),
        tokenTable(status),
      );
    });
  }
}

function memberCard(status: Status, { uid, address }: Status["members"][number]): Child {
  const { answers = null, heard_ms: heardMs = null } = status.peers.find((peer) => peer.uid === uid) ?? {};
  const health = uid === status.uid
    ? state(status.votes ? `up for ${duration(status.uptime_ms)}` : "has no vote", status.votes)
    : state(answers ? "answers" : `no answer${heardMs === null ? "" : ` for ${duration(heardMs)}`}`, answers === true);
  const facts = [address, uid === status.uid && "this node", uid === status.master_uid && "master"];
  return h("article", {}, h("div", { class: "row" }, h("b", {}, uid), health), note(facts.filter(Boolean).join(" · ")));
}

function quotaCard({ usage, machine }: Status): Child {
  if (usage === null) return null;
  const share = usage.bytes / usage.max_bytes;
  return h(
    "article",
    { "data-colour": 3 },
    h("h2", {}, "Quota"),
    h("strong", {}, `${(100 * share).toFixed(1)}%`),
    note(`${formatBytes(usage.bytes)} of ${formatBytes(usage.max_bytes)}`),
    h("meter", { value: share, low: 0.8, high: 0.9, optimum: 0, "aria-label": "Use of the quota" }),
    machine && note(`State machine: ${machine.name}`),
    note(`Keys: ${usage.keys.toLocaleString("en")} · Leases: ${usage.leases.toLocaleString("en")}`),
  );
}

/**
 * The connections, polls and transfers are those of this node. Without named tokens, the only rows are the two for
 * other callers.
 */
function tokenTable({ tokens }: Status): Child {
  const cell = (format: (number: number) => string, used: number | null, limit: number | null = null) =>
    used === null ? "-" : format(used) + (limit === null ? "" : ` of ${format(limit)}`);
  const hasCommands = tokens.some((token) => token.command_bytes);
  const rows = tokens.map((token) => [
    token.name,
    cell(formatBytes, token.stored_bytes, token.limit_bytes),
    ...hasCommands ? [cell(formatBytes, token.command_bytes)] : [],
    cell(count, token.keys),
    cell(count, token.leases, token.limit_leases),
    cell(count, token.connections),
    cell(count, token.polls),
    cell(formatBytes, token.transfer_bytes),
  ]);
  const names = [
    "Token",
    "Stored",
    ...hasCommands ? ["Added by commands"] : [],
    "Keys",
    "Leases",
    "Connections",
    "Long polls",
    "In transit",
  ];
  return tokens.some(({ keys }) => keys !== null) && table(names, rows);
}
