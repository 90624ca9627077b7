import { render, type Text } from '../../core/model/text';
import { groupBy } from '../../core/model/util/collections';

/**
 * Matches messages in which punctuation follows the first placeholder. No verb has to agree with it there, so it can
 * take a list of names.
 */
const ACCEPTS_LIST_PATTERN = /\{0\}[,.:]/;

/**
 * Merges messages that differ only in the nodes that they name first, as in “On {0}, …”.
 * @param isNodeName whether a word names a node
 */
export function mergeMessagesByNodes(texts: readonly Text[], isNodeName: (word: string) => boolean): Text[] {
  const namesIn = ({ key, args: [first] }: Text): string[] => {
    const names = typeof first === 'string' && ACCEPTS_LIST_PATTERN.test(key) ? first.split(', ') : [];
    return names.every(isNodeName) ? names : [];
  };
  const withNames = (message: Text, names: string): Text => ({
    ...message,
    args: [names, ...message.args.slice(1)],
  });
  return groupBy(texts, (one) => render(namesIn(one).length > 0 ? withNames(one, '') : one)).map((group) => {
    const names = [...new Set(group.flatMap(namesIn))];
    return names.length > 0 ? withNames(group[0], names.join(', ')) : group[0];
  });
}
