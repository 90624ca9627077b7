/** Undefined for a variable that has several values, or one that only a shell knows. */
export type PastedShellVariables = ReadonlyMap<string, string | undefined>;

const PLAIN_ASSIGNMENT_PATTERN =
  /^[^\S\n\r\u2028\u2029]*(?:\$ )?(?:export |ENV |- |\$env:)?([A-Z][A-Z\d_]+|[a-z]\w*(?==))(?: ?= ?|: | )["']?([\w.-]+)["']?[^\S\n\r\u2028\u2029]*$/gm;

const COMPUTED_ASSIGNMENT_PATTERN = /\b(?:for|read|let) "?(\w+)|\b(\w+)(?:\+[=+]|=["']?[\w.-]*[$`(])/g;

/** The variables to which the text gives exactly one plain value, in a shell, a Dockerfile or a Compose file. */
export function findShellVariables(text: string): PastedShellVariables {
  const values = new Map<string, string | undefined>();
  for (const [, name = '', value] of text.matchAll(PLAIN_ASSIGNMENT_PATTERN))
    values.set(name, values.has(name) && values.get(name) !== value ? undefined : value);
  for (const [, loopVariable, assigned = ''] of text.matchAll(COMPUTED_ASSIGNMENT_PATTERN))
    values.set(loopVariable ?? assigned, undefined);
  return values;
}

export const substituteVariables = (template: string, variables: PastedShellVariables): string =>
  template.replace(
    /(?<!\$)\$+\{?(\w+)(?::?-([^}]*))?\}?/g,
    (match, name, defaultValue) => variables.get(name) ?? defaultValue ?? match,
  );

/** The value of a shell's word, if it is an address or a number whose variables the text sets. */
export function resolveAddressWord(word: string, variables: PastedShellVariables): string | undefined {
  const value = word.replace(
    /\$(?:\{(\w+)\}|(\w+))/g,
    (match, braced, bare) => variables.get(braced ?? bare) ?? match,
  );
  return /^[\w.:-]+$/.test(value) ? value : undefined;
}
