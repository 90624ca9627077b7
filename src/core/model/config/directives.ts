/** Reads the lines of a server's configuration the way the server does. */
import { configWords } from '../quoting';

/** The first word of a line, in lower case, and the words that follow. */
export type Directive = readonly [name: string, ...values: string[]];

/** Splits a configuration's lines into words, without comments. */
export function directivesIn(content: string): Directive[] {
  return content.split('\n').flatMap((line): Directive[] => {
    const [name = '', ...values] = configWords(line);
    return name === '' || name.startsWith('#') ? [] : [[name.toLowerCase(), ...values]];
  });
}

/** The directive that a line sets, as it is spelled there but in lower case. Empty for a comment. */
export const directiveOf = (line: string): string => directivesIn(line)[0]?.[0] ?? '';

/**
 * One name for all spellings of a directive: CONFIG REWRITE saves a setting under the server's own, whichever the user
 * wrote. Only for comparing, because not every server knows it.
 */
export const usualName = (name: string): string =>
  name.toLowerCase().replace('slave', 'replica').replace('primary', 'master').replace('ziplist', 'listpack');

/** Whether a line sets one of these directives, under any of its names. */
export function sets(line: string, names: readonly string[]): boolean {
  const name = usualName(directiveOf(line));
  return name !== '' && names.some((one) => usualName(one) === name);
}

/** The directives that some lines set, in alphabetical order. Of several spellings, the last is kept. */
export function namesIn(lines: readonly string[]): string[] {
  const names = directivesIn(lines.join('\n')).map(([name]) => [usualName(name), name] as const);
  return [...new Map(names).values()].sort();
}

export const linesOf = (name: string, conf: string | readonly string[]): string[] =>
  (typeof conf === 'string' ? conf.split('\n') : conf).filter((line) => sets(line, [name]));

/** What all lines say about a directive, regardless of spacing and quotes. */
export const valueIn = (name: string, conf: string | readonly string[]): string =>
  directivesIn(linesOf(name, conf).join('\n'))
    .map(([, ...words]) => words.map((word) => word || '""').join(' '))
    .join(', ');

/** The words after the name in a directive's last line, which is the one that counts. */
export const lastOf = (name: string, directives: readonly Directive[]): string[] | undefined =>
  directives.findLast(([one]) => usualName(one) === usualName(name))?.slice(1);

/** A `sentinel` line. `name` is that of a master, or the value of a setting that is not about one. */
export interface SentinelLine {
  readonly setting: string;
  readonly name: string;
  readonly values: readonly string[];
}

export const sentinelLines = (directives: readonly Directive[]): SentinelLine[] =>
  directives.flatMap(([directive, setting = '', name = '', ...values]) =>
    directive === 'sentinel' && name !== '' ? { setting: setting.toLowerCase(), name, values } : [],
  );

/** A whole number, which may have a unit of memory such as `k` (1000) or `kb` (1024). Undefined for other values. */
export function numberIn(value: string): number | undefined {
  const [, digits, prefix = '', bytes] = /^(-?\d+)([kmg]?)(b?)$/.exec(value.toLowerCase()) ?? [];
  if (digits === undefined) return undefined;
  return Number(digits) * (bytes ? 1024 : 1000) ** ['', 'k', 'm', 'g'].indexOf(prefix);
}

/** The password set in a configuration file; undefined if there is none. */
export const passwordIn = (conf: string): string | undefined =>
  lastOf('requirepass', directivesIn(conf))?.[0];
