/**
 * An object that is still being built. Code that runs for each entry sets optional keys one by one, because spreading
 * them is slow.
 */
export type Draft<T> = { -readonly [Key in keyof T]: T[Key] };
