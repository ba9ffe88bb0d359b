export { JsonScanner } from "../../system/config/json_scanner.ts";
