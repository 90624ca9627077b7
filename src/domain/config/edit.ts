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
