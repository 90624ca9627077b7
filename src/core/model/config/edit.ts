import { quoteConfigArg } from '../quoting';
import { directiveNamesIn, setsDirective } from './directives';

export interface ConfigChange {
  /** Directives whose lines are removed, in lower case. */
  readonly directivesToRemove: readonly string[];
  readonly linesToAdd: readonly string[];
}

export const changedDirectives = ({ directivesToRemove: remove, linesToAdd: add }: ConfigChange): string[] =>
  directiveNamesIn([...remove, ...add]);

/** Keeps all other lines as they are. Applying a change twice gives the same file. */
export function applyConfigChange(
  conf: string,
  { directivesToRemove: remove, linesToAdd: add }: ConfigChange,
): string {
  const kept = conf.split('\n').filter((line) => !setsDirective(line, remove) && !add.includes(line));
  while (kept.at(-1) === '') kept.pop();
  return [...kept, ...add, ''].join('\n');
}

/** A setting as CONFIG SET takes it. An empty value unsets it. */
export interface ConfigSetting {
  readonly name: string;
  readonly value: string;
}

/** In a file, the values of these directives are several words. */
const MULTI_WORD_DIRECTIVES = [
  'bind',
  'client-output-buffer-limit',
  'oom-score-adj-values',
  'replicaof',
  'save',
];

/** Changes one setting where it stands, and nothing else. The new line is ASCII, so it fits a file in any encoding. */
export function withConfigSetting(conf: string, { name, value }: ConfigSetting): string {
  const lineBreak = conf.includes('\r\n') ? '\r\n' : '\n';
  const lines = conf === '' ? [] : conf.replace(/(?<!\n)$/, lineBreak).split(/(?<=\n)/);
  const quotedValue = (MULTI_WORD_DIRECTIVES.includes(name) ? value.split(' ') : [value])
    .map(quoteConfigArg)
    .join(' ');
  const escaped = quotedValue.replace(/[^\p{ASCII}]/gu, (char) =>
    encodeURIComponent(char).replaceAll('%', '\\x'),
  );
  const added = value === '' && name !== 'save' ? [] : [`${name} ${escaped}${lineBreak}`];
  // That limit has a line for each class of clients, of which the last counts.
  const isReplaced = (line: string): boolean =>
    name === 'client-output-buffer-limit' ? added.includes(line) : setsDirective(line, [name]);
  const lastIndex = lines.findLastIndex((line) => setsDirective(line, [name, 'include']));
  const end = lastIndex < 0 ? lines.length : lastIndex + 1;
  return [...lines.slice(0, end).filter((line) => !isReplaced(line)), ...added, ...lines.slice(end)].join('');
}
