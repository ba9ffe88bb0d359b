// The stock example with MachineRunner's safeguards patched out, except for the size check after each entry.
import { MachineRunner } from "../../src/node/machine/replicated/machine_runner.ts";

const { keep } = MachineRunner.prototype;
MachineRunner.prototype.begin = () => {};
MachineRunner.prototype.apply = function (command, { instanceNumber }) {
  return this.machine.apply(command, instanceNumber);
};
MachineRunner.prototype.keep = function (rules) {
  return keep.call(this, { ...rules, restoresState: false });
};
MachineRunner.prototype.save = function () {
  return this.machine.save();
};

export { default } from "../machine/examples/stock.ts";
