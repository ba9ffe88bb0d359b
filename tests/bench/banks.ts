// Transfers between random accounts: as commands of a state machine, and as optimistic transactions in etcd.
import { assert, assertEquals } from "../assert.ts";
import type BankMachine from "../machine/examples/bank.ts";
import { sleep } from "../support/until.ts";
import type { PaxosContestant } from "./contestants.ts";
import { CLIENTS } from "./data_set.ts";
import { call, type EtcdConnection, field, fieldsOf } from "./etcd_connection.ts";

/** So much that no transfer is refused. */
const OPENING_BALANCE = 1_000_000_000;
const ACCOUNTS_PER_COMMAND = 2000;
const PATIENT = { timeoutMs: 120_000 };

/** With the collection's prefix, a key is as long as those of a `DataSet`. Names sort as their numbers do. */
const nameOf = (account: number) => `a${String(account).padStart(11, "0")}`;

export interface Round {
  readonly writes: number;
  readonly ms: number;
}

/** Returns whether the money has moved. It may give up on a conflict once the round is over. */
type Transfer = (from: string, to: string, amount: number, isOver: () => boolean) => Promise<boolean>;

/** Knows what every balance must be. */
abstract class Bank {
  protected readonly expected: number[];

  constructor(accounts: number) {
    this.expected = Array(accounts).fill(OPENING_BALANCE);
  }

  protected abstract balances(): Promise<number[]>;

  /** The sum alone would not reveal a transfer that was lost or applied twice. */
  async audit(): Promise<void> {
    const balances = await this.balances();
    assertEquals(balances.reduce((a, b) => a + b, 0), this.expected.length * OPENING_BALANCE, "the sum has changed");
    this.expected.forEach((balance, i) => assertEquals(balances[i], balance, `the balance of ${nameOf(i)} is wrong`));
  }

  /** Counts only what ends in time, so that clients that are still backing off do not lower the rate. */
  protected async closedLoop(clients: readonly Transfer[], ms: number): Promise<Round> {
    const { expected } = this;
    const below = (limit: number) => Math.floor(Math.random() * limit);
    const endMs = performance.now() + ms;
    const isOver = () => performance.now() > endMs;
    let writes = 0;
    await Promise.all(clients.map(async (transfer) => {
      while (!isOver()) {
        const from = below(expected.length);
        const amount = 1 + below(100);
        const to = (from + 1 + below(expected.length - 1)) % expected.length;
        if (!await transfer(nameOf(from), nameOf(to), amount, isOver)) return;
        expected[from]! -= amount;
        expected[to]! += amount;
        if (!isOver()) writes++;
      }
    }));
    return { writes, ms };
  }
}

export class PaxosBank extends Bank {
  constructor(readonly system: PaxosContestant, accounts: number) {
    super(accounts);
  }

  async open(): Promise<void> {
    const bank = this.system.cluster.client.connect<typeof BankMachine>({ ...PATIENT, version: 1 });
    for (let first = 0; first < this.expected.length; first += ACCOUNTS_PER_COMMAND) {
      const names = this.expected.slice(first, first + ACCOUNTS_PER_COMMAND).map((_, i) => nameOf(first + i));
      await bank.do("open", { names, balance: OPENING_BALANCE });
    }
  }

  async run(ms: number): Promise<Round> {
    const leader = await this.system.leader();
    const clients = await Promise.all(Array.from({ length: CLIENTS }, () => this.system.client(leader)));
    const transfers = clients.map((client): Transfer => async (from, to, amount) => {
      assert(await client.put("", JSON.stringify(["transfer", { from, to, amount }])), "a transfer has failed");
      return true;
    });
    return await this.closedLoop(transfers, ms);
  }

  protected async balances(): Promise<number[]> {
    const balances: number[] = [];
    for await (const page of this.system.cluster.client.kv.pages("_machine/accounts/", PATIENT)) {
      if (page.outcome !== "value") throw new Error(`the accounts could not be listed: ${page.reason}`);
      for (const { text } of page.entries) balances.push(Number(text));
    }
    return balances;
  }
}

/** The field number of the conditions in `TxnRequest`. */
const IF = 1;
/** The field number of the operations that run if the conditions hold. */
const THEN = 2;
/** The field number of the operations that run otherwise. */
const ELSE = 3;
/** In a `Compare`: the target is the revision of the last change, and the tag of that revision. */
const MOD_REVISION_IS = Uint8Array.of(0x10, 2, 0x30);
/** In a `RangeRequest`. It saves a round trip to the followers, and the comparison catches a stale value. */
const SERIALIZABLE = Uint8Array.of(0x38, 1);

const decoder = new TextDecoder();
const read = (branch: number, name: string) => field(branch, field(1, field(1, name), SERIALIZABLE));
const write = (name: string, balance: number) => field(THEN, field(2, field(1, name), field(2, `${balance}`)));

/** Returns what the reads of a transaction have found. */
function accountsIn(reply: Uint8Array): { balance: number; revision: Uint8Array }[] {
  return fieldsOf(reply, 3).map((response) => {
    const entry = fieldsOf(fieldsOf(response, 1)[0]!, 2)[0]!;
    return { balance: Number(decoder.decode(fieldsOf(entry, 5)[0])), revision: fieldsOf(entry, 3)[0]! };
  });
}

/** What a client of etcd does after a conflict. */
export const RETRIES = ["read again", "read in the else branch", "back off"] as const;
/** Exponential backoff from 10, 50 or 250 ms gave etcd lower rates than this fixed limit. */
const MAX_BACKOFF_MS = 1000;

export class EtcdBank extends Bank {
  constructor(readonly leader: EtcdConnection, accounts: number) {
    super(accounts);
  }

  async open(): Promise<void> {
    await this.#txn(...this.expected.map((balance, i) => write(nameOf(i), balance)));
  }

  run(retry: typeof RETRIES[number], ms: number): Promise<Round> {
    const transfer: Transfer = async (from, to, amount, isOver) => {
      const otherwise = retry === "read in the else branch" ? [read(ELSE, from), read(ELSE, to)] : [];
      let fresh: Uint8Array | undefined;
      while (!isOver()) {
        const [payer, payee] = accountsIn(fresh ?? await this.#txn(read(THEN, from), read(THEN, to)));
        const reply = await this.#txn(
          field(IF, field(3, from), MOD_REVISION_IS, payer!.revision),
          field(IF, field(3, to), MOD_REVISION_IS, payee!.revision),
          write(from, payer!.balance - amount),
          write(to, payee!.balance + amount),
          ...otherwise,
        );
        const succeeded = fieldsOf(reply, 2).length > 0;
        if (succeeded) return true;
        if (otherwise.length > 0) fresh = reply;
        if (retry === "back off") await sleep(Math.random() * MAX_BACKOFF_MS);
      }
      return false;
    };
    return this.closedLoop(Array(CLIENTS).fill(transfer), ms);
  }

  protected async balances(): Promise<number[]> {
    const reply = await this.#txn(...this.expected.map((_, i) => read(THEN, nameOf(i))));
    return accountsIn(reply).map(({ balance }) => balance);
  }

  async #txn(...fields: Uint8Array[]): Promise<Uint8Array> {
    const reply = await this.leader.ask(call("Txn", ...fields));
    assert(reply !== null, "etcd has answered a transaction with an error");
    return reply;
  }
}
