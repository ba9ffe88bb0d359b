import { ConfigurationError, withDetail } from "../platform/errors.ts";

/**
 * Returns the error for a name that is not among `names`. If one of them differs only in case, it is suggested instead
 * of the `advice`. Other similar names, such as n1 and n2, are no slips. `source` says where the names come from.
 */
export function unknownNode(
  typed: string,
  names: readonly string[],
  advice: string,
  source?: string,
): ConfigurationError {
  const where = source === undefined ? ": the" : ` in ${source}: its`;
  const statement = `There is no node ${JSON.stringify(typed)}${where} nodes are ${names.join(", ")}.`;
  const meant = names.find((name) => name.toLowerCase() === typed.toLowerCase());
  const isMiscased = meant !== undefined;
  const error = new ConfigurationError(statement + (isMiscased ? ` Did you mean ${meant}?` : advice));
  return withDetail(error, { code: "unknown_node", statement, isMiscased });
}
