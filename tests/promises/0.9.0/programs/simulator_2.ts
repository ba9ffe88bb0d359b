import type { Command, StateMachine } from "@paxos/paxos";
import { Search } from "@paxos/paxos/simulator";

class Journal implements StateMachine {
  #lines: string[] = [];
  apply({ value }: Command) {
    this.#lines = [...this.#lines, value ?? "(deleted)"].slice(-10);
    return { applied: true };
  }
  read = () => this.#lines.join("\n");
  save = () => this.#lines;
  restore = (lines: unknown) => void (this.#lines = lines as string[]);
}

const search = new Search({ createMachine: () => new Journal() });
console.log(search.run(1).violation); // null
