/** Building blocks for checking unknown values where zod must not be loaded. */

import { isRecord } from './json';

export type Guard = (value: unknown) => boolean;

export const isString = (value: unknown): value is string => typeof value === 'string';
export const isBoolean = (value: unknown): value is boolean => typeof value === 'boolean';
export const isNumber = (value: unknown): value is number => Number.isFinite(value);
export const isCount: Guard = (value) => Number.isSafeInteger(value) && Number(value) >= 0;

export function optional(guard: Guard): Guard {
  return (value) => value === undefined || guard(value);
}

export function oneOf(values: readonly unknown[]): Guard {
  return (value) => values.includes(value);
}

export function stringMatching(pattern: RegExp): Guard {
  return (value) => isString(value) && pattern.test(value);
}

export function listOf(guard: Guard): Guard {
  return (value) => Array.isArray(value) && value.every((item) => guard(item));
}

export function recordWithValues(guard: Guard): Guard {
  return (value) => isRecord(value) && Object.values(value).every((item) => guard(item));
}

/** An object whose fields pass their guards. Other fields are not looked at. */
export function objectWith<T = Record<string, unknown>>(
  guards: NoInfer<{ readonly [Field in keyof T]?: Guard }>,
): (value: unknown) => value is T {
  const fields = Object.entries(guards as Record<string, Guard>);
  return (value): value is T => isRecord(value) && fields.every(([field, guard]) => guard(value[field]));
}

/** The same guard for several fields of {@link objectWith}. */
export const guardForFields = <Field extends string>(
  guard: Guard,
  ...fields: Field[]
): Record<Field, Guard> => Object.fromEntries(fields.map((field) => [field, guard])) as Record<Field, Guard>;
