import { collection, machine } from "@paxos/paxos/machine";

/** Accounts that are never overdrawn. */
export default machine({
  name: "bank",
  collections: { accounts: collection<string, number>() },
  commands: {
    open({ accounts }, { names, balance }: { names: string[]; balance: number }) {
      if (!Number.isInteger(balance) || balance < 0) throw new Error("the balance must be a whole number from 0");
      for (const name of names) {
        if (accounts.get(name) !== undefined) throw new Error(`${name} has an account already`);
        accounts.set(name, balance);
      }
    },
    transfer({ accounts }, { from, to, amount }: { from: string; to: string; amount: number }) {
      if (!Number.isInteger(amount) || amount < 1) throw new Error("the amount must be a positive whole number");
      for (const [name, change] of [[from, -amount], [to, amount]] as const) {
        const balance = accounts.get(name);
        if (balance === undefined) throw new Error(`${name} has no account`);
        if (balance + change < 0) throw new Error(`${name} has only ${balance}`);
        accounts.set(name, balance + change);
      }
    },
  },
  queries: {
    balance: ({ accounts }, name: string) => accounts.get(name),
  },

  sample(random) {
    const name = () => `account ${Math.floor(random() * 4)}`;
    if (random() < 0.3) return ["open", { names: [name()], balance: 100 }];
    return ["transfer", { from: name(), to: name(), amount: Math.ceil(random() * 60) }];
  },
  check({ accounts }) {
    const surplus = accounts.scan().reduce((sum, [, balance]) => sum + balance - 100, 0);
    if (surplus !== 0) throw new Error(`the balances are off by ${surplus}`);
  },
});
