// The stock example with the safeguards of `Checkpoints` patched out, except for the size check after each entry.
import { Checkpoints } from "../../src/node/machine/older/replicated/checkpoints.ts";

const { keep } = Checkpoints.prototype;
Checkpoints.prototype.begin = () => {};
Checkpoints.prototype.apply = function (command, { instanceNumber }) {
  return this.runner.machine.apply(command, instanceNumber);
};
Checkpoints.prototype.keep = function (rules) {
  return keep.call(this, { ...rules, restoresState: false });
};
Checkpoints.prototype.save = function () {
  return this.runner.machine.save();
};

export { default } from "../machine/examples/stock.ts";
