// The stock, in a node whose guards are taken out: it calls the machine directly, and only measures the state after each entry.
import { Guard } from "../../src/node/guard.ts";

const { keep } = Guard.prototype;
Guard.prototype.begin = () => {};
Guard.prototype.apply = function (command, { instanceNumber }) {
  return this.machine.apply(command, instanceNumber);
};
Guard.prototype.keep = function (rules) {
  return keep.call(this, { ...rules, restoresState: false });
};
Guard.prototype.save = function () {
  return this.machine.save();
};

export { default } from "../machine/examples/stock.ts";
