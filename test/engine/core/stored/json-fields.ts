/** Every array and every plain value in a command's JSON, with its path. */
function entries(value: unknown, path = ''): [string, unknown][] {
  if (Array.isArray(value))
    return [[`${path}[]`, value], ...value.flatMap((item) => entries(item, `${path}[]`))];
  if (typeof value !== 'object' || value === null) return [[path, value]];
  return Object.entries(value).flatMap(([name, inner]) => entries(inner, `${path}.${name}`));
}

/** As `path:type`; for an array, its path alone. */
export const jsonFields = (json: unknown): string[] =>
  entries(json).map(([path, value]) => (Array.isArray(value) ? path : `${path}:${typeof value}`));

/** As `path=value`. */
export const jsonValues = (json: unknown): string[] =>
  entries(json).flatMap(([path, value]) => (Array.isArray(value) ? [] : `${path}=${value}`));
