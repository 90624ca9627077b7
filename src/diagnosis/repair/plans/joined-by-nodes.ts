import { render, type Text } from '../../../core/model/text';
import { groupBy } from '../../../core/model/util/collections';

/** No verb has to agree with a name that stands before such a mark. */
const TAKES_LIST = /\{0\}[,.:]/;

/**
 * Says once what differs only in the nodes that it names first, as in “On {0}, …”.
 * @param isName whether a word names a node
 */
export function joinedByNodes(texts: readonly Text[], isName: (word: string) => boolean): Text[] {
  const namesIn = ({ key, args: [first] }: Text): string[] => {
    const words = typeof first === 'string' && TAKES_LIST.test(key) ? first.split(', ') : [];
    return words.every(isName) ? words : [];
  };
  const naming = (one: Text, names: string): Text => ({ ...one, args: [names, ...one.args.slice(1)] });
  return groupBy(texts, (one) => render(namesIn(one).length > 0 ? naming(one, '') : one)).map((same) => {
    const names = [...new Set(same.flatMap(namesIn))];
    return names.length > 0 ? naming(same[0], names.join(', ')) : same[0];
  });
}
