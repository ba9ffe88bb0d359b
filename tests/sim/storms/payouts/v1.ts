import { payouts } from "./definition.ts";

export default payouts(1);
