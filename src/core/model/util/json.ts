/** For text that anyone may have written, such as a label: undefined if it is missing or not JSON. */
export function parseJson(json: string | undefined): unknown {
  try {
    return JSON.parse(json ?? '');
  } catch {
    return undefined;
  }
}

export const isRecord = (value: unknown): value is Record<string, unknown> =>
  typeof value === 'object' && value !== null && !Array.isArray(value);

export const isStringArray = (value: unknown): value is string[] =>
  Array.isArray(value) && value.every((item) => typeof item === 'string');

/** The items of a list; anything else has none. */
export const asArray = (value: unknown): unknown[] => (Array.isArray(value) ? value : []);
