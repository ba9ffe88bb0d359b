import { type Diagnostic, diagnostic } from "../../protocol/diagnostic.ts";
import type { Hello } from "../../protocol/messages.ts";
import type { NodeView } from "../../replica/node_view.ts";
import { fnv1a } from "../../state/hash.ts";
import type { Heartbeats } from "../../replica/peers/heartbeats.ts";
import { DENO } from "../../protocol/heartbeat.ts";

/**
 * Notices peers with other code under the same version of a keyed machine, before replicas diverge. Other names of
 * commands or collections prove a difference. Other source text only suggests one, because a bundler changes it too.
 * Each JavaScript runtime removes types in its own way, so the text says nothing about a peer on another one.
 *
 * @internal
 */
export class MachineCode {
  readonly #ownHashes: NonNullable<Hello["code"]>;

  constructor(private readonly node: NodeView, private readonly heartbeats: Heartbeats) {
    this.#ownHashes = node.state.runner.keyedVersions
      .map(({ version, names, source, upgrade }) => [version, fnv1a(names), fnv1a(source), fnv1a(upgrade)]);
  }

  get #runtime(): string {
    return this.node.options.runtime ?? DENO;
  }

  /**
   * Returns the hashes that this node tells its peers. After a failed upgrade it omits the later versions, so that a
   * corrected upgrade waits until all nodes have restarted.
   */
  tell(): Pick<Hello, "code" | "runtime"> {
    const { program, upgradeFailure, version: current } = this.node.state.runner;
    const runtime = this.#runtime === DENO ? {} : { runtime: this.#runtime };
    if (this.#ownHashes.length === 0) return program === null ? {} : runtime;
    return {
      ...runtime,
      code: this.#ownHashes.filter(([version]) => upgradeFailure === null ? version >= current : version === current),
    };
  }

  /** Returns what differs at the peer. A version that is not keyed counts as the same. */
  compare(peer: string, version: number): "same" | "unknown" | "names" | "source" {
    const own = this.#ownHashes.find((code) => code[0] === version);
    if (own === undefined) return "same";
    const { code, runtime = DENO } = this.heartbeats.of(peer) ?? {};
    const theirs = code?.find(([other]) => other === version);
    if (theirs === undefined) return "unknown";
    if (theirs[1] !== own[1]) return "names";
    // A file may drop an `upgrade` that has already run, so its text counts only for future versions.
    const migratesAlike = theirs[3] === own[3] || version <= this.node.state.runner.version;
    return runtime !== this.#runtime || (theirs[2] === own[2] && migratesAlike) ? "same" : "source";
  }

  /** Why this node must not serve clients; `null` unless a quorum has other names of commands or collections. */
  get verdict(): string | null {
    if (this.#ownHashes.length === 0) return null;
    const { name, state: { members, runner: { version } } } = this.node;
    if (!members.hasQuorum((member) => this.compare(member, version) === "names")) return null;
    return otherCode(name, version, true).text;
  }

  get troubles(): Diagnostic[] {
    const { name, peers, state: { members, runner } } = this.node;
    return [runner.version, runner.version + 1].flatMap((version) =>
      ["names", "source"].flatMap((difference) => {
        const others = peers.filter((peer) => this.compare(peer, version) === difference);
        const isExcluded = difference === "names" && version === runner.version;
        return (members.hasQuorum((member) => others.includes(member)) ? [name] : others)
          .map((about) => otherCode(about, version, isExcluded));
      })
    );
  }
}

function otherCode(name: string, version: number, isExcluded: boolean): Diagnostic {
  const what = isExcluded ? "is kept out of decisions, because it has other commands or collections" : "has other code";
  const text = `node ${name} ${what} than its peers for version ${version} of the state machine`;
  const next = "start all with the same file, and make each change in a new version";
  return diagnostic("other_machine_code", name, text, next);
}
