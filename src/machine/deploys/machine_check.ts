import type { Snapshot } from "../../store/chain_state.ts";
import { type Diagnostic, diagnostic } from "../../protocol/diagnostic.ts";
import type { PeerMessage } from "../../protocol/messages.ts";
import type { PeerHeartbeats, RuntimeNode } from "../run/runtime_node.ts";

/**
 * Drops the messages of nodes with another state machine, so that no entry is applied incorrectly.
 *
 * @internal
 */
export class MachineCheck {
  #mismatch: Diagnostic | null = null;

  constructor(
    readonly node: Pick<RuntimeNode, "name" | "state" | "hasVote">,
    protected readonly heartbeats: PeerHeartbeats,
  ) {}

  /** `undefined` stands for the plain store. */
  get #own(): string | undefined {
    return this.node.state.program?.name;
  }

  /** Returns whether the peer with this storage ID is known to have this node's machine. */
  knows(name: string, storageId: string): boolean {
    const hello = this.heartbeats.of(name, storageId);
    return hello?.memory === storageId && hello.machine === this.#own;
  }

  /** Returns whether the message is for this node's state machine. */
  understands(from: string, message: PeerMessage): boolean {
    if (from === this.node.name || message.type === "sync" || message.type === "hello") return true;
    const mismatch = this.#peerMismatch(from) ??
      (message.type === "snapshot" ? this.#stateMismatch(message.snapshot) : null);
    this.#mismatch = mismatch ?? this.#mismatch;
    return mismatch === null;
  }

  /** Returns why this node cannot use a state; `null` if it can. */
  refusalOf(snapshot: Snapshot): string | null {
    return snapshot.clusterId === undefined ? null : this.#stateMismatch(snapshot)?.text ?? null;
  }

  #peerMismatch(peer: string): Diagnostic | null {
    const hello = this.heartbeats.of(peer);
    if (hello === null || hello.machine === this.#own) return null;
    const { name } = this.node;
    const text = `node ${peer} runs ${describe(hello.machine)}, and this node, ${name}, ${describe(this.#own)}`;
    const isNew = this.node.state.clusterId === undefined;
    return diagnostic("other_machine", name, text, isNew ? "start all with the same --node" : advice(hello.machine));
  }

  #stateMismatch({ runs }: Snapshot): Diagnostic | null {
    if (runs?.name === this.#own) return null;
    const text = `the cluster runs ${describe(runs?.name)}, and this node ${describe(this.#own)}`;
    return diagnostic("other_machine", this.node.name, text, advice(runs?.name));
  }

  /** Returns why this node cannot take part, or why the machine refuses all calls. */
  get troubles(): Diagnostic[] {
    if (this.#mismatch !== null && !this.node.hasVote) return [this.#mismatch];
    if (!this.node.state.dataVersion?.isRestoring) return [];
    const text = "a restore of the state machine is unfinished";
    return [diagnostic("restoring", null, text, "wait for it, or run paxos restore again")];
  }
}

function describe(name: string | undefined): string {
  return name === undefined ? "only the key-value store" : `the state machine ${JSON.stringify(name)}`;
}

function advice(name: string | undefined): string {
  return name === undefined
    ? "start all without --node, or give the machine a new cluster by starting all with --state-dir and a new directory"
    : "start all with --node and the file of that machine";
}
