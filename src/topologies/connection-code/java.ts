/** Lines as the arguments of a call, which in Java may not end with a comma. */
export const separated = (lines: readonly string[]): string[] =>
  lines.map((line, i) => (i === lines.length - 1 ? line : `${line},`));
