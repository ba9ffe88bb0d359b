import { payouts } from "./definition.ts";

export default payouts(2);
