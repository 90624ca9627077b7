import { configWord } from '../quoting';
import { namesIn, sets } from './directives';

export interface ConfigChange {
  /** Directives whose lines are removed, in lower case. */
  readonly remove: readonly string[];
  /** Lines to append. */
  readonly add: readonly string[];
}

export const changedDirectives = ({ remove, add }: ConfigChange): string[] => namesIn([...remove, ...add]);

/** Keeps all other lines as they are. Applying a change twice gives the same file. */
export function withChange(conf: string, { remove, add }: ConfigChange): string {
  const kept = conf.split('\n').filter((line) => !sets(line, remove) && !add.includes(line));
  while (kept.at(-1) === '') kept.pop();
  return [...kept, ...add, ''].join('\n');
}

/** A setting as CONFIG SET takes it. An empty value unsets it. */
export interface SettingChange {
  readonly name: string;
  readonly value: string;
}

/** In a file, their values are several words. */
const LISTS = ['bind', 'client-output-buffer-limit', 'oom-score-adj-values', 'replicaof', 'save'];

/** Changes one setting where it stands, and nothing else. The new line is ASCII, so it fits a file in any encoding. */
export function withSetting(conf: string, { name, value }: SettingChange): string {
  const lineBreak = conf.includes('\r\n') ? '\r\n' : '\n';
  const lines = conf === '' ? [] : conf.replace(/(?<!\n)$/, lineBreak).split(/(?<=\n)/);
  const words = (LISTS.includes(name) ? value.split(' ') : [value]).map(configWord).join(' ');
  const escaped = words.replace(/[^\p{ASCII}]/gu, (char) => encodeURIComponent(char).replaceAll('%', '\\x'));
  const added = value === '' && name !== 'save' ? [] : [`${name} ${escaped}${lineBreak}`];
  // That limit has a line for each class of clients, of which the last counts.
  const isReplaced = (line: string): boolean =>
    name === 'client-output-buffer-limit' ? added.includes(line) : sets(line, [name]);
  const last = lines.findLastIndex((line) => sets(line, [name, 'include']));
  const end = last < 0 ? lines.length : last + 1;
  return [...lines.slice(0, end).filter((line) => !isReplaced(line)), ...added, ...lines.slice(end)].join('');
}
