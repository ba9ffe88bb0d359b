import { payments } from "./definition.ts";

export default payments(1);
