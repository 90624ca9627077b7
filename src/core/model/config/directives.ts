/** Reads the lines of a server's configuration the way the server does. */
import { splitConfigLine } from '../quoting';

/** The first word of a line, in lower case, and the words that follow. */
export type ConfigDirective = readonly [name: string, ...values: string[]];

/** Splits a configuration's lines into words, without comments. */
export function parseDirectives(content: string): ConfigDirective[] {
  return content.split('\n').flatMap((line): ConfigDirective[] => {
    const [name = '', ...values] = splitConfigLine(line);
    return name === '' || name.startsWith('#') ? [] : [[name.toLowerCase(), ...values]];
  });
}

/** The directive that a line sets, as it is spelled there but in lower case. Empty for a comment. */
export const directiveNameOf = (line: string): string => parseDirectives(line)[0]?.[0] ?? '';

/**
 * One name for all spellings of a directive: CONFIG REWRITE saves a setting under the server's own, whichever the user
 * wrote. Only for comparing, because not every server knows it.
 */
export const canonicalDirectiveName = (name: string): string =>
  name.toLowerCase().replace('slave', 'replica').replace('primary', 'master').replace('ziplist', 'listpack');

/** Whether a line sets one of these directives, under any of its names. */
export function setsDirective(line: string, names: readonly string[]): boolean {
  const name = canonicalDirectiveName(directiveNameOf(line));
  return name !== '' && names.some((one) => canonicalDirectiveName(one) === name);
}

/** The directives that some lines set, in alphabetical order. Of several spellings, the last is kept. */
export function directiveNamesIn(lines: readonly string[]): string[] {
  const names = parseDirectives(lines.join('\n')).map(
    ([name]) => [canonicalDirectiveName(name), name] as const,
  );
  return [...new Map(names).values()].sort();
}

export const directiveLines = (name: string, conf: string | readonly string[]): string[] =>
  (typeof conf === 'string' ? conf.split('\n') : conf).filter((line) => setsDirective(line, [name]));

/** The values of all lines of a directive, with spacing and quotes normalized. */
export const directiveValue = (name: string, conf: string | readonly string[]): string =>
  parseDirectives(directiveLines(name, conf).join('\n'))
    .map(([, ...words]) => words.map((word) => word || '""').join(' '))
    .join(', ');

/** The words after the name in a directive's last line, which is the one that counts. */
export const lastDirectiveArgs = (
  name: string,
  directives: readonly ConfigDirective[],
): string[] | undefined =>
  directives.findLast(([one]) => canonicalDirectiveName(one) === canonicalDirectiveName(name))?.slice(1);

/** A `sentinel` line. `name` is that of a master, or the value of a setting that is not about one. */
export interface SentinelDirective {
  readonly setting: string;
  readonly name: string;
  readonly values: readonly string[];
}

export const sentinelDirectivesIn = (directives: readonly ConfigDirective[]): SentinelDirective[] =>
  directives.flatMap(([directive, setting = '', name = '', ...values]) =>
    directive === 'sentinel' && name !== '' ? { setting: setting.toLowerCase(), name, values } : [],
  );

/** A whole number, which may have a unit of memory such as `k` (1000) or `kb` (1024). Undefined for other values. */
export function parseConfigNumber(value: string): number | undefined {
  const [, digits, prefix = '', bytes] = /^(-?\d+)([kmg]?)(b?)$/.exec(value.toLowerCase()) ?? [];
  if (digits === undefined) return undefined;
  return Number(digits) * (bytes ? 1024 : 1000) ** ['', 'k', 'm', 'g'].indexOf(prefix);
}

/** The password set in a configuration file; undefined if there is none. */
export const requirepassIn = (conf: string): string | undefined =>
  lastDirectiveArgs('requirepass', parseDirectives(conf))?.[0];
