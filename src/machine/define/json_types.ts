// Lets the compiler find what `findNonJson` would refuse. These types look for offending parts, instead of demanding a
// JSON type, which interfaces, `unknown` and type parameters would not fit.

/**
 * The parts of `T` that are not JSON, including `undefined` in a list. A class instance shows by its methods. The
 * search ends after eight levels, because `T` may be recursive.
 */
export type NonJsonParts<T, Depth extends unknown[] = []> = unknown extends T ? never
  : T extends string | number | boolean | null | undefined | void ? never
  // deno-lint-ignore ban-types
  : T extends bigint | symbol | Function | ReadonlyMap<unknown, unknown> | ReadonlySet<unknown> | { toJSON(): unknown }
    ? T
  : Depth["length"] extends 8 ? never
  : T extends readonly (infer Item)[]
    ? NonJsonParts<Item, [...Depth, 0]> | (unknown extends Item ? never : Item extends void ? undefined : never)
  : { [Name in keyof T as Exclude<Name, symbol>]-?: [NonJsonParts<T[Name], [...Depth, 0]>] } extends infer Fields
    ? Extract<Fields[keyof Fields], unknown[]>[0]
  : never;

/**
 * Whether there are any `Parts`. It is `false` if they depend on a type parameter, so that generic code compiles.
 *
 * A record whose key is an unresolved condition has no properties. That would decide this type where it is declared, so
 * `Later` must be a type parameter there, and a known type where it is used.
 */
export type HasParts<Parts, Later> = Later & { found: Record<[Parts] extends [never] ? never : "part", true> } extends
  { found: { part?: never } } ? false : true;

/** No value has this type, so the compiler's error shows the offending `Parts`. */
export interface MustBePlainJson<Parts> {
  /** Exists only for the compiler. */
  readonly "cannot be sent or stored as JSON": Parts;
}

/** Demands nothing of an argument, unless it has parts that are not JSON. */
export type JsonArgument<T, Later> = HasParts<Exclude<NonJsonParts<T>, undefined>, Later> extends false ? unknown
  : MustBePlainJson<Exclude<NonJsonParts<T>, undefined>>;

/** What a command, query, action or collection declares although JSON cannot carry it. */
export type RefusedParts<Member> = Exclude<
  Member extends (collections: never, argument: infer Argument, context: never) => infer Result
    ? NonJsonParts<Argument> | Exclude<NonJsonParts<Result>, { toJSON(): unknown }>
    : Member extends { readonly type?: { readonly argument: infer Value } | { get(key: never): infer Value } }
      ? NonJsonParts<Value>
    : never,
  undefined
>;

/** Demands nothing of a machine's commands, queries, actions or collections, except of those with `RefusedParts`. */
export type JsonMembers<Members, Later> = HasParts<RefusedParts<Members[keyof Members]>, Later> extends false ? unknown
  : {
    readonly [Name in keyof Members]: HasParts<RefusedParts<Members[Name]>, Later> extends false ? unknown
      : MustBePlainJson<RefusedParts<Members[Name]>>;
  };

/** An answer as it arrives: `undefined` in a list is `null`, and a `Date` is text. Other parts keep their types. */
export type Received<T, Later, Depth extends unknown[] = []> = false extends HasParts<NonJsonParts<T, Depth>, Later> ? T
  : T extends { toJSON(): infer Json } ? Json
  : T extends readonly unknown[] ? {
      [At in keyof T]: Received<Exclude<T[At], void>, Later, [...Depth, 0]> | (undefined extends T[At] ? null : never);
    }
  : { [Name in keyof T]: Received<T[Name], Later, [...Depth, 0]> };
