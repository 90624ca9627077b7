import { KNOWN_SETTINGS } from '../core/model/config/known-settings';
import { closestWord } from '../core/model/util/closest-word';
import type { TracedDirective } from './read/service-start';

/** The name of a line's setting in lower case, such as `sentinel monitor`, and the values after it. */
export function splitDirective({ words }: Pick<TracedDirective, 'words'>): {
  readonly name: string;
  readonly values: string[];
} {
  const wordValues = words.map(({ value }) => value);
  const nameLength = wordValues[0]?.toLowerCase() === 'sentinel' ? 2 : 1;
  return {
    name: wordValues.slice(0, nameLength).join(' ').toLowerCase(),
    values: wordValues.slice(nameLength),
  };
}

/** The known setting that an unknown name probably stands for. */
export const closestKnownSetting = (name: string): string | undefined =>
  KNOWN_SETTINGS.has(name) ? name : closestWord(name, [...KNOWN_SETTINGS.keys()]);
